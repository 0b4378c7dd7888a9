package io.coppice.serving;

import com.fasterxml.jackson.core.JsonProcessingException;
import com.fasterxml.jackson.databind.ObjectMapper;
import io.coppice.common.Diagnostic;
import io.coppice.common.Failures;
import io.coppice.common.Figures;
import io.coppice.common.user.DataFormatException;
import io.coppice.common.user.UserError;
import io.coppice.data.Notes;
import io.coppice.data.table.ChangeLog;
import io.coppice.data.table.ChangeLog.Change;
import io.coppice.data.table.prediction.TextRecords;
import io.coppice.serving.TopicSnapshot.Rows;
import java.io.UncheckedIOException;
import java.time.Instant;
import java.util.ArrayList;
import java.util.Comparator;
import java.util.HashMap;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.Set;
import java.util.TreeSet;
import java.util.regex.Pattern;
import java.util.stream.Collectors;
import java.util.stream.Stream;
import org.apache.kafka.clients.consumer.ConsumerRecord;
import org.jspecify.annotations.Nullable;

/**
 * Rebuilds a table from the records of a topic, such as a database's change log, and tracks which
 * keys were deleted.
 */
final class TopicRows {

  private static final ObjectMapper JSON = new ObjectMapper();

  private static final Pattern STRUCT_FIELD = Pattern.compile("[{,](\\w+)=");
  private static final String NEW_TOPIC = "write a fresh snapshot of the table into a new topic";
  private static final String WITH_KEYS =
      "give the records keys, as with Debezium's message.key.columns, and " + NEW_TOPIC;

  /** Debezium's placeholder for a large value that an update has not changed. */
  private static final String UNAVAILABLE = "__debezium_unavailable_value";

  /**
   * @param json the row; null for a deletion or a broken record
   */
  @SuppressWarnings("ArrayRecordComponent") // never compared
  private record Entry(int partition, long offset, boolean deletes, byte @Nullable [] json) {
    boolean isBroken() {
      return !deletes && json == null;
    }
  }

  /**
   * The table's columns as a record listed them, with that record's timestamp in epoch
   * milliseconds.
   */
  private record Header(long millis, Set<String> columns) {}

  /** Statistics on all keys that have the same field names. */
  private static final class KeyKind {
    /** The position of the first record with such a key, for messages. */
    final String place;

    int rows;

    /**
     * Whether such a key has updated or deleted a row that may be stored under a key with other
     * fields.
     */
    boolean mayChangeOtherRows;

    KeyKind(String place) {
      this.place = place;
    }
  }

  private final String topic;
  private final Rows mode;
  private final int partitions;
  private final RecordDecoder decoder;

  /** The last record of each key. With {@link Rows#all}, only deletions. */
  private final Map<Map<String, String>, Entry> byKey = new HashMap<>();

  private final List<Entry> events = new ArrayList<>();

  /**
   * The kinds of keys by their field names, oldest first. A new kind appears when the table's
   * primary key changes.
   */
  private final Map<Set<String>, KeyKind> keyKinds = new LinkedHashMap<>();

  /** By partition, the columns of the last record that listed all of them. */
  private final Map<Integer, Header> headers = new HashMap<>();

  /** Every column that any record with a full list of columns has had. */
  private final Set<String> listedColumns = new TreeSet<>();

  /**
   * The table's own columns whose values have marked a row as deleted. The user is warned, because
   * they could be ordinary data.
   */
  private final Set<String> markers = new TreeSet<>();

  /**
   * The first reason to refuse the topic. Reading continues, because a later truncation of the
   * table may remove its cause.
   */
  private Optional<UserError> refusal = Optional.empty();

  private Optional<String> firstFault = Optional.empty();
  private boolean hasUpdates;
  private boolean isTruncated;
  private boolean hasKeylessTombstone;
  private long withoutKey;
  private long newestMillis;

  TopicRows(OwnTopic topic, Rows mode, int partitions) {
    this.topic = topic.name();
    this.mode = mode;
    this.partitions = partitions;
    decoder =
        new RecordDecoder(topic, why -> UserError.badInput("The topic %s %s.", topic.name(), why));
  }

