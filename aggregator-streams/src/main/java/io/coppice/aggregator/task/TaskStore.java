package io.coppice.aggregator.task;

import java.util.HashMap;
import java.util.Map;
import java.util.Set;
import java.util.SortedMap;
import java.util.SortedSet;
import java.util.TreeMap;
import java.util.TreeSet;
import java.util.function.LongPredicate;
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

  /** The keys that the store still lacks, or must lose; null until publishing a draft begins. */
  private SortedSet<String> unpublished;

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
    }
    if (!isDraft() || unpublished != null) {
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
    unpublished = null;
  }

  boolean isDraft() {
    return draft != null;
  }

  /**
   * Copies a further piece of the draft to the store. With the last one, the draft ends. Until
   * then, the store is useless after a restart, which its reader must notice by these two keys.
   *
   * @param first the key that is written before all others
   * @param last the key that is deleted, and that the caller writes once the draft has ended
   * @param hasRoom reserves so many bytes in the open transaction
   */
  void publishDraft(String first, String last, LongPredicate hasRoom) {
    if (unpublished == null) {
      unpublished = new TreeSet<>(draft.keySet());
      try (KeyValueIterator<String, byte[]> entries = store.all()) {
        entries.forEachRemaining(entry -> unpublished.add(entry.key));
      }
      unpublished.removeAll(Set.of(first, last));
      store.put(first, draft.get(first));
      store.put(last, null); // delete() would first read the old value
    }
    while (!unpublished.isEmpty() && hasRoom.test(bytes(unpublished.first()))) {
      String key = unpublished.removeFirst();
      store.put(key, draft.get(key));
    }
    if (unpublished.isEmpty()) {
      draft = null;
      unpublished = null;
    }
  }

  private long bytes(String key) {
    return key.length() + (draft.containsKey(key) ? draft.get(key).length : 0);
  }
}
