package io.coppice.console;

import java.io.File;
import java.nio.file.Path;
import java.util.stream.Stream;

/** The sources of this project, for tests of its structure and its docs. */
final class Repository {

  static final Path ROOT = Path.of("..");

  private Repository() {}

  /** Without hidden files, and without the output of builds, which changes meanwhile. */
  static Stream<Path> files() {
    return files(ROOT.toFile());
  }

  private static Stream<Path> files(File file) {
    File[] children = file.listFiles((_, name) -> !name.matches("target|\\..*"));
    return children == null
        ? Stream.of(file.toPath())
        : Stream.of(children).flatMap(Repository::files);
  }
}
