package io.coppice.data;

import com.fasterxml.jackson.core.io.NumberInput;
import java.math.BigDecimal;
import java.text.Normalizer;
import java.util.List;

/**
 * Whether a file writes numbers with a decimal point or a decimal comma. The other mark separates
 * thousands.
 */
public enum Notation {
  POINT('.', ','),
  COMMA(',', '.');

  private static final List<String> CURRENCIES = List.of("CHF", "EUR", "GBP", "USD");

  /** Longer cells are not numbers. */
  private static final int MAX_CHARS = 100;

  /** A double holds a whole number of so many digits exactly. */
  private static final int EXACT_DIGITS = 15;

  private static final double[] POWERS = {
    1, 1e1, 1e2, 1e3, 1e4, 1e5, 1e6, 1e7, 1e8, 1e9, 1e10, 1e11, 1e12, 1e13, 1e14, 1e15
  };

  private final char decimal;
  private final char thousands;

  Notation(char decimal, char thousands) {
    this.decimal = decimal;
    this.thousands = thousands;
  }

  /**
   * Normalises to Unicode NFC, because systems write an accented letter as one character or two.
   */
  public static String composed(String text) {
    return Normalizer.normalize(text, Normalizer.Form.NFC);
  }

  /** Whether a cell starts with a comparison sign, like the detection limit {@code <2.0}. */
  public static boolean isLimit(CellText text) {
    char first = text.charOrZero(0);
    return first == '<' || first == '>' || first == '≤' || first == '≥';
  }

  /** A number as the name of a class or category: 3.0 is 3. */
  public static String text(Number number) {
    double value = number.doubleValue();
    return value == Math.rint(value) && Math.abs(value) < 1e15
        ? String.valueOf((long) value)
        : number.toString();
  }

  /** A finite number without an exponent or zeros at its end. */
  public static String plain(Number number) {
    return new BigDecimal(number.toString()).stripTrailingZeros().toPlainString();
  }

  /** Rounds a finite number to significant digits, and writes it without an exponent. */
  public static String plain(double number, int digits) {
    return plain(Moments.rounded(number, digits));
  }

  /** The number in a cell; NaN if it is not a number. */
  public float number(String text) {
    return (float) exact(text);
  }

  /** As {@link #number(String)}. */
  public float number(CellText text) {
    return (float) parse(text);
  }

  /** The number in a cell in double precision, which times need; NaN if it is not a number. */
  public double exact(String text) {
    return parse(CellText.of(text));
  }

  /**
   * Reads cells such as {@code 12}, {@code <2.5e-3}, {@code -$1,234.50}, {@code (7 %)} and {@code
   * true}.
   */
  private double parse(CellText text) {
    int length = text.length();
    if (length == 0 || length > MAX_CHARS) {
      return Double.NaN;
    }
    if (text.charAt(0) == '(' && text.charAt(length - 1) == ')') { // negative, in accounting
      return -parse(text.subSequence(1, length - 1));
    }
    int start = afterSigns(text, !isLimit(text) ? 0 : text.charOrZero(1) == '=' ? 2 : 1);
    char sign = text.charOrZero(start);
    boolean isNegative = sign == '-' || sign == '\u2212';
    start = isNegative || sign == '+' ? afterSigns(text, start + 1) : start;
    int point = afterGroups(text, start);
    int last = text.charOrZero(point) == decimal ? text.afterDigits(point + 1) : point;
    if (point == start && last <= point + 1) {
      return truth(text);
    }
    int end = afterExponent(text, last);
    if (afterSigns(text, end) < length) {
      return Double.NaN;
    }
    double value = value(text.subSequence(start, end), Math.max(0, last - point - 1), end > last);
    return isNegative ? -value : value;
  }

  private static double truth(CellText text) {
    char last = Character.toLowerCase(text.charAt(text.length() - 1));
    String word = last == 'e' && text.length() <= "false".length() ? text.toString() : "";
    return word.equalsIgnoreCase("true") ? 1 : word.equalsIgnoreCase("false") ? 0 : Double.NaN;
  }

  /** Skips currencies, percent signs and blanks, which are ignored around a number. */
  private static int afterSigns(CellText text, int index) {
    int at = index;
    for (int length = signLength(text, at); length > 0; length = signLength(text, at)) {
      at += length;
    }
    return at;
  }

  private static int signLength(CellText text, int index) {
    char first = text.charOrZero(index);
    if (first == 0 || (first >= '+' && first <= '9')) {
      return 0;
    }
    return switch (first) {
      case '%', '$', '€', '£', '¥', '₹', ' ', '\t', '\n', '\013', '\f', '\r', '\u00a0', '\u202f' ->
          1;
      case 'C', 'E', 'G', 'U' ->
          CURRENCIES.stream().anyMatch(code -> text.hasAt(index, code)) ? 3 : 0;
      default -> 0;
    };
  }

  /** The end of a whole number. Its last group has three digits, and in India the others two. */
  private int afterGroups(CellText text, int start) {
    int end = text.afterDigits(start);
    boolean mayBeGrouped = end > start && end - start <= 3 && text.charAt(start) != '0';
    for (int at = end; mayBeGrouped && at < text.length() && isGroupMark(text.charAt(at)); ) {
      int digits = text.afterDigits(at + 1) - at - 1;
      mayBeGrouped = digits == 2 || digits == 3;
      at += 1 + digits;
      end = digits == 3 ? at : end;
    }
    return end;
  }

  private boolean isGroupMark(char mark) {
    return mark == thousands
        || mark == ' '
        || mark == '\''
        || mark == '’'
        || mark == '\u00a0'
        || mark == '\u202f';
  }

  private static int afterExponent(CellText text, int index) {
    if (text.charOrZero(index) != 'e' && text.charOrZero(index) != 'E') {
      return index;
    }
    char sign = text.charOrZero(index + 1);
    int start = index + (sign == '-' || sign == '+' ? 2 : 1);
    int digits = text.afterDigits(start) - start;
    return digits >= 1 && digits <= 3 ? start + digits : index;
  }

  /** The nearest double to a well-formed number without a sign. */
  private double value(CellText number, int decimals, boolean hasExponent) {
    if (number.length() <= EXACT_DIGITS && !hasExponent) {
      long digits = 0;
      for (int i = 0; i < number.length(); i++) {
        char next = number.charAt(i);
        digits = next >= '0' && next <= '9' ? 10 * digits + next - '0' : digits;
      }
      return digits / POWERS[decimals]; // both are exact, so it rounds only once
    }
    char[] plain = new char[number.length()];
    int length = 0;
    for (int i = 0; i < plain.length; i++) {
      char next = number.charAt(i);
      if (!isGroupMark(next)) {
        plain[length++] = next == decimal ? '.' : next;
      }
    }
    return NumberInput.parseDouble(plain, 0, length, /* useFastParser= */ true);
  }
}
