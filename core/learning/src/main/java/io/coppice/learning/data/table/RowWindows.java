package io.coppice.learning.data.table;

import io.coppice.learning.data.Notation;
import java.util.ArrayDeque;
import java.util.Deque;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.OptionalLong;

/**
 * The latest rows of each time series in a stream. A series is one person or machine: the value of
 * the column {@code together} of data.yaml, or of a column with such a title, or the record's key.
 */
public final class RowWindows {

  /** Beyond this, the series that has been silent longest starts again. */
  private static final int MOST_SERIES = 10_000;

  private record Entry(Row row, long position, double time) {}

  private final int length;
  private final Optional<String> together;
  private final Map<String, Deque<Entry>> series = new LinkedHashMap<>(16, 0.75f, true);

  /** Titles of the fields with a row's series and time, from the first record. */
  private List<String> names;

  private Optional<String> clock = Optional.empty();

  public RowWindows(RowReader reader, int length) {
    this.length = length;
    this.together = reader.options().together();
  }

  /**
   * Adds a row. If its time is before that of the row before, its series starts again.
   *
   * @param fields of the record that the row was read from
   * @param key tells the series if no field does
   * @param position in the stream
   * @return the latest rows of its series, oldest first; fewer than a window at its start
   */
  public List<Row> add(Row row, Map<String, ?> fields, String key, long position) {
    if (length == 1) {
      return List.of(row);
    }
    if (names == null) {
      findTitles(fields);
    }
    String name = names.isEmpty() ? key : names.stream().map(fields::get).toList().toString();
    Deque<Entry> rows = series.computeIfAbsent(name, _ -> new ArrayDeque<>());
    double time = clock.map(fields::get).map(RowWindows::time).orElse(Double.NaN);
    if (!rows.isEmpty() && time < rows.getLast().time) {
      rows.clear();
    } else if (!rows.isEmpty() && time == rows.getLast().time && names.isEmpty()) {
      row.doubts().add(clock.orElseThrow() + " repeats, so the window may mix several series");
    }
    rows.add(new Entry(row, position, time));
    if (rows.size() > length) {
      rows.remove();
    }
    if (series.size() > MOST_SERIES) {
      series.remove(series.keySet().iterator().next());
    }
    return rows.stream().map(Entry::row).toList();
  }

  /** The fields of such a record that would tell its series. */
  public List<String> namesIn(Map<String, ?> fields) {
    return length == 1
        ? List.of()
        : together
            .map(List::of)
            .orElseGet(() -> fields.keySet().stream().filter(Role::namesSeries).toList());
  }

  private void findTitles(Map<String, ?> fields) {
    names = namesIn(fields);
    clock =
        fields.keySet().stream()
            .filter(title -> Role.isClock(title, String.valueOf(fields.get(title))))
            .findFirst();
  }

  private static double time(Object cell) {
    String text = cell.toString();
    double number = Notation.POINT.exact(text);
    return Double.isNaN(number) ? Dates.seconds(text, true) : number;
  }

  /** The fields that tell the series; empty if the key does, or before the first row. */
  public List<String> names() {
    return names == null ? List.of() : names;
  }

  /** The position from which a new reader must read to get the same windows. */
  public OptionalLong oldest() {
    return series.values().stream().mapToLong(rows -> rows.getFirst().position).min();
  }
}
