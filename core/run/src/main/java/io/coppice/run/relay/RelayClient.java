package io.coppice.run.relay;

import static java.nio.charset.StandardCharsets.UTF_8;

import io.coppice.schemas.Signatures;
import java.io.IOException;
import java.net.ConnectException;
import java.net.ProxySelector;
import java.net.http.HttpClient;
import java.net.http.HttpRequest;
import java.net.http.HttpRequest.BodyPublishers;
import java.net.http.HttpResponse;
import java.net.http.HttpResponse.BodyHandlers;
import java.security.GeneralSecurityException;
import java.time.Duration;
import java.util.Base64;
import java.util.Collections;
import java.util.List;
import java.util.Optional;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.ExecutionException;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.TimeoutException;
import javax.net.ssl.SSLException;

/**
 * Sends requests to a relay, also through a proxy. Each request can be repeated, so this repeats
 * all that get no answer: proxies and servers close connections as they like. Safe for use by many
 * threads.
 */
public final class RelayClient {

  /** Marks a refusal that a new login can lift. */
  public static final String LOGIN_HEADER = "Coppice-Login";

  /** Marks a request that the relay may already have done. */
  public static final String REPEATED_HEADER = "Coppice-Repeated";

  /** How long a relay may be away. Restarting it takes a few seconds. */
  private static final Duration PATIENCE = Duration.ofMinutes(2);

  private static final Duration FIRST_PAUSE = Duration.ofMillis(100);
  private static final Duration LONGEST_PAUSE = Duration.ofSeconds(5);

  /** A silent proxy or relay is given up after this time, and what the body takes. */
  private static final Duration ANSWER = Duration.ofSeconds(30);

  private static final Duration CONNECTION = Duration.ofSeconds(10);
  private static final int MOST_LOGINS = 5;
  private static final long SLOWEST_BYTES_PER_SECOND = 8_000;

  static {
    // Otherwise Java sends no password to a proxy in front of HTTPS. It reads this only once.
    System.setProperty("jdk.http.auth.tunneling.disabledSchemes", "");
  }

  /**
   * A request that may be sent several times.
   *
   * @param pause how long the relay may wait before it answers
   * @param isRepeated whether the relay may already have done it
   */
  record Request(String method, String path, byte[] body, Duration pause, boolean isRepeated) {

    Request(String method, String path, byte[] body) {
      this(method, path, body, Duration.ZERO, false);
    }

    static Request get(String path) {
      return new Request("GET", path, new byte[0]);
    }

    Request repeated() {
      return new Request(method, path, body, pause, true);
    }

    Duration limit() {
      return ANSWER.plus(pause).plusSeconds(body.length / SLOWEST_BYTES_PER_SECOND);
    }
  }

  private final Membership membership;
  private final Optional<Proxy> proxy;
  private final HttpClient http;

  /** From the last login; null before the first. */
  private volatile String token;

  public RelayClient(Membership membership) {
    this.membership = membership;
    this.proxy = Proxy.of(membership.proxy(), System.getenv(), membership.uri().getHost());
    HttpClient.Builder builder = HttpClient.newBuilder().connectTimeout(CONNECTION);
    proxy.ifPresent(way -> builder.proxy(ProxySelector.of(way.address())));
    try {
      this.http = builder.sslContext(TrustedAuthorities.with(membership.certificate())).build();
    } catch (GeneralSecurityException | IOException | IllegalArgumentException e) {
      throw new RelayException(
          0,
          e,
          "The certificates for %s cannot be read: %s.",
          membership.address(),
          e.getMessage());
    }
  }

  /** Asks as a partner. */
  byte[] ask(Request request) {
    return ask(request, PATIENCE);
  }

  /**
   * Asks as a partner.
   *
   * @param patience how long the relay may be away
   */
  byte[] ask(Request request, Duration patience) {
    String used = token == null ? login(null) : token;
    for (boolean renewed = false; ; renewed = true) {
      HttpResponse<byte[]> answer = answer(request, used, patience);
      if (!wantsLogin(answer) || renewed) {
        return accepted(answer);
      }
      used = login(used);
    }
  }

  /** Asks once without a login: a person is waiting. */
  void tryAsStranger(Request request) {
    accepted(answer(request, "", Duration.ZERO));
  }

  /** Asks without a login. */
  public byte[] askAsStranger(String method, String path, byte[] body) {
    return accepted(answer(new Request(method, path, body), "", PATIENCE));
  }

  /**
   * @param expired the token that is no longer valid. Another thread may have a new one already
   */
  private synchronized String login(String expired) {
    if (token == null || token.equals(expired)) {
      HttpResponse<byte[]> answer = tryLogin();
      // A challenge counts once, so a login whose answer was lost needs a new one.
      for (int tries = 1; tries < MOST_LOGINS && wantsLogin(answer); tries++) {
        answer = tryLogin();
      }
      token = new String(accepted(answer), UTF_8);
    }
    return token;
  }

