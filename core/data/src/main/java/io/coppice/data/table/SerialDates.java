package io.coppice.data.table;

import java.util.regex.Pattern;
import java.util.stream.IntStream;

/**
 * Recognises dates that a spreadsheet has exported as days since 1900, such as 46023. Incomes have
 * the same range, so the title must name a date.
 */
final class SerialDates {

  /** The serial number of the first day of 1970. */
  static final int EPOCH = 25_569;

  private static final Pattern DATE =
      Pattern.compile(
          "(.* )?(\\S*(?<!up|candi|man)date|\\S*datum|fecha|date ?time|birthday|born)"
              + "( (\\d+|utc|serial))?|(date|datum|fecha) .*|.* dt");

  /** Titles that may also name an amount or a counter, and so need recent dates. */
  private static final Pattern EVENT =
      Pattern.compile(
          "((first|last|next) )?(visit|admission|admitted|discharged?|created|updated?|seen)"
              + "|start(ed)?|end(ed)?|begun|deadline|when|tag|.*ed (at|on)"
              + "|((visit|admission|start|end|order) )?day");

  /** Such as "income to date" and "cost per visit". */
  private static final Pattern AMOUNT =
      Pattern.compile("\\b(to|at|on|by|per|since|until|before|after|amount|cost|price) \\S");

  private SerialDates() {}

  static boolean mayBeIn(String column) {
    String title = ColumnRole.title(column);
    return DATE.matcher(title).matches() || EVENT.matcher(title).matches();
  }

  static boolean areIn(Column column) {
    String title = ColumnRole.title(column.title());
    if (!column.isNumber() || AMOUNT.matcher(title).find()) {
      return false;
    }
    if (DATE.matcher(title).matches()) {
      return liesWithin(column, 1915, 2065);
    }
    // Whole numbers under this title are more often the milliseconds of a device.
    boolean isStamp = title.matches("time ?stamp") && !column.areWhole();
    return (isStamp || EVENT.matcher(title).matches()) && liesWithin(column, 2000, 2040);
  }

  /** Whether nearly all numbers are days between these years. Others may mean "unknown". */
  private static boolean liesWithin(Column column, int first, int last) {
    long within =
        IntStream.range(0, column.size())
            .mapToDouble(row -> 1900 + column.number(row) / 365.25)
            .filter(year -> year >= first && year < last)
            .count();
    return within > 0 && within >= CellMarks.NUMBERS * column.range().getCount();
  }
}
