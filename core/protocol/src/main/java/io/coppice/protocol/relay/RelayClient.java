package io.coppice.protocol.relay;

import static java.nio.charset.StandardCharsets.UTF_8;

import io.coppice.common.Shell;
import io.coppice.schemas.Signatures;
import java.io.ByteArrayOutputStream;
import java.io.IOException;
import java.net.ConnectException;
import java.net.http.HttpClient;
import java.net.http.HttpRequest;
import java.net.http.HttpRequest.BodyPublishers;
import java.net.http.HttpResponse;
import java.security.GeneralSecurityException;
import java.time.Duration;
import java.util.Base64;
import java.util.Collections;
import java.util.List;
import java.util.Optional;
import java.util.concurrent.ExecutionException;
import java.util.concurrent.Future;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.TimeoutException;
import java.util.concurrent.atomic.AtomicBoolean;
import java.util.concurrent.atomic.LongAdder;
import java.util.function.Consumer;
import java.util.function.IntConsumer;
import java.util.function.Supplier;
import javax.net.ssl.SSLException;

/**
 * Sends requests to a relay, also through a proxy. Retries unanswered requests, because proxies and
 * servers may close connections at any time. Every request is safe to repeat. Safe for use by many
 * threads.
 */
public final class RelayClient {

  /** The response header that tells the client to log in again. */
  public static final String LOGIN_HEADER = "Coppice-Login";

  /** The request header that marks a retry, which the relay may have carried out already. */
  public static final String REPEATED_HEADER = "Coppice-Repeated";

  /** How long a request is retried by default. Restarting a relay takes a few seconds. */
  private static final Duration PATIENCE = Duration.ofMinutes(2);

  private static final Duration FIRST_PAUSE = Duration.ofMillis(100);
  private static final Duration MAX_PAUSE = Duration.ofSeconds(5);

  /** The retry time for downloads and updates, which wait for the relay as long as it takes. */
  private static final Duration FOREVER = Duration.ofDays(365);

  /**
   * A request times out after this long without a received byte. Retries wait longer, because the
   * link may just be congested.
   */
  private static final Duration SILENCE = Duration.ofSeconds(15);

  private static final Duration MAX_SILENCE = Duration.ofMinutes(1);

  private static final Duration CONNECTION = Duration.ofSeconds(10);
  private static final int MAX_LOGINS = 5;

  static {
    Proxy.allowPasswords();
  }

  /**
   * A request that may be sent several times.
   *
   * @param pause how long the relay may wait before it answers
   * @param isRepeated whether the relay may have carried it out already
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

    Request waiting(Duration time) {
      return new Request(method, path, body, time, isRepeated);
    }
  }

  /**
   * A response, as far as it has arrived. {@code isWhole} is false if the connection broke or timed
   * out.
   */
  record Answer(int status, boolean wantsLogin, byte[] body, boolean isWhole) {}

  /** Collects a response's body as it arrives, and notes when the last byte came. */
  private final class Arrival implements HttpResponse.BodyHandler<Void> {
    private final ByteArrayOutputStream body = new ByteArrayOutputStream();
    private volatile int status;
    private volatile long silentSince;

    @Override
    public HttpResponse.BodySubscriber<Void> apply(HttpResponse.ResponseInfo head) {
      status = head.statusCode();
      return HttpResponse.BodySubscribers.ofByteArrayConsumer(
          piece -> {
            piece.ifPresent(body::writeBytes);
            piece.ifPresent(bytes -> received.add(bytes.length));
            silentSince = System.nanoTime();
            heard = silentSince;
          });
    }
  }

  private final Membership membership;
  private final Optional<Proxy> proxy;

  /**
   * Builds clients that run handlers without a thread pool. No handler blocks, and a handover would
   * cost more than the handler itself.
   */
  private final HttpClient.Builder builder =
      HttpClient.newBuilder().connectTimeout(CONNECTION).executor(Runnable::run);

  /** The current client, which a request creates if it is null. Guarded by {@link #builder}. */
  private HttpClient http;

  private volatile long heard = System.nanoTime();

  private final LongAdder sent = new LongAdder();
  private final LongAdder received = new LongAdder();

  /** Whether a request has given up retrying since the relay last answered. */
  private final AtomicBoolean isAway = new AtomicBoolean();

  private final Consumer<String> say;

  /** The bearer token from the last login; null before the first. */
  private volatile String token;

  public RelayClient(Membership membership) {
    this(membership, _ -> {});
  }

