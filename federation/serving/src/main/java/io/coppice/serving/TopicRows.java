package io.coppice.serving;

import com.fasterxml.jackson.core.JsonProcessingException;
import com.fasterxml.jackson.databind.ObjectMapper;
import io.coppice.common.Diagnostic;
import io.coppice.common.user.DataFormatException;
import io.coppice.common.user.UserError;
import io.coppice.data.table.ChangeLog;
import io.coppice.data.table.ChangeLog.Change;
import io.coppice.data.table.TextRecords;
import io.coppice.serving.TopicSnapshot.Rows;
import java.io.UncheckedIOException;
import java.util.ArrayList;
import java.util.Comparator;
import java.util.HashMap;
import java.util.HashSet;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.Set;
import java.util.stream.Collectors;
import java.util.stream.Stream;
import org.apache.kafka.clients.consumer.ConsumerRecord;
import org.jspecify.annotations.Nullable;

/** Folds the records of a topic into the rows of a table, and knows which keys were erased. */
final class TopicRows {

  private static final ObjectMapper JSON = new ObjectMapper();

  /** Debezium writes this for a large value that an update has not changed. */
  private static final String UNAVAILABLE = "__debezium_unavailable_value";

  /**
   * @param json null for a deletion or a broken record
   */
  @SuppressWarnings("ArrayRecordComponent") // never compared
  private record Entry(int partition, long offset, boolean deletes, byte @Nullable [] json) {}

  private final String topic;
  private final Rows mode;
  private final RecordDecoder decoder;

  /** The last record of each key. With {@link Rows#all}, only deletions. */
  private final Map<Map<String, String>, Entry> byKey = new HashMap<>();

  private final List<Entry> events = new ArrayList<>();

  /** The titles of the keys' fields. A topic may have keys of several schemas. */
  private final Set<Set<String>> keyTitles = new HashSet<>();

  /** Reading continues after a refusal, because later records may erase rows. */
  private Optional<UserError> refusal = Optional.empty();

  private Optional<String> firstFault = Optional.empty();
  private boolean hasUpdates;
  private boolean isTruncated;

  TopicRows(OwnTopic topic, Rows mode) {
    this.topic = topic.name();
    this.mode = mode;
    decoder =
        new RecordDecoder(topic, why -> UserError.badInput("The topic %s %s.", topic.name(), why));
  }

  void add(ConsumerRecord<byte[], byte[]> record) {
    Map<String, Object> keyFields = keyOf(record);
    Map<String, String> key = texts(keyFields);
    keyTitles.add(key.keySet());
    Entry earlier = byKey.get(key);
    Change change = Change.DELETE;
    byte[] json = null;
    try {
      if (record.value() != null && record.value().length > 0) {
        Map<String, Object> fields = decoder.value(record.value());
        change = ChangeLog.change(fields);
        json = change.erases() ? null : json(ChangeLog.row(fields), keyFields, earlier);
      }
    } catch (DataFormatException e) {
      change = Change.INSERT;
      firstFault = firstFault.or(() -> Optional.of(place(record) + " " + e.getMessage()));
    }
    hasUpdates |= change == Change.UPDATE;
    isTruncated |= change == Change.TRUNCATE;
    Entry entry = new Entry(record.partition(), record.offset(), change.erases(), json);
    if (mode == Rows.all && !entry.deletes) {
      events.add(entry);
      return;
    }
    if (mode == Rows.all) {
      refuse(record, "deletes a row, so --rows all would train on it; use --rows latest");
    } else if (key.isEmpty()) {
      refuse(record, "has no key, so --rows latest cannot tell which rows it replaces");
    } else if (earlier != null && earlier.partition != entry.partition) {
      refuse(
          record,
          "has a key that is also in partition %d, so --rows latest cannot tell which is later"
              .formatted(earlier.partition));
      entry = earlier.deletes ? earlier : entry;
    }
    byKey.put(key, entry);
  }

  private Map<String, Object> keyOf(ConsumerRecord<byte[], byte[]> record) {
    try {
      return record.key() == null ? Map.of() : decoder.key(record.key());
    } catch (DataFormatException e) {
      refuse(record, "has a key that " + e.getMessage());
      return Map.of();
    }
  }

  private static Map<String, String> texts(Map<String, Object> fields) {
    return fields.entrySet().stream()
        .filter(field -> field.getValue() != null)
        .collect(Collectors.toUnmodifiableMap(Map.Entry::getKey, f -> f.getValue().toString()));
  }

  /** The key's fields become columns, because they may be all that names the person. */
  private static byte[] json(
      Map<String, Object> fields, Map<String, Object> key, @Nullable Entry earlier) {
    Map<String, Object> row = new LinkedHashMap<>(fields);
    if (row.containsValue(UNAVAILABLE)) {
      Map<String, Object> before =
          earlier == null || earlier.json == null ? Map.of() : TextRecords.json(earlier.json);
      row.replaceAll((title, value) -> UNAVAILABLE.equals(value) ? before.get(title) : value);
    }
    key.forEach(
        (title, value) -> {
          Object own = row.putIfAbsent(title, value);
          if (own != null && !own.toString().equals(String.valueOf(value))) {
            row.put(besideValue(title), value);
          }
        });
    try {
      return JSON.writeValueAsBytes(row);
    } catch (JsonProcessingException e) {
      throw new UncheckedIOException(e);
    }
  }

  private static String besideValue(String title) {
    return RecordDecoder.KEY + "." + title;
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
   * @throws UserError if the records are no table
   */
  List<byte[]> table() {
    if (refusal.isPresent()) {
      throw refusal.get();
    }
    List<byte[]> rows =
        entries()
            .filter(entry -> entry.json != null)
            .sorted(Comparator.comparingInt(Entry::partition).thenComparingLong(Entry::offset))
            .map(Entry::json)
            .toList();
    if (rows.isEmpty() && entries().findAny().isPresent()) {
      throw UserError.badInput("No record can be used. %s.", firstFault.orElseThrow());
    }
    return rows;
  }

  long deletedKeys() {
    return byKey.values().stream().filter(Entry::deletes).count();
  }

  List<Diagnostic> warnings() {
    List<Diagnostic> warnings = new ArrayList<>();
    long broken = entries().filter(entry -> entry.json == null).count();
    if (broken > 0) {
      warnings.add(
          Diagnostic.warning(
              "broken-record",
              "Rows whose record is broken are left out: %,d. %s.",
              broken,
              firstFault.orElseThrow()));
    }
    if (hasUpdates && mode == Rows.all) {
      warnings.add(
          Diagnostic.warning(
              "outdated-rows",
              "%s has updates, so --rows all also keeps outdated rows. Use --rows latest.",
              topic));
    }
    return warnings;
  }

  /**
   * Whether a row of an earlier snapshot is known to be erased.
   *
   * @param isComplete whether the whole topic was read. Its tombstone may have expired, so a
   *     missing key then counts, too, unless some record had no readable key
   */
  boolean isErased(Map<String, Object> row, boolean isComplete) {
    List<Entry> found = new ArrayList<>();
    for (Set<String> titles : keyTitles) {
      Map<String, Object> key = new HashMap<>();
      titles.forEach(title -> key.put(title, row.getOrDefault(besideValue(title), row.get(title))));
      Optional.of(texts(key)).filter(own -> !own.isEmpty()).map(byKey::get).ifPresent(found::add);
    }
    return isTruncated
        || found.stream().anyMatch(Entry::deletes)
        || (found.isEmpty() && isComplete && mode == Rows.latest && !byKey.containsKey(Map.of()));
  }
}