  void add(ConsumerRecord<byte[], byte[]> record) {
    Map<String, Object> key = keyOf(record);
    Change change = Change.DELETE;
    byte[] json = null;
    try {
      if (record.value() != null && record.value().length > 0) {
        Map<String, Object> fields = decoder.value(record.value());
        change = ChangeLog.change(fields);
        if (change.erases()) {
          markers.addAll(ChangeLog.ownMarkers(fields));
        }
        json = change.erases() ? null : json(row(record, fields, key));
      } else if (record.key() == null) {
        hasKeylessTombstone |= record.value() == null;
        throw new DataFormatException("is empty");
      }
    } catch (DataFormatException e) {
      change = Change.INSERT;
      noteFault(record, e.getMessage());
    }
    hasUpdates |= change == Change.UPDATE;
    Entry entry = new Entry(record.partition(), record.offset(), change.erases(), json);
    if (change == Change.TRUNCATE) {
      truncate(record);
    } else if (mode == Rows.all && !entry.deletes) {
      events.add(entry);
    } else if (!key.isEmpty()) {
      put(record, key, entry, change);
    } else if (change == Change.INSERT) {
      withoutKey++;
      noteFault(record, "has no key");
      return;
    } else {
      refuse(record, "changes a row, but has no readable key; " + WITH_KEYS);
    }
    if (!entry.isBroken()) {
      newestMillis = Math.max(newestMillis, record.timestamp());
    }
  }

  private void put(
      ConsumerRecord<?, ?> record, Map<String, Object> key, Entry entry, Change change) {
    Entry earlier = byKey.put(texts(key), entry);
    KeyKind kind = keyKinds.computeIfAbsent(titles(key), _ -> new KeyKind(place(record)));
    kind.rows += rowsIn(entry) - rowsIn(earlier);
    kind.mayChangeOtherRows |=
        (earlier == null && change != Change.INSERT) || (entry.deletes && containsKeyOfRow(key));
    if (mode == Rows.all) {
      refuse(record, "deletes a row, so --rows all would train on it; use --rows latest");
    } else if (earlier != null && earlier.partition != entry.partition) {
      refuse(
          record,
          "has a key that is also in partition %d, so --rows latest cannot tell which is later; %s"
              .formatted(earlier.partition, NEW_TOPIC));
    }
  }

  private static int rowsIn(@Nullable Entry entry) {
    return entry == null || entry.json == null ? 0 : 1;
  }

  /**
   * Whether a key contains the values of an existing row's key, as after the primary key has got a
   * further column, or was renamed.
   */
  private boolean containsKeyOfRow(Map<String, Object> key) {
    Map<String, String> cells = texts(key);
    for (Set<String> titles : keyKinds.keySet()) {
      Map<String, String> part = new HashMap<>(cells);
      part.keySet().retainAll(titles);
      if (titles.size() == 1 && cells.size() == 1) {
        part.put(titles.iterator().next(), cells.values().iterator().next());
      }
      if (rowsIn(byKey.get(part)) > 0) {
        return true;
      }
    }
    return false;
  }

  /**
   * Refuses a topic with several kinds of keys, because a deletion could then miss its row. A key
   * that was written and deleted again does not count.
   */
  private Optional<UserError> mixedKeys() {
    List<Set<String>> inUse =
        keyKinds.entrySet().stream()
            .filter(kind -> kind.getValue().rows > 0 || kind.getValue().mayChangeOtherRows)
            .sorted(Comparator.comparingInt(kind -> -kind.getValue().rows))
            .map(Map.Entry::getKey)
            .toList();
    if (inUse.size() < 2) {
      return Optional.empty();
    }
    KeyKind rarer = keyKinds.get(inUse.get(1));
    return Optional.of(
        UserError.badInput(
            "%s has the key %s, but others have %s, so erased rows would stay; %s%s.",
            rarer.place,
            inUse.get(1),
            inUse.getFirst(),
            rarer.mayChangeOtherRows ? "" : "send a tombstone for each stray key, or ",
            NEW_TOPIC));
  }

