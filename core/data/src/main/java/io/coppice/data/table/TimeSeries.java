package io.coppice.data.table;

import static java.util.stream.Collectors.groupingBy;
import static java.util.stream.Collectors.toList;

import io.coppice.common.Diagnostic;
import io.coppice.data.Notes;
import io.coppice.data.RareValueSuppression;
import java.util.ArrayList;
import java.util.Comparator;
import java.util.HashMap;
import java.util.HashSet;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.Set;
import java.util.stream.IntStream;
import java.util.stream.Stream;

/**
 * Splits a table into time series, from which sliding windows are cut. A series is the rows of one
 * person or machine in one file, in chronological order.
 */
public final class TimeSeries {

  public static final String SKIPPED_EVENTS = "skipped-events";

  /** This share of duplicate timestamps is tolerated within one series. */
  private static final double FEW_REPEATS = 0.1;

  /** A series is irregular if more of its steps are far from the usual one. Fewer are pauses. */
  static final double MAX_UNEVEN = 1 / 3.0;

  /** With a larger share of duplicate rows, a window's timing is noticeably wrong. */
  private static final double FEW_DUPLICATES = 0.01;

  /** A class marks events if it has less than this share of the rows. */
  private static final double RARE = 0.1;

  private static final String PIVOT =
      "pivot the table, so that each sensor has a column and each time has one row";

