package io.coppice.data;

import java.math.BigDecimal;
import java.text.Normalizer;
import java.util.regex.Matcher;
import java.util.regex.Pattern;

/**
 * Whether a file writes numbers with a decimal point or a decimal comma. The other mark separates
 * thousands.
 */
public enum Notation {
  POINT('.', ','),
  COMMA(',', '.');

  private static final String CURRENCIES = "CHF|EUR|GBP|USD";

  /** Currency and percent signs around a number, which are ignored. */
  private static final String UNIT = "(?:[%$€£¥₹\\s\\u00a0\\u202f]|" + CURRENCIES + ")*+";

  /** Longer cells are not parsed as numbers, because the parser is recursive. */
  private static final int MAX_CHARS = 100;

  private static final int MAX_FAST_DIGITS = 15;
  private static final double[] POWERS = {
    1, 1e1, 1e2, 1e3, 1e4, 1e5, 1e6, 1e7, 1e8, 1e9, 1e10, 1e11, 1e12, 1e13, 1e14, 1e15
  };

  private final char decimal;
  private final Pattern form;

  Notation(char decimal, char thousands) {
    this.decimal = decimal;
    String mark = "[" + thousands + " '’\\u00a0\\u202f]";
    this.form =
        Pattern.compile(
            "(?:[<>≤≥]=?)?"
                + UNIT
                + "([-+\u2212]?)"
                + UNIT
                + "((?:[1-9]\\d{0,2}(?:"
                + mark
                + "\\d{2,3})*"
                + mark
                + "\\d{3}|\\d+)?)(?:["
                + decimal
                + "](\\d*))?([eE][-+]?\\d{1,3})?"
                + UNIT);
  }

  /**
   * Normalises to Unicode NFC, because systems write an accented letter as one character or two.
   */
  public static String composed(String text) {
    return Normalizer.normalize(text, Normalizer.Form.NFC);
  }

  /** Whether a cell starts with a comparison sign, like the detection limit {@code <2.0}. */
  public static boolean isLimit(String text) {
    return !text.isEmpty() && "<>≤≥".indexOf(text.charAt(0)) >= 0;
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

  /** The number in a cell in double precision, which times need; NaN if it is not a number. */
  public double exact(String text) {
    double simple = simple(text);
    return Double.isNaN(simple) ? general(text) : simple;
  }

  /** The fast path for digits with at most one decimal mark. Returns NaN for all other cells. */
  private double simple(String text) {
    boolean isNegative = !text.isEmpty() && text.charAt(0) == '-';
    long digits = 0;
    int point = -1;
    int start = isNegative ? 1 : 0;
    int length = text.length() - start;
    if (length == 0 || length > MAX_FAST_DIGITS) {
      return Double.NaN;
    }
    for (int i = start; i < text.length(); i++) {
      char c = text.charAt(i);
      if (c >= '0' && c <= '9') {
        digits = digits * 10 + c - '0';
      } else if (c == decimal && point < 0 && length > 1) {
        point = i;
      } else {
        return Double.NaN;
      }
    }
    double value = point < 0 ? digits : digits / POWERS[text.length() - 1 - point];
    return isNegative ? -value : value;
  }

  private static boolean startsWithCurrency(String text) {
    return text.length() > 3 && CURRENCIES.contains(text.substring(0, 3));
  }

  private double general(String text) {
    if (text.isEmpty() || text.length() > MAX_CHARS) {
      return Double.NaN;
    }
    if (Character.isLetter(text.charAt(0)) && !startsWithCurrency(text)) { // avoids the regex
      return text.equalsIgnoreCase("true") ? 1 : text.equalsIgnoreCase("false") ? 0 : Double.NaN;
    }
    if (text.startsWith("(") && text.endsWith(")")) { // a negative number in accounting
      return -general(text.substring(1, text.length() - 1));
    }
    Matcher parts = form.matcher(text);
    if (!parts.matches()) {
      return Double.NaN;
    }
    String whole = parts.group(2).replaceAll("\\D", "");
    String decimals = parts.group(3) == null ? "" : parts.group(3);
    if (whole.isEmpty() && decimals.isEmpty()) {
      return Double.NaN;
    }
    String exponent = parts.group(4) == null ? "" : parts.group(4);
    double value = Double.parseDouble("0" + whole + "." + decimals + "0" + exponent);
    return parts.group(1).isEmpty() || parts.group(1).equals("+") ? value : -value;
  }
}
