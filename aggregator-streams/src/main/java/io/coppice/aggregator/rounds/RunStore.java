package io.coppice.aggregator.rounds;

import io.coppice.aggregator.records.StateCodec;
import io.coppice.run.ledger.RunProgress;
import io.coppice.schemas.TrainingRun;
import io.coppice.schemas.TrustedRecords;
import java.util.Arrays;
import java.util.Optional;
import java.util.TreeMap;
import org.apache.avro.message.BinaryMessageDecoder;
import org.apache.avro.message.BinaryMessageEncoder;
import org.apache.avro.specific.SpecificData;
import org.apache.avro.specific.SpecificRecord;
import org.apache.kafka.common.serialization.StringSerializer;
import org.apache.kafka.streams.state.KeyValueStore;

/**
 * The state of the round coordinator. It has many small entries, so that no record rewrites
 * something that grows with the number of agents. Keys are text, such as {@code progress/RUN} and
 * {@code agent/RUN/AGENT}.
 */
final class RunStore {

  static final String NAME = "coordinator";

  static {
    TrustedRecords.register();
  }

  /**
   * All entries with a key prefix, by the rest of the key. Kept in memory; changes are also written
   * to the store.
   */
  final class Table<V extends SpecificRecord> extends TreeMap<String, V> {

    private final String prefix;
    private final transient BinaryMessageEncoder<V> encoder;

    private Table(String prefix, Class<V> type) {
      this.prefix = prefix;
      this.encoder = encoder(type);
      BinaryMessageDecoder<V> decoder = StateCodec.decoder(type);
      try (var entries = store.prefixScan(prefix, new StringSerializer())) {
        entries.forEachRemaining(
            entry ->
                super.put(
                    entry.key.substring(prefix.length()), StateCodec.decode(decoder, entry.value)));
      }
    }

    @Override
    public V put(String key, V value) {
      store.put(prefix + key, StateCodec.encode(encoder, value));
      return super.put(key, value);
    }

    @Override
    public V remove(Object key) {
      if (containsKey(key)) {
        delete(key);
      }
      return super.remove(key);
    }

    @Override
    public void clear() {
      keySet().forEach(this::delete);
      super.clear();
    }

    /** The store's own method would first read the old value. */
    private void delete(Object key) {
      store.put(prefix + key, null);
    }
  }

  private final KeyValueStore<String, byte[]> store;

  /** By run id. */
  private final Table<RunProgress> progress;

  RunStore(KeyValueStore<String, byte[]> store) {
    this.store = store;
    this.progress = table("progress/", RunProgress.class);
  }

  private static <V> BinaryMessageEncoder<V> encoder(Class<V> type) {
    SpecificData model = SpecificData.getForClass(type);
    return new BinaryMessageEncoder<>(model, model.getSchema(type));
  }

  /** A single value; empty if there is none under this key. */
  <V extends SpecificRecord> Optional<V> get(String key, Class<V> type) {
    return Optional.ofNullable(StateCodec.decode(StateCodec.decoder(type), store.get(key)));
  }

  <V extends SpecificRecord> void put(String key, Class<V> type, V value) {
    store.put(key, StateCodec.encode(encoder(type), value));
  }

  <V extends SpecificRecord> Table<V> table(String prefix, Class<V> type) {
    return new Table<>(prefix, type);
  }

  Table<RunProgress> progress() {
    return progress;
  }

  /**
   * Stores a run's progress, and returns whether it has changed. Most records leave it as it is.
   */
  boolean save(String runId, RunProgress now) {
    boolean isNew =
        !Arrays.equals(
            StateCodec.encode(progress.encoder, now), store.get(progress.prefix + runId));
    if (isNew) {
      progress.put(runId, now);
    }
    return isNew;
  }

  Optional<TrainingRun> definition(String runId) {
    return get("definition/" + runId, TrainingRun.class);
  }

  void putDefinition(TrainingRun run) {
    put("definition/" + run.getRunId(), TrainingRun.class, run);
  }
}
