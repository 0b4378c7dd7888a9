package io.coppice.data.table.reading;

import io.coppice.data.CellText;
import io.coppice.data.table.FileFormat.Quirk;
import java.util.Arrays;
import java.util.List;
import java.util.Set;
import java.util.regex.Pattern;
import java.util.stream.IntStream;

/** One line of a table, split into cells. They share one array, with a blank after each. */
public final class Line {

  /** Without the lookbehind, each blank of a long run would start another search. */
  private static final Pattern BREAK = Pattern.compile("(?:(?<!\\s)\\s+)?\\R\\s*");

  private final long number;
  private final char[] chars;

  /** The index after each cell. */
  private final int[] ends;

  /** Whether a cell may have a line break, or signs of another encoding. */
  private final boolean isOdd;

  /** The arrays are not copied. */
  Line(long number, char[] chars, int[] ends) {
    this.number = number;
    this.chars = chars;
    this.ends = ends;
    this.isOdd = Quirk.mayBeIn(chars);
  }

  public static Line of(long number, List<String> cells) {
    StringBuilder text = new StringBuilder();
    int[] ends = new int[cells.size()];
    for (int c = 0; c < ends.length; c++) {
      ends[c] = text.append(cells.get(c)).append(' ').length() - 1;
    }
    return new Line(number, text.toString().toCharArray(), ends);
  }

  /** Cuts a text without quotation marks at a separator, into at most one cell past the limit. */
  static Line split(long number, String text, char separator) {
    char[] chars = new char[text.length() + 1];
    text.getChars(0, text.length(), chars, 0);
    int[] ends = new int[Math.min(chars.length, TableLimits.MAX_COLUMNS + 1)];
    int count = 0;
    for (int i = 0; i < chars.length; i++) {
      if (i == text.length() || (chars[i] == separator && count < ends.length - 1)) {
        chars[i] = ' ';
        ends[count++] = i;
      }
    }
    return new Line(number, chars, Arrays.copyOf(ends, count));
  }

  /** The same cells under another line number. */
  Line at(long other) {
    return new Line(other, chars, ends);
  }

  /** Whether the last cell ends with a line feed. */
  boolean endsWithBreak() {
    return chars.length > 1 && chars[chars.length - 2] == '\n';
  }

  /** The line number in the file, from 1. */
  long number() {
    return number;
  }

  /** The number of cells. */
  int size() {
    return ends.length;
  }

  /** The number of characters, counting one after each cell. */
  int length() {
    return chars.length;
  }

  private int start(int position) {
    return position == 0 ? 0 : ends[position - 1] + 1;
  }

  /** The cells as the file has them. */
  List<String> cells() {
    return IntStream.range(0, ends.length)
        .mapToObj(c -> new String(chars, start(c), ends[c] - start(c)))
        .toList();
  }

  /**
   * A cell, trimmed; empty if the line is shorter. Line breaks become spaces, so that a cell quoted
   * in a message cannot forge a line of output.
   */
  CellText text(int position) {
    if (position >= ends.length) {
      return CellText.EMPTY;
    }
    CellText text = CellText.stripped(chars, start(position), ends[position]);
    return isOdd && text.toString().indexOf('\n') >= 0
        ? CellText.of(BREAK.matcher(text).replaceAll(" "))
        : text;
  }

  /** A cell's {@link #text} as a string. */
  String cell(int position) {
    return text(position).toString();
  }

  /** All cells, each as {@link #text} gives it. */
  public List<String> plainCells() {
    return IntStream.range(0, ends.length).mapToObj(this::cell).toList();
  }

  /** Number of cells without empty ones at the end. */
  public int width() {
    int width = ends.length;
    while (width > 0 && CellText.stripped(chars, start(width - 1), ends[width - 1]).isEmpty()) {
      width--;
    }
    return width;
  }

  boolean hasCellsOf(Line other) {
    return Arrays.equals(ends, other.ends) && Arrays.equals(chars, other.chars);
  }

  /** Its irregularities in a table of this width. */
  Set<Quirk> quirks(int width) {
    return isOdd || size() < width ? Quirk.of(cells(), width) : Set.of();
  }
}
