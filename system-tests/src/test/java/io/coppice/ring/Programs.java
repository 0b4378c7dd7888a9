package io.coppice.ring;

import io.coppice.console.Coppice;
import io.coppice.testing.JavaProcess;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
import java.util.concurrent.atomic.AtomicInteger;

/** Runs our programs as processes. */
final class Programs {

  private static final AtomicInteger CALLS = new AtomicInteger();

  private Programs() {}

  /** A call of the command. It is not started yet. */
  static JavaProcess coppice(Path directory, List<String> arguments) {
    return program("coppice-" + CALLS.incrementAndGet(), directory, arguments).heap(1024);
  }

  /** The same with a given name. */
  static JavaProcess program(String name, Path directory, List<String> arguments) {
    return new JavaProcess(name, Coppice.class, directory).arguments(arguments);
  }

  /** An aggregator that is not started yet. If it is killed, the others notice within seconds. */
  static JavaProcess aggregator(
      String name, Path directory, String bootstrap, String registry, int httpPort) {
    Path properties =
        clientProperties(
            name,
            directory,
            "session.timeout.ms=5000",
            "heartbeat.interval.ms=500",
            "transaction.timeout.ms=8000");
    return program(
            name,
            directory,
            List.of(
                "aggregator",
                "--bootstrap",
                bootstrap,
                "--registry",
                registry,
                "--command-config",
                properties.toString(),
                "--state-dir",
                directory.resolve(name).toString(),
                "--commit-interval",
                "200",
                "--http-port",
                String.valueOf(httpPort)))
        .heap(160);
  }

  /** Writes a file of client properties with the program's name as client id. */
  static Path clientProperties(String name, Path directory, String... more) {
    List<String> lines = new ArrayList<>(List.of("client.id=" + name));
    lines.addAll(List.of(more));
    try {
      return Files.write(directory.resolve(name + "-client.properties"), lines);
    } catch (IOException e) {
      throw new AssertionError(e);
    }
  }
}
