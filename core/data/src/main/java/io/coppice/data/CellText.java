package io.coppice.data;

import java.util.Arrays;

/**
 * The text of a cell, as a range of its line's characters. A large table has too many cells to make
 * a string of each. Nobody may change the array.
 *
 * @param end the index after the last character
 */
@SuppressWarnings("ArrayRecordComponent") // texts are compared with 'is'
public record CellText(char[] array, int start, int end) implements CharSequence {

  public static final CellText EMPTY = of("");

  public static CellText of(String text) {
    return new CellText(text.toCharArray(), 0, text.length());
  }

  /** A range without the white space at its ends, as {@link String#strip} would leave it. */
  public static CellText stripped(char[] array, int start, int end) {
    int from = start;
    int to = end;
    while (from < to && isBlank(array[from])) {
      from++;
    }
    while (from < to && isBlank(array[to - 1])) {
      to--;
    }
    return new CellText(array, from, to);
  }

  private static boolean isBlank(char character) {
    return (character <= ' ' || character > '~') && Character.isWhitespace(character);
  }

  /** Whether another text has the same characters. */
  public boolean is(CellText other) {
    return length() == other.length()
        && Arrays.equals(array, start, end, other.array, other.start, other.end);
  }

  /** This text without a suffix, such as a unit, and the blanks before it. */
  public CellText without(String suffix) {
    int cut = end - suffix.length();
    return !suffix.isEmpty() && cut >= start && hasAt(cut - start, suffix)
        ? stripped(array, start, cut)
        : this;
  }

  boolean hasAt(int index, String part) {
    int same = 0;
    while (same < part.length() && charOrZero(index + same) == part.charAt(same)) {
      same++;
    }
    return same == part.length();
  }

  /** This text as {@link Notation#composed} gives it, which changes no ASCII. */
  public CellText composed() {
    for (int i = start; i < end; i++) {
      if (array[i] > Byte.MAX_VALUE) {
        return of(Notation.composed(toString()));
      }
    }
    return this;
  }

  /** The index of the first character from {@code index} on that is no digit, or the length. */
  public int afterDigits(int index) {
    int at = start + index;
    while (at < end && array[at] >= '0' && array[at] <= '9') {
      at++;
    }
    return at - start;
  }

  /** A character, or 0 past the end. */
  public char charOrZero(int index) {
    return start + index < end ? array[start + index] : 0;
  }

  @Override
  public char charAt(int index) {
    return array[start + index];
  }

  @Override
  public int length() {
    return end - start;
  }

  @Override
  public CellText subSequence(int from, int to) {
    return new CellText(array, start + from, start + to);
  }

  @Override
  public String toString() {
    return new String(array, start, length());
  }
}
