package io.coppice.serving;

import static java.nio.charset.StandardCharsets.ISO_8859_1;

import io.coppice.data.table.prediction.TextRecords;
import java.io.ByteArrayOutputStream;
import java.io.IOException;
import java.io.InputStream;
import java.util.ArrayDeque;
import java.util.ArrayList;
import java.util.Deque;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.regex.Pattern;
import java.util.stream.Collectors;

/**
 * Splits a stream into records. Lines belong together only if they are one record by RFC 4180, as
 * in a file. Unlike a file's reader, this one never waits for input that it does not need.
 */
final class PipeRecords {

  static final int MAX_BYTES = 1 << 20;

  /** A line that ends inside a quoted cell, and one that ends outside. */
  private record Syntax(Pattern open, Pattern closed) {
    static Syntax of(String separators) {
      String marks =
          separators.chars().mapToObj("\\x{%x}"::formatted).collect(Collectors.joining());
      String quoted = "\"(?:[^\"]++|\"\")*+";
      String cell = "(?:" + quoted + "\" *+|[^\"" + marks + "]*+)";
      String first = "(?:\\xef\\xbb\\xbf)?+(?:" + cell + "[" + marks + "])*+";
      return new Syntax(Pattern.compile(first + quoted), Pattern.compile(first + cell));
    }
  }

  private final InputStream in;
  private final TextRecords format;
  private final Map<String, Syntax> syntaxes = new HashMap<>();

  /** Lines that followed a stray quotation mark, and are records of their own. */
  private final Deque<String> returned = new ArrayDeque<>();

  /**
   * @param format parses the records, and so knows the header
   */
  PipeRecords(InputStream in, TextRecords format) {
    this.in = in;
    this.format = format;
  }

  /** The next record, or null at the end. Of a line that is too long, only the start is kept. */
  byte[] next() throws IOException {
    String line = nextLine();
    if (line == null) {
      return null;
    }
    String separators = format.separators();
    boolean mayBeJson = separators.isEmpty() || (!format.hasHeader() && line.contains("{"));
    boolean isSingle = mayBeJson || line.indexOf('"') < 0;
    return (isSingle ? line : continued(line, syntaxes.computeIfAbsent(separators, Syntax::of)))
        .getBytes(ISO_8859_1);
  }

  /** A line with those that complete its quoted cell; the line alone if none do. */
  private String continued(String first, Syntax syntax) throws IOException {
    List<String> lines = new ArrayList<>(List.of(first));
    boolean isOpen = syntax.open.matcher(first).matches();
    int bytes = first.length();
    for (String line; isOpen && bytes <= MAX_BYTES && (line = nextLine()) != null; ) {
      lines.add(line);
      bytes += 1 + line.length();
      if (syntax.closed.matcher('"' + line).matches()) {
        return String.join("\n", lines);
      }
      isOpen = syntax.open.matcher('"' + line).matches() && !awaitsAnswer(line);
    }
    lines.subList(1, lines.size()).reversed().forEach(returned::addFirst);
    return first;
  }

  /**
   * Whether the sender pauses after what looks like a whole row. The quotation mark was then a
   * stray one, and must not hold back all later answers.
   */
  private boolean awaitsAnswer(String line) throws IOException {
    return format.hasHeader()
        && in.available() == 0
        && line.indexOf('"') < 0
        && format.hasAllCells(line);
  }

  /** Each character stands for one byte, because the encoding does not matter here. */
  private String nextLine() throws IOException {
    if (!returned.isEmpty()) {
      return returned.removeFirst();
    }
    ByteArrayOutputStream line = new ByteArrayOutputStream(256);
    int next;
    while ((next = in.read()) >= 0 && next != '\n') {
      if (line.size() <= MAX_BYTES + 1) {
        line.write(next);
      }
    }
    String text = line.toString(ISO_8859_1);
    return next < 0 && text.isEmpty()
        ? null
        : text.substring(0, text.length() - (text.endsWith("\r") ? 1 : 0));
  }
}