  private final Table table;
  private final Notes notes;
  private final int window;
  private List<List<Integer>> series;
  private boolean hasRestarts;
  private boolean isShuffled;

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
    if (table.time().isEmpty()) {
      table.unorderedTimes().forEach(time -> findShuffled(time, names, label));
    }
    if (table.time().isPresent()) {
      separateSimultaneous(table.time().get(), names, label);
      order(table.time().get(), label);
      table.unorderedTimes().stream()
          .filter(other -> series.stream().allMatch(rows -> rising(rows, other).size() == 1))
          .filter(other -> !repeatTimes(other, series) && mayBeClock(other))
          .forEach(table::addClock);
    }
    notes.warnIf(
        tooShort(series) > 0,
        "short-series",
        "Skipped %,d of %,d time series, because they are shorter than a window.",
        tooShort(series),
        series.size());
    if (!table.mapping().isForNewRows()) {
      features(label)
          .map(Column::original)
          .filter(column -> column.missing() > 0)
          .forEach(this::noteUnchanged);
      label.column().ifPresent(this::noteSkippedEvents);
    }
    return series;
  }

  /** Takes a plain time that is out of order for the clock, unless it seems to hold durations. */
  private void findShuffled(TimeColumn time, List<Column> names, LabelColumn label) {
    if (isShuffled) {
      return;
    }
    Column column = time.column();
    List<Column> others = features(label).filter(c -> c != column && c.isNumber()).toList();
    Optional<Column> machines = separator(time, names, label);
    boolean isClock =
        (column.role() == ColumnRole.DATES && column.isNumber())
            || new ShuffledTimes(time, others).isClockOf(machines.map(this::by).orElse(series));
    if (isClock && mayBeClock(time)) {
      isShuffled = true;
      table.addClock(time);
    } else if (column.role() == ColumnRole.VALUES
        && column.declared().isEmpty()
        && !ColumnRole.isCounter(column.title())
        && !table.isHidden(column.title())
        && !table.mapping().isForNewRows()) {
      notes.warnItem(
          "clock-as-input",
          "These columns do not rise from row to row, so they are inputs, and do not order the rows: %s. If one is the clock, sort the table by it. If it holds durations, add 'keep: [COLUMN]' to data.yaml.",
          column.title());
    }
  }

  /** A column that was agreed on as durations stays so, or one new row could reorder all others. */
  private boolean mayBeClock(TimeColumn time) {
    Column column = time.column();
    return maySort(time)
        && (column.agreed().isEmpty()
            || column.role() != ColumnRole.VALUES
            || column.declared().isPresent()
            || ColumnRole.isCounter(column.title())
            || table.isHidden(column.title()));
  }

  private boolean maySort(TimeColumn time) {
    return table.corrections().allow("the order by " + time.column().title());
  }

  private Stream<Column> features(LabelColumn label) {
    return table.columns().stream()
        .filter(column -> column.role() == ColumnRole.VALUES)
        .filter(column -> column != label.column().orElse(null));
  }

  /**
   * Warns of a column that seems to be logged only when it changes. Cells before a series' first
   * value do not count, because the sensor may not have existed then.
   */
  private void noteUnchanged(Column column) {
    long fillable =
        series.stream()
            .flatMap(rows -> rows.stream().dropWhile(column::isEmpty))
            .filter(column::isEmpty)
            .count();
    if (fillable > column.filled() && column.different() > 1) {
      notes.warnItem(
          "mostly-empty",
          "Most cells of these columns are empty, and count as missing: %s. If an empty cell means 'unchanged', fill each forward from the row above, also when you predict.",
          column.title());
    }
  }

  /** Warns if most events of a rare class include no window's last row, which gives the label. */
  private void noteSkippedEvents(Column label) {
    if (!label.hasWords() || label.different() > RareValueSuppression.MIN_COUNTED) {
      return;
    }
    int[] events = new int[label.dictionary().size()];
    int[] seen = new int[events.length];
    for (List<Integer> rows : series) {
      boolean isSeen = false;
      for (int i = window - 1; i < rows.size(); i++) {
        int word = label.word(rows.get(i));
        if (i < window || word != label.word(rows.get(i - 1))) {
          events[word]++;
          isSeen = false;
        }
        if (!isSeen && (i + 1 - window) % table.options().stride() == 0) {
          seen[word]++;
          isSeen = true;
        }
      }
    }
    Map<String, Integer> counts = label.counts();
    for (int word = Column.EMPTY + 1; word < events.length; word++) {
      String name = label.dictionary().get(word);
      notes.warnIf(
          events[word] - seen[word] > Math.max(seen[word], RareValueSuppression.MIN_PEOPLE)
              && counts.get(name) < RARE * table.rows(),
          SKIPPED_EVENTS,
          "%s: Only %,d of %,d events of class %s label a window, because a window has the label of its last row. Set a smaller 'stride' in data.yaml, or also label the %d rows after each event.",
          table.file(),
          seen[word],
          events[word],
          name,
          Math.min(window, table.options().stride()) - 1);
    }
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
    table.seriesColumns().add(column);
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

  static boolean repeatTimes(TimeColumn time, List<List<Integer>> parts) {
    return parts.stream().mapToLong(time::repeats).sum()
        > FEW_REPEATS * parts.stream().mapToInt(List::size).sum();
  }

  /**
   * If many rows share a timestamp, finds a column that separates them. That column must identify
   * machines, whatever its title.
   */
  private Optional<Column> separator(TimeColumn time, List<Column> names, LabelColumn label) {
    // Count series instead of rows, so that one person with many rows cannot change the windows of
    // others.
    if (2 * series.stream().filter(rows -> repeatTimes(time, List.of(rows))).count()
        <= series.size()) {
      return Optional.empty();
    }
    Stream<Column> words =
        features(label)
            .filter(Column::hasWords)
            .filter(
                column ->
                    ColumnRole.mayName(column.title())
                        || !(column.isNumber() || time.hasOnlyDays()));
    return Stream.concat(names.stream(), words)
        .filter(column -> areLong(by(column)) && !repeatTimes(time, by(column)))
        .findFirst();
  }

  private void separateSimultaneous(TimeColumn time, List<Column> names, LabelColumn label) {
    Optional<Column> found = separator(time, names, label);
    if (found.isEmpty()) {
      return;
    }
    // Machines with a single sensor look like a table with the columns time, tag and value.
    boolean mayNameSensors =
        found.get().role() == ColumnRole.VALUES
            || (!table.seriesColumns().isEmpty()
                && features(label).filter(Column::isNumber).count() == 1);
    notes.warnIf(
        mayNameSensors && !table.mapping().isForNewRows(),
        "long-format",
        "Rows with the same %s differ in %s, so each window has only one %2$s. If that column names sensors, %s. If it names machines, give each its own value, and write 'together: %2$s' in data.yaml.",
        time.column().name(),
        found.get().title(),
        PIVOT);
    divideBy(found.get());
  }

  private void order(TimeColumn time, LabelColumn label) {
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
    long duplicates = duplicates(time, features(label).toList());
    boolean areDuplicates = 2 * duplicates > series.stream().mapToLong(time::repeats).sum();
    if (areDuplicates && duplicates > FEW_DUPLICATES * table.rows()) {
      notes.warn(
          "duplicate-rows",
          "%s: %,d of %,d rows are duplicates, with the %s and the values of another row. Remove them, because they distort the windows.",
          table.file(),
          duplicates,
          table.rows(),
          time.column().name());
    } else if (repeatTimes(time, series)) {
      notes.warn(
          "repeated-times",
          "Some rows have the same %s, and keep their order. If they come from different machines,"
              + " add 'together: COLUMN' to data.yaml. If they come from different sensors, %s.",
          time.column().name(),
          PIVOT);
    }
    if (time.unevenShare(series, TimeColumn.JITTER) > MAX_UNEVEN
        && !table.mapping().isForNewRows()) {
      notes.add(irregular(time));
    }
  }

  /** The warning for a series without a usual sampling interval. */
  public static Diagnostic irregular(TimeColumn time) {
    return Diagnostic.warning(
        "irregular-times",
        "The steps of %s are uneven, but the model sees only the order of the rows. If their timing matters, resample them to one interval.",
        time.column().name());
  }

  /** Counts the rows with the time and the values of an earlier row of their series. */
  private long duplicates(TimeColumn time, List<Column> features) {
    long count = 0;
    for (List<Integer> rows : series) {
      Set<List<Long>> seen = new HashSet<>();
      for (int i = 1; i < rows.size(); i++) {
        if (time.times()[rows.get(i)] == time.times()[rows.get(i - 1)]) {
          seen.add(cells(features, rows.get(i - 1)));
          count += seen.contains(cells(features, rows.get(i))) ? 1 : 0;
        } else {
          seen.clear();
        }
      }
    }
    return count;
  }

  private static List<Long> cells(List<Column> columns, int row) {
    return columns.stream().map(column -> column.hash(row)).toList();
  }

  /**
   * Sorts a series by time. If the clock restarts, it splits the series instead, because sorting
   * would interleave separate recordings.
   */
  private List<List<Integer>> ordered(List<Integer> found, TimeColumn time) {
    List<Integer> rows =
        2 * (rising(found, time).size() - 1) >= found.size() ? found.reversed() : found;
    List<List<Integer>> parts = rising(rows, time);
    if (parts.size() == 1 || (repeatTimes(time, List.of(rows)) && areLong(parts))) {
      return parts;
    }
    List<Integer> sorted =
        rows.stream().sorted(Comparator.comparing(row -> time.times()[row])).toList();
    // Even steps show that the parts are one recording. Otherwise a plain number has restarted.
    double uneven = time.unevenShare(List.of(sorted), TimeColumn.JITTER);
    boolean isOne = (uneven == 0 && time.repeats(rows) == 0) || (isShuffled && !areLong(parts));
    if (!time.isAbsolute() && !(isOne && maySort(time))) {
      return parts;
    }
    // A late row or block makes three jumps.
    if (!hasRestarts
        && areLong(parts)
        && jumps(rows, sorted) > 3L * parts.size() + window
        && uneven > FEW_REPEATS) {
      hasRestarts = true;
      notes.warn(
          "restarting-clock",
          "%sThe clock seems to restart here, so sorting by %s mixes separate recordings. Correct the times of all restarts, or save each recording in a file of its own.",
          table.place(parts.get(1).getFirst()),
          time.column().name());
    }
    return List.of(sorted);
  }

  /** How many sorted rows have another predecessor than before. */
  private static long jumps(List<Integer> rows, List<Integer> sorted) {
    Map<Integer, Integer> before = new HashMap<>();
    IntStream.range(1, rows.size()).forEach(i -> before.put(rows.get(i), rows.get(i - 1)));
    return IntStream.range(1, sorted.size())
        .filter(i -> !sorted.get(i - 1).equals(before.get(sorted.get(i))))
        .count();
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