  private HttpResponse<byte[]> tryLogin() {
    String partner = membership.partner();
    String challenge = new String(askAsStranger("GET", "/v1/challenge", new byte[0]), UTF_8);
    var content = Membership.login(membership.address(), partner, challenge);
    byte[] signature = Signatures.sign(content, membership.key().getPrivate()).array();
    String proof =
        String.join("\n", partner, challenge, Base64.getEncoder().encodeToString(signature));
    return answer(new Request("POST", "/v1/login", proof.getBytes(UTF_8)), "", PATIENCE);
  }

  private static boolean wantsLogin(HttpResponse<byte[]> answer) {
    return answer.headers().firstValue(LOGIN_HEADER).isPresent();
  }

  private byte[] accepted(HttpResponse<byte[]> answer) {
    int status = answer.statusCode();
    if (status == 200) {
      return answer.body();
    }
    if (status == 407 || (status == 401 && proxy.isPresent())) {
      throw new RelayException(
          status,
          null,
          "The proxy %s wants another user and password: set HTTPS_PROXY, such as"
              + " http://user:password@%s.",
          proxy.map(Proxy::toString).orElse("on the way"),
          proxy.map(Proxy::toString).orElse("proxy:3128"));
    }
    String sentence = answer.body() == null ? "" : new String(answer.body(), UTF_8).strip();
    throw new RelayException(
        status,
        null,
        "%s",
        sentence.isEmpty() || sentence.startsWith("<")
            ? membership.address() + " answers with status " + status + "; is it a relay?"
            : sentence);
  }

  /** Repeats a request until there is an answer that another try would not change. */
  private HttpResponse<byte[]> answer(Request request, String authorization, Duration patience) {
    long giveUp = System.nanoTime() + patience.toNanos();
    Duration pause = FIRST_PAUSE;
    for (Request next = request; ; next = request.repeated()) {
      String why;
      IOException failure = null;
      try {
        HttpResponse<byte[]> answer = exchange(next, authorization);
        if (answer.statusCode() != 429 && answer.statusCode() < 500) {
          return answer;
        }
        boolean explains = answer.statusCode() == 429 && answer.body() != null;
        why = explains ? new String(answer.body(), UTF_8) : "status " + answer.statusCode();
      } catch (IOException e) {
        failIfLasting(e);
        failure = e;
        why = e instanceof ConnectException ? "no connection" : String.valueOf(e.getMessage());
      }
      if (System.nanoTime() + pause.toNanos() > giveUp) {
        throw new RelayException(
            RelayException.NO_ANSWER,
            failure,
            "The relay at %s does not answer (%s); %s.",
            membership.address(),
            why,
            proxy
                .map(way -> "check the proxy " + way)
                .orElse("if your network needs a proxy, name it with 'coppice join --proxy'"));
      }
      sleep(pause);
      pause = Collections.min(List.of(pause.multipliedBy(2), LONGEST_PAUSE));
    }
  }

  private void failIfLasting(IOException failure) {
    if (failure instanceof SSLException && String.valueOf(failure).contains("PKIX")) {
      throw new RelayException(
          0,
          failure,
          "%s shows a certificate that neither the invitation nor this machine trusts; ask for a"
              + " new invitation, or install the certificate of your proxy.",
          membership.address());
    }
  }

  private static void sleep(Duration pause) {
    try {
      Thread.sleep(pause);
    } catch (InterruptedException e) {
      Thread.currentThread().interrupt();
      throw new RelayException(0, e, "The request was cancelled.");
    }
  }

  /** A time limit of Java's own would end with the headers. */
  private HttpResponse<byte[]> exchange(Request request, String authorization) throws IOException {
    HttpRequest.Builder builder =
        HttpRequest.newBuilder(membership.uri().resolve(request.path()))
            .method(request.method(), BodyPublishers.ofByteArray(request.body()))
            .header("Authorization", "Bearer " + authorization);
    if (request.isRepeated()) {
      builder.header(REPEATED_HEADER, "true");
    }
    proxy.flatMap(Proxy::credentials).ifPresent(c -> builder.header("Proxy-Authorization", c));
    CompletableFuture<HttpResponse<byte[]>> answer =
        http.sendAsync(builder.build(), BodyHandlers.ofByteArray());
    try {
      return answer.get(request.limit().toMillis(), TimeUnit.MILLISECONDS);
    } catch (ExecutionException e) {
      throw e.getCause() instanceof IOException io ? io : new IOException(e.getCause());
    } catch (TimeoutException e) {
      answer.cancel(true);
      throw new IOException("no answer within " + request.limit().toSeconds() + " s", e);
    } catch (InterruptedException e) {
      answer.cancel(true);
      Thread.currentThread().interrupt();
      throw new RelayException(0, e, "The request was cancelled.");
    }
  }
}
