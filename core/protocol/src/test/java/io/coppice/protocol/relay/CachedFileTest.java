package io.coppice.protocol.relay;

import static java.nio.charset.StandardCharsets.UTF_8;
import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import com.sun.net.httpserver.HttpServer;
import io.coppice.schemas.Digests;
import java.io.IOException;
import java.io.OutputStream;
import java.net.InetSocketAddress;
import java.net.URI;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.List;
import java.util.Map;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CopyOnWriteArrayList;
import java.util.stream.Stream;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;

class CachedFileTest {

  private static final byte[] CONTENT = "weights ".repeat(20_000).getBytes(UTF_8);

  @TempDir private Path cache;
  private HttpServer server;
  private final List<String> requests = new CopyOnWriteArrayList<>();

  @BeforeEach
  void serve() throws IOException {
    server = HttpServer.create(new InetSocketAddress("127.0.0.1", 0), 0);
    server.createContext(
        "/",
        exchange -> {
          String name = exchange.getRequestURI().getPath();
          requests.add(
              exchange.getRequestURI()
                  + " "
                  + exchange.getRequestHeaders().getFirst("Proxy-Authorization"));
          exchange.sendResponseHeaders(name.equals("/missing") ? 404 : 200, CONTENT.length);
          try (OutputStream out = exchange.getResponseBody()) {
            out.write(
                name.equals("/wrong") ? new byte[CONTENT.length] : CONTENT,
                0,
                CONTENT.length / (name.equals("/cut") ? 2 : 1));
          }
        });
    server.start();
  }

  @AfterEach
  void stop() {
    server.stop(0);
  }

  private String host() {
    return "127.0.0.1:" + server.getAddress().getPort();
  }

  private static CachedFile file(String address, Object cache, String proxy) {
    return new CachedFile(
        URI.create("http://" + address),
        Digests.sha256(CONTENT),
        Map.of("XDG_CACHE_HOME", cache.toString(), "HTTPS_PROXY", proxy));
  }

  @Test
  void downloadsOnceAndAgainIfTheCopyIsDamaged() throws IOException {
    CachedFile file = file(host() + "/right", cache, "");

    assertThat(file.read("")).isEqualTo(CONTENT).isEqualTo(file.read(""));
    assertThat(requests).hasSize(1);

    Files.writeString(file.path(), "weights");
    assertThat(file.read("")).isEqualTo(CONTENT);
    assertThat(file.path()).hasBinaryContent(CONTENT);
  }

  @Test
  void severalDownloadAtOnce() {
    CachedFile file = file(host() + "/right", cache, "");

    List<CompletableFuture<byte[]>> all =
        Stream.generate(
                () ->
                    CompletableFuture.supplyAsync(
                        () -> file.read(""), task -> new Thread(task).start()))
            .limit(8)
            .toList();

    all.forEach(download -> assertThat(download.join()).isEqualTo(CONTENT));
    assertThat(file.path().getParent().toFile().list()).containsExactly("right");
  }

  @ParameterizedTest
  @CsvSource({"wrong, wrong SHA-256", "cut, the connection broke", "missing, HTTP 404"})
  void aFailureKeepsNothingAndSaysWhatToDo(String name, String problem) {
    assertThatThrownBy(() -> file(host() + "/" + name, cache, "").read("do without"))
        .hasMessage(
            "Cannot download http://%s/%s (%s): copy that file into %s, or do without.",
            host(), name, problem, cache.resolve("coppice"));
    assertThat(cache).isEmptyDirectory();
  }

  @Test
  void goesThroughAProxyWithAPassword() {
    assertThat(file("makers.invalid/right", cache, "http://a:b@" + host()).read(""))
        .isEqualTo(CONTENT);
    assertThat(requests).containsExactly("http://makers.invalid/right Basic YTpi");
  }

  /** A limit on the size of files fails a write halfway, as a full disk does. */
  @Test
  @Tag("slow")
  void aFullDiskLeavesNoPart() throws Exception {
    Process process =
        new ProcessBuilder(
                "sh",
                "-c",
                "ulimit -f 100; exec \"$@\"",
                "sh",
                System.getProperty("java.home") + "/bin/java",
                "-cp",
                System.getProperty("java.class.path"),
                CachedFileTest.class.getName(),
                host() + "/right",
                cache.toString())
            .redirectErrorStream(true)
            .start();

    assertThat(new String(process.getInputStream().readAllBytes(), UTF_8))
        .contains("the disk is full");
    assertThat(cache.resolve("coppice")).isEmptyDirectory();
  }

  public static void main(String[] arguments) {
    file(arguments[0], arguments[1], "").read("");
  }
}
