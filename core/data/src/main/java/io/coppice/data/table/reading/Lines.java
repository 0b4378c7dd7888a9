package io.coppice.data.table.reading;

import io.coppice.data.Notation;
import java.io.Closeable;
import java.io.IOException;
import java.io.UncheckedIOException;
import java.nio.file.Path;
import java.util.List;
import java.util.Optional;
import java.util.stream.IntStream;
import java.util.stream.Stream;

/** The lines of a table as texts. They can be read more than once. */
public interface Lines {

  /**
   * One line, split into cells.
   *
   * @param number the line number in the file, from 1
   */
  record Line(long number, List<String> cells) {

    /**
     * A cell, trimmed; empty if the line is shorter. Line breaks become spaces, so that a cell
     * quoted in a message cannot forge a line of output.
     */
    String cell(int position) {
      String cell = position < cells.size() ? cells.get(position).strip() : "";
      // Without the lookbehind, each blank of a long run would start another search.
      return cell.indexOf('\n') < 0 ? cell : cell.replaceAll("(?:(?<!\\s)\\s+)?\\R\\s*", " ");
    }

    /** All cells, each as {@link #cell} gives it. */
    public List<String> plainCells() {
      return IntStream.range(0, cells.size()).mapToObj(this::cell).toList();
    }

    /** Number of cells without empty ones at the end. */
    public int width() {
      int width = cells.size();
      while (width > 0 && cells.get(width - 1).isBlank()) {
        width--;
      }
      return width;
    }
  }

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

  /** Closes what a stream has read from. */
  static void close(Closeable source) {
    try {
      source.close();
    } catch (IOException e) {
      throw new UncheckedIOException(e);
    }
  }
}
