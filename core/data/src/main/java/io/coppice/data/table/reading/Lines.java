package io.coppice.data.table.reading;

import io.coppice.data.Notation;
import java.io.Closeable;
import java.io.IOException;
import java.io.UncheckedIOException;
import java.nio.file.Path;
import java.util.Optional;
import java.util.stream.Stream;

/** The lines of a table as texts. They can be read more than once. */
public interface Lines {

  /** The file, for messages. */
  Path file();

  /**
   * The decimal notation, which is fixed for Excel and JSON; empty for text, where it must be
   * detected.
   */
  default Optional<Notation> notation() {
    return separator().isEmpty() ? Optional.of(Notation.POINT) : Optional.empty();
  }

  /** What separates the cells; empty unless the file is text. */
  default String separator() {
    return "";
  }

  /** The name of the character set; empty unless the file is text. */
  default String encoding() {
    return "";
  }

  /** Reads all lines from the start. The caller closes the stream. */
  Stream<Line> read() throws IOException;

  /** About how many lines there are, if that is quickly known; otherwise 0. */
  default long count() throws IOException {
    return 0;
  }

  /** Closes what a stream has read from. */
  static void close(Closeable source) {
    try {
      source.close();
    } catch (IOException e) {
      throw new UncheckedIOException(e);
    }
  }
}
