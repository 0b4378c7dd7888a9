package io.coppice.data.table.reading;

import io.coppice.data.Notation;
import io.coppice.data.table.Corrections;
import java.math.BigDecimal;
import java.nio.file.Path;
import java.util.HashMap;
import java.util.Map;
import java.util.Objects;
import java.util.regex.Pattern;
import org.dhatim.fastexcel.reader.Cell;
import org.dhatim.fastexcel.reader.CellType;

/** Turns Excel's cells into texts. Excel stores dates as numbers, so only formats reveal them. */
final class ExcelCells {

  /** Quoted texts, and colours, conditions or locales in brackets. */
  private static final String ENCLOSED = "\"[^\"]*\"|\\[[^\\[\\]]*]";

  /** What a format shows literally, with the fractions of seconds. */
  private static final Pattern LITERAL = Pattern.compile(ENCLOSED + "|[\\\\_*].|(?i)s\\\\?[.,]0+");

  private static final Pattern DIGIT = Pattern.compile("(?i)[0#?]|general");
  private static final Pattern DATE = Pattern.compile("(?i)[ydh]");
  private static final Pattern FIRST_DATE = Pattern.compile("[ydh]|YY|DD|HH");

  /** The serial number of the year 10000, where Excel's dates end. */
  private static final int MAX_DATE = 2_958_466;

  /** Whether a format shows a date, and whether the first reading takes it for one. */
  private record Kind(boolean isDate, boolean wasDate) {

    static Kind of(String format) {
      String codes = LITERAL.matcher(format).replaceAll("").split(";", -1)[0];
      return new Kind(
          DATE.matcher(codes).find() && !DIGIT.matcher(codes).find(),
          FIRST_DATE.matcher(format.replaceAll(ENCLOSED, "")).find());
    }
  }

  private final Map<String, Kind> kinds = new HashMap<>();
  private final Corrections corrections;
  private final String subject;

  ExcelCells(Path file, Corrections corrections) {
    this.corrections = corrections;
    this.subject = "dates or units in " + file.getFileName();
  }

  String text(Cell cell) {
    return switch (cell.getType()) {
      case EMPTY, ERROR -> "";
      case BOOLEAN -> cell.asBoolean() ? "True" : "False";
      case NUMBER, STRING, FORMULA ->
          cell.getValue() instanceof BigDecimal number
              ? text(cell, number.doubleValue())
              : cell.getText();
    };
  }

  private String text(Cell cell, double number) {
    Kind kind =
        kinds.computeIfAbsent(Objects.requireNonNullElse(cell.getDataFormatString(), ""), Kind::of);
    boolean wasDate = kind.wasDate && cell.getType() == CellType.NUMBER;
    boolean isDate = (kind.isDate || hasEastAsianDate(cell)) && Math.abs(number) < MAX_DATE;
    if (isDate != wasDate && !corrections.allow(subject)) {
      isDate = wasDate;
    }
    String text = isDate ? cell.asDate().toString() : plain(number);
    if (isDate && !wasDate) {
      corrections.noteSerial(text, plain(number));
    }
    return text;
  }

  /** Files name these built-in formats only by their ids. */
  private static boolean hasEastAsianDate(Cell cell) {
    int id =
        cell.getDataFormatString() == null
            ? Objects.requireNonNullElse(cell.getDataFormatId(), 0)
            : 0;
    return (id >= 27 && id <= 36) || (id >= 50 && id <= 58);
  }

  /** It takes a double, because a crafted exponent could expand to a billion digits. */
  private static String plain(double number) {
    return Double.isInfinite(number) ? String.valueOf(number) : Notation.plain(number);
  }
}
