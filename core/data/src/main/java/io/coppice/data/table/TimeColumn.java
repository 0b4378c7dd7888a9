package io.coppice.data.table;

import io.coppice.data.Notation;
import io.coppice.data.Notes;
import io.coppice.data.Timeline;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.Comparator;
import java.util.List;
import java.util.function.IntUnaryOperator;
import java.util.function.ToDoubleFunction;
import java.util.stream.DoubleStream;
import java.util.stream.IntStream;
import java.util.stream.Stream;

/**
 * The column that says when each row was recorded.
 *
 * @param times the time of each row. A missing time is filled from the row above
 * @param isAbsolute false for times of day and counters, which may start again
 * @param isInSeconds false for numbers in an unknown unit
 * @param missing the number of rows without a readable time
 */
@SuppressWarnings("ArrayRecordComponent") // equals and hashCode are never used
public record TimeColumn(
    Column column, double[] times, boolean isAbsolute, boolean isInSeconds, int missing) {

  /** A column with fewer distinct times, such as the day of an export, cannot order the rows. */
  private static final int MIN_TIMES = 3;

  private static final double NEARLY_ALL = 0.9;

  /** A step is even if it differs from the median step by at most this share. */
  static final double JITTER = 0.5;

  /** Unix times from 2001 to 2096 have 1 to 4 times this many seconds. */
  private static final double UNIX = 1e9;

  /**
   * Finds the columns of times or durations, best first. It prefers dates to counters, and then the
   * most nearly sorted column.
   *
   * @param machines gives an id of each row's machine, because each may have a clock of its own
   */
  static List<TimeColumn> among(List<Column> columns, IntUnaryOperator machines, Notes notes) {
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
        .sorted(
            Comparator.comparing(TimeColumn::isAbsolute)
                .thenComparing(time -> time.order(machines))
                .reversed())
        .toList();
  }

  /** Whether the order in the files shows these to be times, and not durations. */
  boolean canOrder(IntUnaryOperator machines) {
    return isAbsolute || order(machines) >= NEARLY_ALL;
  }

  private static TimeColumn read(Column column) {
    String first = column.dictionary().get(1);
    if (column.isNumber() && !(column.areWhole() && ColumnRole.isDate(first))) {
      boolean isAbsolute = column.hasSerialDates() || ColumnRole.isTimestamp(column);
      return read(column, Notation.POINT::exact, Notation.COMMA::exact, isAbsolute).ofNumbers();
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
    return new TimeColumn(column, times, isAbsolute, true, missing);
  }

  /** Converts Unix times and whole serial dates to seconds. Other numbers stay as they are. */
  private TimeColumn ofNumbers() {
    if (column.hasSerialDates() && column.areWhole()) {
      double[] seconds =
          Arrays.stream(times).map(day -> (day - SerialDates.EPOCH) * Dates.DAY).toArray();
      return new TimeColumn(column, seconds, true, true, missing);
    }
    double median = Arrays.stream(times).sorted().toArray()[times.length / 2];
    for (double unit : new double[] {1, 1e3, 1e6, 1e9}) {
      if (median >= UNIX * unit && median < 4 * UNIX * unit) {
        double[] seconds = Arrays.stream(times).map(time -> time / unit).toArray();
        return new TimeColumn(column, seconds, isAbsolute, true, missing);
      }
    }
    return new TimeColumn(column, times, isAbsolute, false, missing);
  }

  /** Adds the time of day to these dates, if another column holds it. */
  private TimeColumn withClockAmong(List<TimeColumn> others) {
    for (TimeColumn clock : others) {
      if (!clock.isAbsolute && !clock.column.isNumber() && hasOnlyDays()) {
        double[] sums = new double[times.length];
        Arrays.setAll(sums, row -> times[row] + clock.times[row]);
        return new TimeColumn(column, sums, true, isInSeconds, missing);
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
  private double direction(IntUnaryOperator machines) {
    double[] latest =
        new double[IntStream.range(0, times.length).map(machines).max().orElse(0) + 1];
    Arrays.fill(latest, Double.NaN);
    int rises = 0;
    int falls = 0;
    for (int row = 0; row < times.length; row++) {
      int machine = machines.applyAsInt(row);
      rises += times[row] > latest[machine] ? 1 : 0;
      falls += times[row] < latest[machine] ? 1 : 0;
      latest[machine] = times[row];
    }
    return (rises - falls) / Math.max(1.0, rises + falls);
  }

  /**
   * How nearly sorted the times are, in either direction: from 0.5 for shuffled to 1 for sorted.
   */
  private double order(IntUnaryOperator machines) {
    return (1 + Math.abs(direction(machines))) / 2;
  }

  /** How many of these rows have the time of another one before them. */
  long repeats(List<Integer> rows) {
    return rows.size() - rows.stream().map(row -> times[row]).distinct().count();
  }

  /** The share of the steps between these rows that differ from the median by over a tolerance. */
  double unevenShare(List<List<Integer>> series, double tolerance) {
    double[] steps =
        series.stream()
            .flatMapToDouble(
                rows ->
                    IntStream.range(1, rows.size())
                        .mapToDouble(i -> times[rows.get(i)] - times[rows.get(i - 1)]))
            .filter(step -> step > 0)
            .sorted()
            .toArray();
    return Arrays.stream(steps)
        .map(step -> Math.abs(step / steps[steps.length / 2] - 1) > tolerance ? 1 : 0)
        .average()
        .orElse(0);
  }

  /** As {@link Column#reorder}. */
  TimeColumn reordered(int[] rows) {
    return new TimeColumn(
        column,
        Arrays.stream(rows).mapToDouble(row -> times[row]).toArray(),
        isAbsolute,
        isInSeconds,
        missing);
  }

  /** The times of the samples that end with these rows. */
  Timeline of(int[] rows) {
    boolean falls = direction(_ -> 0) < 0;
    return new Timeline(
        column.name(),
        sample -> isAbsolute ? times[rows[sample]] : falls ? -rows[sample] : rows[sample],
        isAbsolute);
  }
}
