package io.coppice.data.table.prediction;

import io.coppice.common.Caches;
import io.coppice.common.user.DataFormatException;
import io.coppice.data.Feature;
import io.coppice.data.Notation;
import io.coppice.data.table.ColumnRole;
import io.coppice.data.table.Dates;
import io.coppice.data.table.TableOptions;
import java.util.ArrayDeque;
import java.util.Deque;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.OptionalLong;
import java.util.Set;
import java.util.function.Predicate;
import java.util.stream.Stream;

/**
 * Keeps a sliding window for each time series in a stream. A series is the rows of one person or
 * machine. It is identified by the {@code together} column of data.yaml, by a column named like an
 * identifier, or by the record's Kafka key.
 */
public final class RowWindows {

  /** Beyond this many time series, the least recently used one is forgotten. */
  private static final int MAX_SERIES = 10_000;

  private record Entry(Row row, long position, double time) {}

  private final int length;
  private final RowReader reader;
  private final TableOptions options;
  private final Map<String, Deque<Entry>> series = Caches.lru(MAX_SERIES);

  /** The field names of the last record, from which the identifier and time fields were chosen. */
  private Set<String> titles = Set.of();

  private List<String> names = List.of();
  private List<String> ids = List.of();
  private Optional<String> clock = Optional.empty();
  private boolean hasHadNames;

  public RowWindows(RowReader reader, int length) {
    this.length = length;
    this.reader = reader;
    this.options = reader.options();
  }

  /**
   * Adds a row to its series. If the time goes backwards, the window is cleared first.
   *
   * @param fields the fields of the record that the row was read from
   * @param key the record's key, which identifies the series if no field does. It is "" for a
   *     stream with one series, and absent if other Kafka partitions may hold rows of the same
   *     series
   * @param position the record's offset in the stream
   * @return the latest rows of its series, oldest first; fewer than a window at its start
   * @throws DataFormatException if the record lacks the expected identifier field
   */
  public List<Row> add(Row row, Map<String, ?> fields, Optional<String> key, long position) {
    if (length == 1) {
      return List.of(row);
    }
    List<String> own = namesIn(fields, key);
    if (own.isEmpty() && (hasHadNames || options.together().isPresent())) {
      throw new DataFormatException(
          "has no field %s", options.together().orElse("that names its person or machine"));
    }
    hasHadNames |= !names.isEmpty();
    if (key.isEmpty()) {
      row.warn("no-record-key", "has no key, so other partitions may have rows of its window");
    }
    String name =
        own.isEmpty() ? key.orElse("") : own.stream().sorted().map(fields::get).toList().toString();
    Deque<Entry> rows = series.computeIfAbsent(name, _ -> new ArrayDeque<>());
    double time = clock.map(fields::get).map(RowWindows::time).orElse(Double.NaN);
    if (!rows.isEmpty() && time < rows.getLast().time) {
      rows.clear();
    } else if (!rows.isEmpty() && time == rows.getLast().time && own.isEmpty()) {
      row.warn(
          "repeated-times", clock.orElseThrow() + " repeats, so the window may mix several series");
    }
    rows.add(new Entry(row, position, time));
    if (rows.size() > length) {
      rows.remove();
    }
    return rows.stream().map(Entry::row).toList();
  }

  /** The fields of a record that identify its series; none if its key does. */
  public List<String> namesIn(Map<String, ?> fields, Optional<String> key) {
    if (length > 1 && !fields.keySet().equals(titles)) {
      titles = Set.copyOf(fields.keySet());
      names = likeliest(matching(fields, this::namesSeries), fields);
      ids = options.together().isPresent() ? List.of() : matching(fields, ColumnRole::isId);
      clock =
          matching(fields, title -> ColumnRole.isClock(title, String.valueOf(fields.get(title))))
              .stream()
              // Any other input, such as a duration, may fall without starting a new series.
              .filter(
                  title ->
                      ColumnRole.isCounter(title)
                          || !(reader.column(title, fields).orElse(null) instanceof Feature.Number))
              .findFirst();
    }
    return names.isEmpty() && !hasHadNames && key.orElse("").isEmpty() ? ids : names;
  }

  /**
   * Narrows down the fields that identify a series. It prefers a person, such as the patient over
   * the doctor, and avoids numeric features.
   */
  private List<String> likeliest(List<String> found, Map<String, ?> fields) {
    Predicate<String> isName =
        title -> !(reader.column(title, fields).orElse(null) instanceof Feature.Number);
    return Stream.of(isName.and(ColumnRole::isPerson), isName)
        .map(kind -> found.stream().filter(kind).toList())
        .filter(some -> !some.isEmpty())
        .findFirst()
        .orElse(found);
  }

  private List<String> matching(Map<String, ?> fields, Predicate<String> kind) {
    return fields.keySet().stream()
        .filter(title -> kind.test(title) && !options.keep().contains(title))
        .toList();
  }

  private boolean namesSeries(String title) {
    String inner = options.mapping().name(title).replaceFirst("^.*\\.", "");
    return options
        .together()
        .map(name -> name.equalsIgnoreCase(title) || name.equalsIgnoreCase(inner))
        .orElseGet(() -> ColumnRole.namesSeries(inner));
  }

  private static double time(Object cell) {
    String text = cell.toString();
    double number = Notation.POINT.exact(text);
    return Double.isNaN(number) ? Dates.seconds(text, true) : number;
  }

  /** The position from which a new reader must read to get the same windows. */
  public OptionalLong oldest() {
    return series.values().stream().mapToLong(rows -> rows.getFirst().position).min();
  }
}