  /**
   * The names of a key's fields. Kafka Connect's StringConverter hides them in a text such as
   * {@code Struct{id=7}}.
   */
  private static Set<String> titles(Map<String, Object> key) {
    if (key.get(ChangeLog.KEY) instanceof String text && text.startsWith("Struct{")) {
      return STRUCT_FIELD
          .matcher(text)
          .results()
          .map(field -> field.group(1))
          .collect(Collectors.toCollection(TreeSet::new));
    }
    return new TreeSet<>(key.keySet());
  }

  private void truncate(ConsumerRecord<?, ?> record) {
    isTruncated = true;
    if (partitions > 1) {
      refuse(record, "truncates the table, but several partitions have no order; " + NEW_TOPIC);
      return;
    }
    byKey.clear();
    events.clear();
    keyKinds.clear();
    listedColumns.clear();
    refusal = Optional.empty();
    firstFault = Optional.empty();
    hasKeylessTombstone = false;
    withoutKey = 0;
  }

  /**
   * Decodes a record's key. An unreadable one refuses the topic, because its record may correct or
   * delete a row.
   */
  private Map<String, Object> keyOf(ConsumerRecord<byte[], byte[]> record) {
    try {
      return record.key() == null || record.key().length == 0
          ? Map.of()
          : decoder.key(record.key());
    } catch (DataFormatException e) {
      refuse(
          record,
          "has a key that %s; check the registry, or %s".formatted(e.getMessage(), NEW_TOPIC));
      return Map.of();
    }
  }

  private void noteFault(ConsumerRecord<?, ?> record, String what) {
    firstFault = firstFault.or(() -> Optional.of(place(record) + " " + what));
  }

  private static Map<String, String> texts(Map<String, Object> fields) {
    return fields.entrySet().stream()
        .filter(field -> field.getValue() != null)
        .collect(Collectors.toUnmodifiableMap(Map.Entry::getKey, f -> f.getValue().toString()));
  }

  private Map<String, Object> row(
      ConsumerRecord<byte[], byte[]> record, Map<String, Object> fields, Map<String, Object> key) {
    Map<String, Object> row = ChangeLog.row(fields, key, _ -> false);
    row.keySet().removeIf(title -> ChangeLog.isMetadata(title) && !key.containsKey(title));
    // Only change events and records with a schema list all columns. Other producers omit empty
    // fields, so a missing field does not mean a dropped column.
    boolean listsColumns = ChangeLog.isEvent(fields) || RecordDecoder.hasSchema(record.value());
    if (listsColumns && (mode == Rows.all || !key.isEmpty())) {
      Set<String> columns =
          row.keySet().stream()
              .map(TopicRows::column)
              .filter(column -> !column.equals(ChangeLog.KEY))
              .collect(Collectors.toSet());
      headers.put(record.partition(), new Header(record.timestamp(), columns));
      listedColumns.addAll(columns);
    }
    if (row.containsValue(UNAVAILABLE)) {
      Entry earlier = byKey.get(texts(key));
      Map<String, Object> before =
          earlier == null || earlier.json == null ? Map.of() : TextRecords.json(earlier.json);
      row.replaceAll((title, value) -> UNAVAILABLE.equals(value) ? before.get(title) : value);
    }
    return row;
  }

  /**
   * The top-level column of a title such as {@code user.age}. Nested fields come and go with the
   * column's value, so they cannot show that it was dropped.
   */
  private static String column(String title) {
    int dot = title.indexOf('.');
    return dot < 0 ? title : title.substring(0, dot);
  }

  /** The columns that the newest record no longer has. */
  private List<String> droppedColumns() {
    Set<String> newest =
        headers.values().stream()
            .max(
                Comparator.comparingLong(Header::millis)
                    .thenComparing(header -> -header.columns.size()))
            .map(Header::columns)
            .orElse(Set.of());
    return listedColumns.stream().filter(column -> !newest.contains(column)).toList();
  }

  /** Names a dropped column with the number of its values, such as {@code age (120 values)}. */
  private String withLostValues(String dropped) {
    long values =
        entries()
            .filter(entry -> entry.json != null)
            .flatMap(entry -> TextRecords.json(entry.json).entrySet().stream())
            .filter(cell -> cell.getValue() != null && column(cell.getKey()).equals(dropped))
            .count();
    return "%s (%s)".formatted(dropped, Figures.count(values, "value"));
  }

