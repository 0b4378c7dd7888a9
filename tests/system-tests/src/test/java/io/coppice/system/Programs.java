package io.coppice.system;

import io.coppice.console.Coppice;
import io.coppice.testing.JavaProcess;
import java.nio.file.Path;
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

  /** A call of the command under a given name. It is not started yet. */
  static JavaProcess program(String name, Path directory, List<String> arguments) {
    return new JavaProcess(name, Coppice.class, directory).arguments(arguments);
  }
}
