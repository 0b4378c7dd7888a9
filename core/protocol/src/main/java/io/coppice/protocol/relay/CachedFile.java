package io.coppice.protocol.relay;

import io.coppice.common.WholeFile;
import io.coppice.common.user.UserError;
import io.coppice.schemas.Digests;
import java.io.IOException;
import java.io.InputStream;
import java.net.ConnectException;
import java.net.URI;
import java.net.http.HttpClient;
import java.net.http.HttpRequest;
import java.net.http.HttpResponse;
import java.net.http.HttpResponse.BodyHandlers;
import java.net.http.HttpTimeoutException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.security.GeneralSecurityException;
import java.time.Duration;
import java.util.Map;
import java.util.Optional;
import java.util.concurrent.ExecutionException;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.TimeoutException;
import javax.net.ssl.SSLHandshakeException;

/**
 * A small public file that is downloaded once into the user's cache. It comes through the same
 * proxy and with the same certificate authorities as a relay's answers.
 *
 * @param sha256 the digest of its content, in hexadecimal
 * @param environment may have {@code XDG_CACHE_HOME}, {@code HTTPS_PROXY} and {@code NO_PROXY}
 */
public record CachedFile(URI address, String sha256, Map<String, String> environment) {

  private static final int MAX_BYTES = 16 << 20;
  private static final Duration FIRST_BYTE = Duration.ofSeconds(20);
  private static final Duration LAST_BYTE = Duration.ofMinutes(5);

  static {
    Proxy.allowPasswords();
  }

  /** The file's path in the cache, whether or not it exists yet. */
  public Path path() {
    String cache = environment.getOrDefault("XDG_CACHE_HOME", "");
    String home = environment.getOrDefault("HOME", System.getProperty("user.home"));
    return (cache.isBlank() ? Path.of(home, ".cache") : Path.of(cache))
        .resolve("coppice")
        .resolve(Path.of(address.getPath()).getFileName());
  }

  /**
   * The content. It is downloaded if the cache lacks it, or has a damaged copy.
   *
   * @param alternative what else the user can do if the download fails
   * @throws UserError if it cannot be downloaded or kept
   */
  public byte[] read(String alternative) {
    return readCopy(path()).orElseGet(() -> keep(download(alternative)));
  }

  /** The content from a local file; empty if that cannot be read, or has other bytes. */
  public Optional<byte[]> readCopy(Path copy) {
    try (InputStream in = Files.newInputStream(copy)) {
      return Optional.of(in.readNBytes(MAX_BYTES)).filter(this::isRight);
    } catch (IOException e) {
      return Optional.empty();
    }
  }

  private boolean isRight(byte[] content) {
    return Digests.sha256(content).equals(sha256);
  }

  private byte[] download(String alternative) {
    Optional<Proxy> proxy = Proxy.of(Optional.empty(), environment, address.getHost());
    String problem;
    try {
      HttpResponse<byte[]> answer = get(proxy);
      if (answer.statusCode() == 200 && isRight(answer.body())) {
        return answer.body();
      }
      problem = answer.statusCode() == 200 ? "wrong SHA-256" : "HTTP " + answer.statusCode();
    } catch (ExecutionException e) {
      problem =
          switch (e.getCause()) {
            case ConnectException _, HttpTimeoutException _ -> "no connection";
            case SSLHandshakeException _ -> "no trusted TLS connection";
            default -> "the connection broke";
          };
    } catch (TimeoutException e) {
      problem = "too slow";
    } catch (GeneralSecurityException | IOException e) {
      problem = "this machine's certificates cannot be read";
    } catch (InterruptedException e) {
      Thread.currentThread().interrupt();
      problem = "interrupted";
    }
    throw UserError.failed(
        "Cannot download %s (%s%s): copy that file into %s%s, or %s.",
        address,
        problem,
        proxy.map(way -> ", through the proxy " + way).orElse(""),
        path().getParent(),
        Files.exists(path()) ? ", whose copy is damaged" : "",
        alternative);
  }

  private HttpResponse<byte[]> get(Optional<Proxy> proxy)
      throws GeneralSecurityException,
          IOException,
          InterruptedException,
          ExecutionException,
          TimeoutException {
    HttpClient.Builder builder =
        HttpClient.newBuilder()
            .followRedirects(HttpClient.Redirect.NORMAL)
            .sslContext(TrustedAuthorities.with(Optional.empty()));
    HttpRequest.Builder request = HttpRequest.newBuilder(address).timeout(FIRST_BYTE);
    proxy.ifPresent(way -> builder.proxy(way.selector()));
    proxy
        .flatMap(Proxy::credentials)
        .ifPresent(login -> request.header("Proxy-Authorization", login));
    HttpClient client = builder.build();
    try {
      return client
          .sendAsync(request.build(), BodyHandlers.limiting(BodyHandlers.ofByteArray(), MAX_BYTES))
          .get(LAST_BYTE.toSeconds(), TimeUnit.SECONDS);
    } finally {
      client.shutdownNow();
    }
  }

  /**
   * Stores the content in the cache, and returns it. Each process writes its own temporary file, so
   * several may download at once.
   */
  private byte[] keep(byte[] content) {
    Path directory = path().getParent();
    try {
      Path part = Files.createTempFile(Files.createDirectories(directory), "download", ".part");
      try {
        WholeFile.move(Files.write(part, content), path());
      } finally {
        Files.deleteIfExists(part);
      }
    } catch (IOException e) {
      throw UserError.failed(
          e,
          "Cannot write %s: the disk is full or not writable; set XDG_CACHE_HOME to another directory.",
          path());
    }
    return content;
  }
}