  RelayClient(Membership membership, Consumer<String> say) {
    this.say = say;
    this.membership = membership;
    this.proxy = Proxy.of(membership.proxy(), System.getenv(), membership.uri().getHost());
    proxy.ifPresent(way -> builder.proxy(way.selector()));
    try {
      builder.sslContext(TrustedAuthorities.with(membership.certificate()));
    } catch (GeneralSecurityException | IOException | IllegalArgumentException e) {
      throw new RelayException(
          0,
          e,
          "The certificates for %s cannot be read: %s.",
          membership.address(),
          e.getMessage());
    }
  }

  /** Sends an authenticated request. */
  byte[] ask(Request request) {
    return ask(request, PATIENCE);
  }

  /**
   * Sends an authenticated request.
   *
   * @param patience how long to retry while the relay does not answer
   */
  byte[] ask(Request request, Duration patience) {
    return ask(() -> request, patience, null).body();
  }

  /**
   * Retries a request until at least the start of an answer has arrived.
   *
   * @param arrived is told every second how many bytes have arrived
   */
  Answer download(Request request, IntConsumer arrived) {
    return ask(() -> request, FOREVER, arrived);
  }

  /**
   * Retries an upload until the relay answers.
   *
   * @param tries supplies the request for each attempt, or throws to give up
   * @param isPatient whether to keep retrying beyond {@link #PATIENCE}
   */
  byte[] upload(Supplier<Request> tries, boolean isPatient) {
    return ask(tries, isPatient ? FOREVER : PATIENCE, null).body();
  }

  Traffic traffic() {
    return new Traffic(sent.sum(), received.sum());
  }

  /** Whether any request has received a byte within {@link #MAX_SILENCE}. */
  boolean hearsRelay() {
    return System.nanoTime() - heard < MAX_SILENCE.toNanos();
  }

  /**
   * Sends an authenticated request, and logs in again if the token has expired.
   *
   * @param arrived is told how many bytes have arrived; if null, an incomplete answer counts as a
   *     failure
   */
  private Answer ask(Supplier<Request> tries, Duration patience, IntConsumer arrived) {
    String used = token == null ? login(null) : token;
    for (boolean renewed = false; ; renewed = true) {
      Answer answer = answer(tries, used, patience, arrived);
      if (!answer.wantsLogin() || renewed) {
        accepted(answer);
        return answer;
      }
      used = login(used);
    }
  }

  /** Sends a request without a login. Does not retry, because a person is waiting. */
  void tryAsStranger(Request request) {
    accepted(asStranger(request.waiting(SILENCE), Duration.ZERO));
  }

  /** Sends a request without a login, and retries if the relay does not answer. */
  public byte[] askAsStranger(String method, String path, byte[] body) {
    return accepted(asStranger(new Request(method, path, body), PATIENCE));
  }

  /**
   * Returns a valid token, and logs in if necessary.
   *
   * @param expired the token that is no longer valid. Another thread may have a new one already
   */
  private synchronized String login(String expired) {
    if (token == null || token.equals(expired)) {
      Answer answer = tryLogin();
      // A challenge is single-use, so a login whose response was lost needs a new one.
      for (int tries = 1; tries < MAX_LOGINS && answer.wantsLogin(); tries++) {
        answer = tryLogin();
      }
      token = new String(accepted(answer), UTF_8);
    }
    return token;
  }

  private Answer tryLogin() {
    String partner = membership.partner();
    String challenge = new String(askAsStranger("GET", "/v1/challenge", new byte[0]), UTF_8);
    var content = Membership.login(membership.address(), partner, challenge);
    byte[] signature = Signatures.sign(content, membership.key().getPrivate()).array();
    String proof =
        String.join("\n", partner, challenge, Base64.getEncoder().encodeToString(signature));
    return asStranger(new Request("POST", "/v1/login", proof.getBytes(UTF_8)), PATIENCE);
  }

  private Answer asStranger(Request request, Duration patience) {
    return answer(() -> request, "", patience, null);
  }

  private byte[] accepted(Answer answer) {
    int status = answer.status();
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
    String sentence = new String(answer.body(), UTF_8).strip();
    throw new RelayException(
        status,
        null,
        "%s",
        sentence.isEmpty() || sentence.startsWith("<")
            ? membership.address() + " answers with status " + status + "; is it a relay?"
            : sentence);
  }

