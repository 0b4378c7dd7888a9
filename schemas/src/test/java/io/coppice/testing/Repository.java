package io.coppice.testing;

import java.io.File;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.stream.Stream;

/** The files of this project, for tests of any module. */
public final class Repository {

  /** The absolute path of the clone. */
  public static final Path ROOT =
      Stream.iterate(Path.of("").toAbsolutePath(), path -> path != null, Path::getParent)
          .filter(path -> Files.exists(path.resolve("mvnw")))
          .findFirst()
          .orElseThrow(() -> new IllegalStateException("Run the tests inside the repository."));

  private Repository() {}

  /** A file or folder by its path from the root, such as {@code data/mnist}. */
  public static Path file(String path) {
    return ROOT.resolve(path);
  }

  /** Without hidden files, and without the output of builds, which changes meanwhile. */
  public static Stream<Path> files() {
    return files(ROOT.toFile());
  }

  private static Stream<Path> files(File file) {
    File[] children = file.listFiles((_, name) -> !name.matches("target|\\..*"));
    return children == null
        ? Stream.of(file.toPath())
        : Stream.of(children).flatMap(Repository::files);
  }
}
