package io.coppice.data.table;

import io.coppice.data.CellText;
import io.coppice.data.Notation;
import java.util.Arrays;
import java.util.Optional;

/**
 * Collects evidence on whether a column uses a decimal point or a decimal comma. {@code 1.850} is
 * ambiguous, but other cells may settle it.
 */
public final class CellMarks {

  /** The share of cells that must be numbers for a column to count as numeric. */
  static final double NUMBERS = 0.9;

  /** An ambiguous cell, and its line. */
  public record Doubt(String text, long line) {}

  private final long[] proofs = new long[Notation.values().length];
  private final long[] decimalOrThousands = new long[proofs.length];
  private long cells;
  private long whole;
  private long percents;
  private boolean hasHundreds;
  private boolean hasThousands;
  private Doubt first;

  /** The unit after the numbers, such as "cm"; empty if there is none. */
  private String unit = "";

  private CellMarks measured;

  /**
   * Adds a cell.
   *
   * @param text the cell's text, which must not be empty
   */
  public void add(CellText text, long line) {
    cells++;
    int start = text.charAt(0) == '-' ? 1 : 0;
    int mark = text.afterDigits(start);
    if (mark == text.length()) {
      whole++;
      hasHundreds |= text.length() - start == 3;
      hasThousands |= text.length() - start > 3;
    } else if ((text.charAt(mark) != '.' && text.charAt(mark) != ',')
        || text.afterDigits(mark + 1) < text.length()) {
      compare(text, line);
    } else {
      Notation own = text.charAt(mark) == '.' ? Notation.POINT : Notation.COMMA;
      if (text.length() - mark == 4
          && mark > start
          && mark - start <= 3
          && text.charAt(start) != '0') {
        addDoubt(text, line, own);
      } else {
        proofs[own.ordinal()]++;
      }
    }
  }

  /**
   * @param decimal the notation in which the cell's mark is the decimal one
   */
  private void addDoubt(CellText text, long line, Notation decimal) {
    first = first == null ? new Doubt(text.toString(), line) : first;
    decimalOrThousands[decimal.ordinal()]++;
  }

  private void compare(CellText text, long line) {
    percents += text.charAt(text.length() - 1) == '%' ? 1 : 0;
    float point = Notation.POINT.number(text);
    float comma = hasMark(text) ? Notation.COMMA.number(text) : point;
    if (Float.isNaN(point) && Float.isNaN(comma)) {
      addMeasure(text, line);
      return;
    }
    if (point == comma) {
      whole++;
    } else if (Float.isNaN(point) || Float.isNaN(comma)) {
      proofs[(Float.isNaN(point) ? Notation.COMMA : Notation.POINT).ordinal()]++;
    } else {
      addDoubt(text, line, Math.abs(point) < Math.abs(comma) ? Notation.POINT : Notation.COMMA);
    }
  }

  private static boolean hasMark(CellText text) {
    boolean found = false;
    for (int i = 0; i < text.length(); i++) {
      found |= text.charAt(i) == '.' || text.charAt(i) == ',';
    }
    return found;
  }

  private void addMeasure(CellText text, long line) {
    String own = unit(text);
    if (measured == null && !own.isEmpty()) {
      unit = own;
      measured = new CellMarks();
    }
    if (!own.isEmpty() && own.equals(unit)) {
      measured.add(text.without(unit), line);
    }
  }

  /** The words after the last digit of a cell that starts like a number. */
  private static String unit(CellText text) {
    char start = text.charAt(0);
    if (!Character.isDigit(start) && start != '-' && !Notation.isLimit(text)) {
      return "";
    }
    int end = text.length();
    while (end > 0 && !Character.isDigit(text.charAt(end - 1))) {
      end--;
    }
    return end > 0 && end < text.length()
        ? text.subSequence(end, text.length()).toString().strip()
        : "";
  }

  /** The unit that follows the numbers of this column; empty if they have none in common. */
  public String unit() {
    return measured != null && measured.cells >= NUMBERS * cells ? unit : "";
  }

  /** Returns the evidence from this column's cells with their unit removed. */
  public CellMarks withoutUnit() {
    return unit().isEmpty() ? this : measured;
  }

  /** Whether most cells are numbers in this notation. */
  public boolean isNumber(Notation notation) {
    long doubtful = Arrays.stream(decimalOrThousands).sum();
    return cells > 0 && whole + doubtful + proofs[notation.ordinal()] >= NUMBERS * cells;
  }

  /** Whether some numbers have a percent sign and others do not, so that their units may differ. */
  public boolean isMixed(Notation notation) {
    return isNumber(notation) && percents > 0 && percents < NUMBERS * cells;
  }

  /** Counts the cells that only this notation can parse. */
  public long proofs(Notation notation) {
    return isNumber(notation) ? proofs[notation.ordinal()] : 0;
  }

  /**
   * Counts the ambiguous cells for which other cells suggest this notation. Beside 1850, the cell
   * 1.850 probably has decimals; beside 950, a thousands separator.
   */
  public long hints(Notation notation) {
    if (!isNumber(notation) || !(hasThousands || hasHundreds)) {
      return 0;
    }
    Notation other = notation == Notation.POINT ? Notation.COMMA : Notation.POINT;
    return decimalOrThousands[(hasThousands ? notation : other).ordinal()];
  }

  /** The first ambiguous cell. */
  public Optional<Doubt> doubt() {
    return isNumber(Notation.POINT) ? Optional.ofNullable(first) : Optional.empty();
  }
}
