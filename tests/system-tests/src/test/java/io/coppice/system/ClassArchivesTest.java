package io.coppice.system;

import static org.assertj.core.api.Assertions.assertThat;

import io.coppice.testing.Repository;
import java.io.BufferedReader;
import java.net.ServerSocket;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.List;
import java.util.Map;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

/** Java silently ignores an archive that does not fit the launcher's options. */
@Tag("slow")
class ClassArchivesTest {

  @Test
  void aHostLoadsNearlyAllItsClassesFromTheArchive(@TempDir Path directory) throws Exception {
    int port;
    try (ServerSocket free = new ServerSocket(0)) {
      port = free.getLocalPort();
    }
    ProcessBuilder command =
        new ProcessBuilder(Repository.file("coppice").toString(), "host", "127.0.0.1:" + port);
    command
        .environment()
        .putAll(
            Map.of(
                "COPPICE_BUILD", "no",
                "COPPICE_CLASS_ARCHIVES", "wait",
                "COPPICE_JAVA_OPTS", "-Xshare:on -Xlog:class+load:file=classes.log"));
    Process host = command.directory(directory.toFile()).redirectErrorStream(true).start();
    try (BufferedReader screen = host.inputReader()) {
      List<String> lines =
          screen.lines().takeWhile(line -> !line.contains("Ctrl-C ends it")).toList();
      assertThat(host.isAlive()).as("%s", lines).isTrue();
    } finally {
      host.destroyForcibly().waitFor();
    }

    List<String> loaded = Files.readAllLines(directory.resolve("classes.log"));
    assertThat(loaded)
        .filteredOn(line -> line.contains("source: shared objects"))
        .hasSizeGreaterThan(10_000);
    assertThat(loaded.stream().filter(line -> line.contains("source: file:")).count())
        .as("classes that tests/benchmarks/list_classes.py must add to the list")
        .isLessThan(1000);
  }
}
