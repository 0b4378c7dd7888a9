package io.coppice.data.table;

import io.coppice.data.Notation;
import io.coppice.data.Notes;
import io.coppice.data.Timeline;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.Comparator;
import java.util.List;
import java.util.Optional;
import java.util.function.ToDoubleFunction;
import java.util.stream.DoubleStream;
import java.util.stream.IntStream;
import java.util.stream.Stream;

/**
 * The column that says when each row was recorded.
 *
 * @param times the time of each row. A missing time is filled from the row above
 * @param isAbsolute false for times of day and counters, which may start again
 * @param missing the number of rows without a readable time
 */
@SuppressWarnings("ArrayRecordComponent") // equals and hashCode are never used
public record TimeColumn(Column column, double[] times, boolean isAbsolute, int missing) {

  /** A column with fewer distinct times, such as the day of an export, cannot order the rows. */
  private static final int MIN_TIMES = 3;

  private static final double NEARLY_ALL = 0.9;

  /**
   * Picks the time column. It prefers dates to counters, and then the most nearly sorted column.
   */
  static Optional<TimeColumn> among(List<Column> columns, Notes notes) {
    List<TimeColumn> found = new ArrayList<>();
    for (Column column : Stream.concat(columns.stream(), DateParts.joined(columns)).toList()) {
      if (ColumnRole.tellsTime(column)
          && column.different() > 1
          && column.filled() >= NEARLY_ALL * column.size()) {
        TimeColumn time = read(column);
        if (time.missing <= (1 - NEARLY_ALL) * column.size()) {
          found.add(time);
        } else {
          notes.warnItem(
              "unreadable-times",
              "The times in %s cannot be read, so they do not order the rows. Write them like 2026-03-01 14:30.",
              column.name());
        }
      }
    }
    return found.stream()
        .map(time -> time.withClockAmong(found))
        .filter(time -> Arrays.stream(time.times).distinct().limit(MIN_TIMES).count() == MIN_TIMES)
        .filter(time -> time.isAbsolute || time.order() >= NEARLY_ALL) // else it holds durations
        .max(Comparator.comparing(TimeColumn::isAbsolute).thenComparing(TimeColumn::order));
  }

  private static TimeColumn read(Column column) {
    String first = column.dictionary().get(1);
    if (column.isNumber() && !(column.areWhole() && ColumnRole.isDate(first))) {
      return read(
          column, Notation.POINT::exact, Notation.COMMA::exact, ColumnRole.isTimestamp(column));
    }
    return read(
        column,
        text -> Dates.seconds(text, true),
        text -> Dates.seconds(text, false),
        !first.matches("\\d\\d?:.*"));
  }

  /**
   * Reads times in two notations, and takes the one that reads more cells, or jumps less from row
   * to row.
   */
  private static TimeColumn read(
      Column column,
      ToDoubleFunction<String> one,
      ToDoubleFunction<String> other,
      boolean isAbsolute) {
    return Stream.of(one, other)
        .map(notation -> read(column, notation, isAbsolute))
        .min(
            Comparator.comparing(TimeColumn::missing)
                .thenComparing(time -> time.steps().map(Math::abs).sum()))
        .orElseThrow();
  }

  private static TimeColumn read(
      Column column, ToDoubleFunction<String> notation, boolean isAbsolute) {
    double[] byWord = column.dictionary().stream().mapToDouble(notation).toArray();
    double[] times = new double[column.size()];
    double last = Arrays.stream(byWord).filter(Double::isFinite).findFirst().orElse(0);
    int missing = 0;
    for (int row = 0; row < times.length; row++) {
      if (Double.isFinite(byWord[column.word(row)])) {
        last = byWord[column.word(row)];
      } else {
        missing++;
      }
      times[row] = last;
    }
    return new TimeColumn(column, times, isAbsolute, missing);
  }

  /** Adds the time of day to these dates, if another column holds it. */
  private TimeColumn withClockAmong(List<TimeColumn> others) {
    for (TimeColumn clock : others) {
      if (!clock.isAbsolute && !clock.column.isNumber() && hasOnlyDays()) {
        double[] sums = new double[times.length];
        Arrays.setAll(sums, row -> times[row] + clock.times[row]);
        return new TimeColumn(column, sums, true, missing);
      }
    }
    return this;
  }

  boolean hasOnlyDays() {
    return Arrays.stream(times).allMatch(time -> time % Dates.DAY == 0);
  }

  private DoubleStream steps() {
    return IntStream.range(1, times.length)
        .mapToDouble(row -> times[row] - times[row - 1])
        .filter(step -> step != 0);
  }

  /** From -1 if the times only fall, to 1 if they only rise. */
  private double direction() {
    return steps().map(Math::signum).average().orElse(0);
  }

  /**
   * How nearly sorted the times are, in either direction: from 0.5 for shuffled to 1 for sorted.
   */
  private double order() {
    return (1 + Math.abs(direction())) / 2;
  }

  /** How many of these rows have the time of another one before them. */
  long repeats(List<Integer> rows) {
    return rows.size() - rows.stream().map(row -> times[row]).distinct().count();
  }

  /** As {@link Column#reorder}. */
  TimeColumn reordered(int[] rows) {
    return new TimeColumn(
        column, Arrays.stream(rows).mapToDouble(row -> times[row]).toArray(), isAbsolute, missing);
  }

  /** The times of the samples that end with these rows. */
  Timeline of(int[] rows) {
    boolean falls = direction() < 0;
    return new Timeline(
        column.name(),
        sample -> isAbsolute ? times[rows[sample]] : falls ? -rows[sample] : rows[sample],
        isAbsolute);
  }
}
