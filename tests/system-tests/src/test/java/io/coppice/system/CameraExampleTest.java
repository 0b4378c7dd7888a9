package io.coppice.system;

import static org.assertj.core.api.Assertions.assertThat;
import static org.junit.jupiter.api.Assumptions.assumeTrue;

import com.sun.net.httpserver.HttpServer;
import io.coppice.testing.Repository;
import java.net.InetSocketAddress;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.function.UnaryOperator;
import org.junit.jupiter.api.Order;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

/** Runs examples/camera, with its downloads from a server on loopback. */
@Tag("guides")
@Tag("long")
@Order(3)
class CameraExampleTest {

  /** Holds files that this repository must not contain. Without them, the tests are skipped. */
  private static final Path SHARED =
      Repository.file(System.getProperty("coppice.shared", "../shared"));

  private static final Path CLIPS = SHARED.resolve("data/objects");
  private static final Path NETWORK =
      SHARED.resolve("models/pretrained/mobilenet_v1_0.5_160_quant.tflite");

  @TempDir private Path directory;

  @Test
  void unseenObjectsAppearOnceWithTheirNames() throws Exception {
    String output =
        run(
            0,
            path -> path.contains("person") ? "room" : path.contains("bridge") ? "bridge" : "cars");

    assertThat(output)
        .containsPattern("room +3 +3 +3 +0\\n")
        .containsPattern("cars +3 +3 +3 +0\\n")
        .containsPattern("bridge +8 +[78] +[78] ");
    assertThat(directory.resolve("coppice-data/camera/room-seen.mp4")).isNotEmptyFile();
  }

  @Test
  void aWrongDownloadIsNotKept() throws Exception {
    assertThat(run(1, _ -> "cars")).contains("is not the expected clip");
    assertThat(directory.resolve("coppice-data")).doesNotExist();
  }

  private String run(int exitCode, UnaryOperator<String> clipAt) throws Exception {
    assumeTrue(
        Files.exists(CLIPS.resolve("room.mp4")) && Files.exists(NETWORK),
        "It needs " + CLIPS + " and " + NETWORK + ".");
    Files.copy(
        NETWORK,
        Files.createDirectories(directory.resolve("cache/coppice")).resolve(NETWORK.getFileName()));
    HttpServer server = HttpServer.create(new InetSocketAddress("127.0.0.1", 0), 0);
    server.createContext(
        "/",
        exchange -> {
          try (exchange) {
            exchange.sendResponseHeaders(200, 0);
            Files.copy(
                CLIPS.resolve(clipAt.apply(exchange.getRequestURI().getPath()) + ".mp4"),
                exchange.getResponseBody());
          }
        });
    Path output = directory.resolve("output.txt");
    ProcessBuilder builder =
        new ProcessBuilder(
                Repository.file("examples/camera/run").toString(),
                "--mirror=http://127.0.0.1:" + server.getAddress().getPort())
            .directory(directory.toFile())
            .redirectErrorStream(true)
            .redirectOutput(output.toFile());
    builder.environment().put("XDG_CACHE_HOME", directory.resolve("cache").toString());
    builder.environment().put("COPPICE_JAVA_OPTS", "-XX:-AutoCreateSharedArchive");
    builder.environment().put("no_proxy", "127.0.0.1");
    server.start();
    Process example = builder.start();
    try {
      assertThat(example.waitFor()).as("%s", Files.readString(output)).isEqualTo(exitCode);
      return Files.readString(output);
    } finally {
      example.descendants().forEach(ProcessHandle::destroyForcibly);
      example.destroyForcibly();
      server.stop(0);
    }
  }
}
