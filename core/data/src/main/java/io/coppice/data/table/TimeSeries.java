package io.coppice.data.table;

import static java.util.stream.Collectors.groupingBy;
import static java.util.stream.Collectors.toList;

import io.coppice.data.Notes;
import java.util.ArrayList;
import java.util.Comparator;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Optional;
import java.util.stream.Stream;

/**
 * Splits a table into time series, from which sliding windows are cut. A series is the rows of one
 * person or machine in one file, in chronological order.
 */
final class TimeSeries {

  /** This share of duplicate timestamps is tolerated within one series. */
  private static final double FEW_REPEATS = 0.1;

  private final Table table;
  private final Notes notes;
  private final int window;
  private List<List<Integer>> series;

  private TimeSeries(Table table, List<List<Integer>> files) {
    this.table = table;
    this.notes = table.notes();
    this.window = table.options().window();
    this.series = files;
  }

  /**
   * Returns the rows of each series, file by file. It reports any splitting and sorting in the
   * table's notes.
   */
  static List<List<Integer>> in(Table table, List<List<Integer>> files) {
    return new TimeSeries(table, files).find();
  }

  private List<List<Integer>> find() {
    LabelColumn label = LabelColumn.of(table, Optional.empty());
    List<Column> names = table.names(label);
    // Split by person first. Otherwise one person's rows would shift the windows of all others.
    Stream.concat(table.person(names).stream(), names.reversed().stream())
        .filter(column -> column.role() == ColumnRole.TOGETHER || areLong(by(column)))
        .findFirst()
        .ifPresent(this::divideBy);
    if (table.time().isPresent()) {
      separateSimultaneous(table.time().get(), names, label);
      order(table.time().get());
    }
    notes.warnIf(
        tooShort(series) > 0,
        "short-series",
        "Skipped %,d of %,d time series, because they are shorter than a window.",
        tooShort(series),
        series.size());
    return series;
  }

  private List<List<Integer>> by(Column column) {
    return series.stream()
        .map(rows -> rows.stream().collect(groupingBy(column::word, LinkedHashMap::new, toList())))
        .flatMap(parts -> parts.values().stream())
        .toList();
  }

  private void divideBy(Column column) {
    int before = series.size();
    series = by(column);
    notes.addIf(series.size() > before, "Each window has rows of one %s.", column.name());
  }

  private long tooShort(List<List<Integer>> parts) {
    return parts.stream().filter(rows -> rows.size() < window).count();
  }

  /**
   * Whether at least half of the groups fill a window. Otherwise they are events, not time series.
   */
  private boolean areLong(List<List<Integer>> parts) {
    return 2 * tooShort(parts) <= parts.size();
  }

  private static boolean repeatTimes(TimeColumn time, List<List<Integer>> parts) {
    return parts.stream().mapToLong(time::repeats).sum()
        > FEW_REPEATS * parts.stream().mapToInt(List::size).sum();
  }

  /**
   * If many rows share a timestamp, splits the series by a column that separates them. That column
   * must identify machines, whatever its title.
   */
  private void separateSimultaneous(TimeColumn time, List<Column> names, LabelColumn label) {
    // Count series instead of rows, so that one person with many rows cannot change the windows of
    // others.
    if (2 * series.stream().filter(rows -> repeatTimes(time, List.of(rows))).count()
        <= series.size()) {
      return;
    }
    Stream<Column> words =
        table.columns().stream()
            .filter(Column::hasWords)
            .filter(
                column ->
                    ColumnRole.mayName(column.title())
                        || !(column.isNumber() || time.hasOnlyDays()))
            .filter(column -> column.role() == ColumnRole.VALUES)
            .filter(column -> column != label.column().orElse(null));
    Stream.concat(names.stream(), words)
        .filter(column -> areLong(by(column)) && !repeatTimes(time, by(column)))
        .findFirst()
        .ifPresent(this::divideBy);
  }

  private void order(TimeColumn time) {
    List<List<Integer>> ordered = new ArrayList<>();
    for (List<Integer> rows : series) {
      List<List<Integer>> parts = ordered(rows, time);
      ordered.addAll(parts);
      if (!parts.equals(List.of(rows))) {
        notes.add(
            parts.size() == 1
                ? "%s: The rows are sorted by %s before windows are cut."
                : "%s: %s jumps back in places, so a new time series begins at each.",
            table.file(rows.getFirst()),
            time.column().name());
      }
    }
    series = ordered;
    notes.warnIf(
        repeatTimes(time, series),
        "repeated-times",
        "Some rows have the same %s, and keep their order. If they come from different machines,"
            + " add 'together: COLUMN' to data.yaml.",
        time.column().name());
  }

  /**
   * Sorts a series by time. If the clock restarts, it splits the series instead, because sorting
   * would interleave separate recordings.
   */
  private List<List<Integer>> ordered(List<Integer> found, TimeColumn time) {
    List<Integer> rows =
        2 * (rising(found, time).size() - 1) >= found.size() ? found.reversed() : found;
    List<List<Integer>> parts = rising(rows, time);
    if (!time.isAbsolute() || (repeatTimes(time, List.of(rows)) && areLong(parts))) {
      return parts;
    }
    return List.of(rows.stream().sorted(Comparator.comparing(row -> time.times()[row])).toList());
  }

  /** Cuts rows wherever the time goes back. */
  private static List<List<Integer>> rising(List<Integer> rows, TimeColumn time) {
    List<List<Integer>> parts = new ArrayList<>();
    int start = 0;
    for (int i = 1; i < rows.size(); i++) {
      if (time.times()[rows.get(i)] < time.times()[rows.get(i - 1)]) {
        parts.add(rows.subList(start, i));
        start = i;
      }
    }
    parts.add(rows.subList(start, rows.size()));
    return parts;
  }
}
