package io.coppice.aggregator.rounds;

import io.coppice.aggregator.records.StateCodec;
import io.coppice.aggregator.task.TaskStore;
import io.coppice.protocol.ledger.Agent;
import io.coppice.protocol.ledger.Participant;
import io.coppice.protocol.ledger.RunProgress;
import io.coppice.protocol.ledger.RunState;
import io.coppice.protocol.ledger.Status;
import io.coppice.schemas.ContributorsNamed;
import io.coppice.schemas.TrainingRun;
import java.nio.ByteBuffer;
import java.util.Arrays;
import java.util.Optional;
import java.util.TreeMap;
import org.apache.avro.message.BinaryMessageDecoder;
import org.apache.avro.message.BinaryMessageEncoder;
import org.apache.avro.specific.SpecificRecord;

/**
 * The state of the round coordinator. It has many small entries, so that no record rewrites
 * something that grows with the number of agents. Keys are text, such as {@code progress/RUN} and
 * {@code agent/RUN/AGENT}.
 */
final class RunStore {

  static final String NAME = "coordinator";

  /**
   * All entries with a key prefix, by the rest of the key. Kept in memory; changes are also written
   * to the store.
   */
  final class Table<V extends SpecificRecord> extends TreeMap<String, V> {

    private final String prefix;
    private final transient BinaryMessageEncoder<V> encoder;

    private Table(String prefix, Class<V> type) {
      this.prefix = prefix;
      this.encoder = StateCodec.encoder(type);
      BinaryMessageDecoder<V> decoder = StateCodec.decoder(type);
      store
          .scan(prefix)
          .forEach(
              (key, value) ->
                  super.put(key.substring(prefix.length()), StateCodec.decode(decoder, value)));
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

    private void delete(Object key) {
      store.put(prefix + key, null);
    }
  }

  private final TaskStore store;

  /** By run id. */
  private final Table<RunProgress> progress;

  RunStore(TaskStore store) {
    this.store = store;
    this.progress = table("progress/", RunProgress.class);
  }

  /** A single value; empty if there is none under this key. */
  <V extends SpecificRecord> Optional<V> get(String key, Class<V> type) {
    return Optional.ofNullable(StateCodec.decode(StateCodec.decoder(type), store.get(key)));
  }

  <V extends SpecificRecord> void put(String key, Class<V> type, V value) {
    store.put(key, StateCodec.encode(StateCodec.encoder(type), value));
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

  /** The timestamp of a run's definition, in milliseconds since the epoch. */
  long since(String runId) {
    return ByteBuffer.wrap(store.get("since/" + runId)).getLong();
  }

  void putDefinition(TrainingRun run, long since) {
    put("definition/" + run.getRunId(), TrainingRun.class, run);
    store.put("since/" + run.getRunId(), ByteBuffer.allocate(Long.BYTES).putLong(since).array());
  }

  Table<Agent> agents(String runId) {
    return table("agent/" + runId + "/", Agent.class);
  }

  Table<Participant> participants(String runId) {
    return table("participant/" + runId + "/", Participant.class);
  }

  Optional<ContributorsNamed> named(String runId) {
    return get("named/" + runId, ContributorsNamed.class);
  }

  void putNamed(String runId, ContributorsNamed named) {
    put("named/" + runId, ContributorsNamed.class, named);
  }

  /** Stores a run as its ledger shows it: without submissions that wait, and without digests. */
  void put(RunState run, int shardPartitions) {
    String id = run.run().id();
    putDefinition(run.run().definition(), run.run().since());
    run.agents().forEach(agents(id)::put);
    run.participants().values().stream()
        .filter(participant -> participant.getStatus() == Status.PENDING)
        .forEach(participant -> participant.setStatus(Status.ASKED));
    run.participants().forEach(participants(id)::put);
    run.named().ifPresent(named -> putNamed(id, named));
    ClosedAggregates.of(run, shardPartitions)
        .ifPresent(closed -> run.progress().setDigestsMissing(closed.partitionsInvolved()));
    progress.put(id, run.progress());
  }

  /** Whether the run's ledger could not be read, so that nothing may be added to it. */
  boolean isUnreadable(String runId) {
    return store.get("unreadable/" + runId) != null;
  }

  void putUnreadable(String runId) {
    store.put("unreadable/" + runId, new byte[0]);
  }
}