  private static byte[] without(List<String> columns, byte[] json) {
    Map<String, Object> row = TextRecords.json(json);
    row.keySet().removeIf(title -> columns.contains(column(title)));
    return json(row);
  }

  private static byte[] json(Map<String, Object> row) {
    try {
      return JSON.writeValueAsBytes(row);
    } catch (JsonProcessingException e) {
      throw new UncheckedIOException(e);
    }
  }

  private static String besideValue(String title) {
    return ChangeLog.KEY + "." + title;
  }

  private void refuse(ConsumerRecord<?, ?> record, String why) {
    refusal = refusal.or(() -> Optional.of(UserError.badInput("%s %s.", place(record), why)));
  }

  private String place(ConsumerRecord<?, ?> record) {
    return "The record at offset %d of %s-%d".formatted(record.offset(), topic, record.partition());
  }

  private Stream<Entry> entries() {
    return (mode == Rows.all ? events : byKey.values()).stream().filter(entry -> !entry.deletes);
  }

  /**
   * The rows as JSON, in the order of their partitions and offsets.
   *
   * @throws UserError if the records do not form a table
   */
  List<byte[]> table() {
    Failures.throwIf(refusal.or(this::mixedKeys), error -> error);
    if (hasKeylessTombstone && byKey.isEmpty()) {
      throw UserError.badInput("%s deletes rows, but has no keys; %s.", topic, WITH_KEYS);
    }
    if (withoutKey > 0 && byKey.isEmpty()) {
      throw UserError.badInput("%s has no keys; if each record is a row, use --rows all.", topic);
    }
    List<String> dropped = droppedColumns();
    List<byte[]> rows =
        entries()
            .filter(entry -> entry.json != null)
            .sorted(Comparator.comparingInt(Entry::partition).thenComparingLong(Entry::offset))
            .map(entry -> dropped.isEmpty() ? entry.json : without(dropped, entry.json))
            .toList();
    if (rows.isEmpty() && entries().findAny().isPresent()) {
      throw UserError.badInput("No record can be used. %s.", firstFault.orElseThrow());
    }
    return rows;
  }

  /** When the newest usable record was written; the current time if no record has a timestamp. */
  Instant newest() {
    long now = System.currentTimeMillis();
    return Instant.ofEpochMilli(newestMillis > 0 ? Math.min(newestMillis, now) : now);
  }

  long deletedKeys() {
    return byKey.values().stream().filter(Entry::deletes).count();
  }

  List<Diagnostic> warnings() {
    Notes warnings = new Notes();
    long broken = withoutKey + entries().filter(Entry::isBroken).count();
    warnings.warnIf(
        broken > 0,
        "broken-record",
        "Rows whose record is broken are left out: %,d. %s.",
        broken,
        firstFault.orElse(""));
    warnings.warnIf(
        !droppedColumns().isEmpty(),
        "dropped-columns",
        "The newest record of %s lacks these columns, so they are left out: %s. If one was renamed, %s to keep its values.",
        topic,
        droppedColumns().stream().map(this::withLostValues).collect(Collectors.joining(", ")),
        NEW_TOPIC);
    warnings.warnIf(
        !markers.isEmpty(),
        "deleted-rows",
        "Rows that %s marks as deleted are left out. If they are not erased, rename that field.",
        String.join(" or ", markers));
    warnings.warnIf(
        hasUpdates && mode == Rows.all,
        "outdated-rows",
        "%s has updates, so --rows all also keeps outdated rows. Use --rows latest.",
        topic);
    return warnings.list();
  }

  /** Whether the records read so far may have deleted this row of an earlier snapshot. */
  boolean mayHaveErased(Map<String, Object> row) {
    boolean isDeleted = false;
    for (Set<String> titles :
        row.containsKey(ChangeLog.KEY) ? Set.of(Set.of(ChangeLog.KEY)) : keyKinds.keySet()) {
      Map<String, Object> key = new HashMap<>();
      titles.forEach(title -> key.put(title, row.getOrDefault(besideValue(title), row.get(title))));
      Map<String, String> cells = texts(key);
      isDeleted |= !cells.isEmpty() && byKey.containsKey(cells) && byKey.get(cells).deletes;
    }
    return isTruncated || refusal.or(this::mixedKeys).isPresent() || isDeleted;
  }
}
