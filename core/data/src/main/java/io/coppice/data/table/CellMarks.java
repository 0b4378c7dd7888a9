package io.coppice.data.table;

import io.coppice.data.Notation;
import java.util.EnumMap;
import java.util.Map;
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
  private final Map<Notation, Long> decimalOrThousands = new EnumMap<>(Notation.class);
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
  public void add(String text, long line) {
    cells++;
    int start = text.charAt(0) == '-' ? 1 : 0;
    int mark = -1;
    for (int i = start; i < text.length(); i++) {
      char c = text.charAt(i);
      if ((c == '.' || c == ',') && mark < 0) {
        mark = i;
      } else if (c < '0' || c > '9') {
        compare(text, line);
        return;
      }
    }
    if (mark < 0) {
      whole++;
      hasHundreds |= text.length() - start == 3;
      hasThousands |= text.length() - start > 3;
    } else if (text.length() - mark == 4) {
      compare(text, line);
    } else {
      proofs[(text.charAt(mark) == '.' ? Notation.POINT : Notation.COMMA).ordinal()]++;
    }
  }

  private void compare(String text, long line) {
    percents += text.endsWith("%") ? 1 : 0;
    float point = Notation.POINT.number(text);
    float comma = Notation.COMMA.number(text);
    if (Float.isNaN(point) && Float.isNaN(comma)) {
      addMeasure(text, line);
      return;
    }
    if (point == comma) {
      whole++;
    } else if (Float.isNaN(point) || Float.isNaN(comma)) {
      proofs[(Float.isNaN(point) ? Notation.COMMA : Notation.POINT).ordinal()]++;
    } else {
      first = first == null ? new Doubt(text, line) : first;
      boolean isPointDecimal = Math.abs(point) < Math.abs(comma);
      decimalOrThousands.merge(isPointDecimal ? Notation.POINT : Notation.COMMA, 1L, Long::sum);
    }
  }

  private void addMeasure(String text, long line) {
    String own = unit(text);
    if (measured == null && !own.isEmpty()) {
      unit = own;
      measured = new CellMarks();
    }
    if (!own.isEmpty() && own.equals(unit)) {
      measured.add(withoutUnit(text, unit), line);
    }
  }

  /** The words after the last digit of a cell that starts like a number. */
  private static String unit(String text) {
    char start = text.charAt(0);
    int end = text.length();
    while (end > 0 && !Character.isDigit(text.charAt(end - 1))) {
      end--;
    }
    boolean isMeasure =
        end > 0
            && end < text.length()
            && (Character.isDigit(start) || start == '-' || Notation.isLimit(text));
    return isMeasure ? text.substring(end).strip() : "";
  }

  public static String withoutUnit(String text, String unit) {
    return !unit.isEmpty() && text.endsWith(unit)
        ? text.substring(0, text.length() - unit.length()).strip()
        : text;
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
    long doubtful = decimalOrThousands.values().stream().mapToLong(Long::longValue).sum();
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
    return decimalOrThousands.getOrDefault(hasThousands ? notation : other, 0L);
  }

  /** The first ambiguous cell. */
  public Optional<Doubt> doubt() {
    return isNumber(Notation.POINT) ? Optional.ofNullable(first) : Optional.empty();
  }
}
