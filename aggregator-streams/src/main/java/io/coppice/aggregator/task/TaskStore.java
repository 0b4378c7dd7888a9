package io.coppice.aggregator.task;

import java.util.ArrayList;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.SortedMap;
import java.util.TreeMap;
import org.apache.kafka.common.serialization.StringSerializer;
import org.apache.kafka.streams.state.KeyValueIterator;
import org.apache.kafka.streams.state.KeyValueStore;

/**
 * The state store of a task. The changes that one record causes are kept or discarded together.
 * During a rebuild, an empty draft in memory takes the place of the store.
 */
public final class TaskStore {

  private final KeyValueStore<String, byte[]> store;

  /** The changes of the current record. Null stands for a deletion. */
  private final Map<String, byte[]> changes = new HashMap<>();

  /** Null unless the store is being rebuilt. */
  private SortedMap<String, byte[]> draft;

  /** Wraps the store of Kafka Streams. Nothing else may write to it. Not thread-safe. */
  public TaskStore(KeyValueStore<String, byte[]> store) {
    this.store = store;
  }

  /**
   * Returns an entry's value, including the changes of the current record; null if there is none.
   */
  public byte[] get(String key) {
    return changes.containsKey(key)
        ? changes.get(key)
        : isDraft() ? draft.get(key) : store.get(key);
  }

  /**
   * Sets an entry, or deletes it if the value is null. The change is undone if the handling of the
   * current record fails unexpectedly.
   */
  public void put(String key, byte[] value) {
    changes.put(key, value);
  }

  /**
   * Returns a copy of all entries whose keys start with a prefix, including the changes of the
   * current record.
   */
  public SortedMap<String, byte[]> scan(String prefix) {
    SortedMap<String, byte[]> found = new TreeMap<>();
    if (isDraft()) {
      found.putAll(draft.subMap(prefix, prefix + Character.MAX_VALUE));
    } else {
      try (var entries = store.prefixScan(prefix, new StringSerializer())) {
        entries.forEachRemaining(entry -> found.put(entry.key, entry.value));
      }
    }
    changes.keySet().stream().filter(key -> key.startsWith(prefix)).forEach(k -> apply(k, found));
    return found;
  }

  private void apply(String key, Map<String, byte[]> entries) {
    entries.compute(key, (_, _) -> changes.get(key));
  }

  void keepChanges() {
    if (isDraft()) {
      changes.keySet().forEach(key -> apply(key, draft));
    } else {
      changes.forEach(store::put);
    }
    changes.clear();
  }

  void discardChanges() {
    changes.clear();
  }

  void beginDraft() {
    changes.clear();
    draft = new TreeMap<>();
  }

  boolean isDraft() {
    return draft != null;
  }

  /** Replaces the store's content by the draft, in the order of its keys. */
  void publishDraft() {
    List<String> old = new ArrayList<>();
    try (KeyValueIterator<String, byte[]> entries = store.all()) {
      entries.forEachRemaining(entry -> old.add(entry.key));
    }
    old.forEach(key -> store.put(key, null)); // delete() would first read the old value
    draft.forEach(store::put);
    draft = null;
  }
}