  /**
   * Retries a request with exponential backoff, until the status is neither 429 nor a server error.
   */
  private Answer answer(
      Supplier<Request> tries, String authorization, Duration patience, IntConsumer arrived) {
    long giveUp = System.nanoTime() + patience.toNanos();
    Duration pause = FIRST_PAUSE;
    Duration silence = SILENCE;
    for (Request next = tries.get(); ; next = tries.get().repeated()) {
      String why;
      IOException failure = null;
      try {
        Answer answer = exchange(next, authorization, silence, arrived);
        if (answer.status() != 429 && answer.status() < 500) {
          if (isAway.getAndSet(false)) {
            say.accept("The connection to " + membership.address() + " is back.");
          }
          return answer;
        }
        boolean explains = answer.status() == 429;
        why = explains ? new String(answer.body(), UTF_8) : "status " + answer.status();
      } catch (IOException e) {
        if (String.valueOf(e).contains("Tunnel failed, got: 401")) { // Tinyproxy sends 401 for 407
          return new Answer(407, false, new byte[0], true);
        }
        failIfLasting(e);
        failure = e;
        if (e.getCause() instanceof TimeoutException) {
          silence = Collections.min(List.of(silence.multipliedBy(2), MAX_SILENCE));
        }
        why = e instanceof ConnectException ? "no connection" : String.valueOf(e.getMessage());
      }
      if (System.nanoTime() + pause.toNanos() > giveUp) {
        if (!patience.isZero()) {
          isAway.set(true);
        }
        throw new RelayException(
            RelayException.NO_ANSWER,
            failure,
            "The relay at %s does not answer (%s); %s.",
            membership.address(),
            why,
            proxy
                .map(way -> "check the proxy " + way)
                .orElse(
                    "if your network needs a proxy, name it with "
                        + Shell.option("'coppice join --proxy'", "proxy=")));
      }
      sleep(pause);
      pause = Collections.min(List.of(pause.multipliedBy(2), MAX_PAUSE));
    }
  }

  private void failIfLasting(IOException failure) {
    if (String.valueOf(failure).contains("Tunnel failed, got: 403")) {
      throw new RelayException(
          0,
          failure,
          "The proxy does not allow connections to %s: ask who runs it.",
          membership.address());
    }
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

  /**
   * Sends a request once, and gives up after {@code silence} without a received byte. The HTTP
   * client's own timeout would cover only the headers.
   */
  private Answer exchange(
      Request request, String authorization, Duration silence, IntConsumer arrived)
      throws IOException {
    HttpRequest.Builder head =
        HttpRequest.newBuilder(membership.uri().resolve(request.path()))
            .method(request.method(), BodyPublishers.ofByteArray(request.body()))
            .header("Authorization", "Bearer " + authorization);
    if (request.isRepeated()) {
      head.header(REPEATED_HEADER, "true");
    }
    proxy.flatMap(Proxy::credentials).ifPresent(c -> head.header("Proxy-Authorization", c));
    Arrival arrival = new Arrival();
    arrival.silentSince = System.nanoTime() + request.pause().toNanos();
    HttpClient used = connected();
    Future<HttpResponse<Void>> coming = used.sendAsync(head.build(), arrival);
    IOException failure;
    try {
      HttpResponse<Void> answer = await(coming, arrival, silence, arrived);
      sent.add(request.body().length);
      boolean wantsLogin = answer.headers().firstValue(LOGIN_HEADER).isPresent();
      return new Answer(answer.statusCode(), wantsLogin, arrival.body.toByteArray(), true);
    } catch (ExecutionException e) {
      failure = e.getCause() instanceof IOException io ? io : new IOException(e.getCause());
    } catch (TimeoutException e) {
      dropIdleConnections(used);
      failure =
          new IOException(
              "no answer within " + silence.plus(request.pause()).toSeconds() + " s", e);
    } catch (InterruptedException e) {
      Thread.currentThread().interrupt(); // ends the pause before the next try
      failure = new IOException("cancelled", e);
    }
    coming.cancel(true);
    if (arrived == null || arrival.status != 200 || arrival.body.size() == 0) {
      throw failure;
    }
    return new Answer(200, false, arrival.body.toByteArray(), false);
  }

  private static <V> V await(
      Future<V> coming, Arrival arrival, Duration silence, IntConsumer arrived)
      throws ExecutionException, InterruptedException, TimeoutException {
    while (true) {
      try {
        return coming.get(1, TimeUnit.SECONDS);
      } catch (TimeoutException e) {
        if (System.nanoTime() - arrival.silentSince > silence.toNanos()) {
          throw e;
        }
        if (arrived != null && arrival.body.size() > 0) {
          arrived.accept(arrival.body.size());
        }
      }
    }
  }

  private HttpClient connected() {
    synchronized (builder) {
      if (http == null) {
        http = builder.build();
      }
      return http;
    }
  }

  /** Closes all connections, and ends their thread. A later request connects again. */
  void disconnect() {
    synchronized (builder) {
      if (http != null) {
        http.shutdownNow();
        http = null;
      }
    }
  }

  /**
   * Retires a client after a timeout, so that the next request connects again. After a change of IP
   * address all pooled connections are dead, and each would cost another timeout.
   */
  private void dropIdleConnections(HttpClient used) {
    synchronized (builder) {
      if (http == used) {
        http = null;
        used.shutdown();
      }
    }
  }
}
