package io.coppice.embedded;

import io.coppice.common.WholeFile;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
import java.util.Optional;
import java.util.concurrent.ThreadLocalRandom;
import java.util.function.IntUnaryOperator;
import java.util.stream.IntStream;
import java.util.stream.Stream;

/**
 * The ports that a server's cluster keeps across its restarts, so that its clients can reconnect.
 *
 * @param readers the port of the {@link ReaderAccess}
 */
record ServerPorts(int broker, int registry, int readers) {

  /** No system gives these ports to outgoing connections, so they stay free during a restart. */
  private static final int FIRST = 10_000;

  private static final int LAST = 19_999;
  private static final String FILE = "ports.txt";

  /** The ports of the last start; empty if there was none, or its file is damaged. */
  static Optional<ServerPorts> read(Path directory) {
    try {
      String text = Files.readString(directory.resolve(FILE)).strip();
      return Optional.of(text)
          .filter(_ -> text.matches("\\d{1,5} \\d{1,5} \\d{1,5}"))
          .map(_ -> of(Stream.of(text.split(" ")).map(Integer::valueOf).toList()));
    } catch (IOException _) {
      return Optional.empty();
    }
  }

  /** Three free ports. Each is the earlier one, unless another program has taken that. */
  static ServerPorts choose(Optional<ServerPorts> before) {
    List<Integer> wanted = before.map(ServerPorts::all).orElse(List.of(0, 0, 0));
    List<Integer> chosen = new ArrayList<>();
    for (int port : wanted) {
      IntStream others =
          ThreadLocalRandom.current()
              .ints(1000, FIRST, LAST + 1)
              .filter(other -> !wanted.contains(other));
      chosen.add(
          IntStream.concat(IntStream.of(port), others)
              .filter(candidate -> !chosen.contains(candidate) && LoopbackPorts.isFree(candidate))
              .findFirst()
              .orElseThrow(
                  () ->
                      new EmbeddedClusterException("No port from %d to %d is free.", FIRST, LAST)));
    }
    return of(chosen);
  }

  /** Like {@link #choose(Optional)}, with a port for readers that is known to be free. */
  static ServerPorts choose(Optional<ServerPorts> before, int readers) {
    ServerPorts old = before.orElse(new ServerPorts(0, 0, 0));
    IntUnaryOperator yielding = port -> port == readers ? 0 : port;
    return choose(
        Optional.of(
            new ServerPorts(
                yielding.applyAsInt(old.broker), yielding.applyAsInt(old.registry), readers)));
  }

  private static ServerPorts of(List<Integer> ports) {
    return new ServerPorts(ports.get(0), ports.get(1), ports.get(2));
  }

  private List<Integer> all() {
    return List.of(broker, registry, readers);
  }

  void write(Path directory) throws IOException {
    WholeFile.write(
        directory.resolve(FILE),
        file -> Files.writeString(file, broker + " " + registry + " " + readers + "\n"));
  }
}
