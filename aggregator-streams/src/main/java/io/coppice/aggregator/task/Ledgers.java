package io.coppice.aggregator.task;

import static java.nio.charset.StandardCharsets.UTF_8;

import io.coppice.aggregator.records.InputRecords;
import io.coppice.aggregator.records.UnusableRecordException;
import io.coppice.protocol.RunDefinition;
import io.coppice.protocol.ledger.LedgerEvent;
import io.coppice.protocol.ledger.RunState;
import io.coppice.schemas.ContentDigest;
import io.coppice.schemas.LedgerEntry;
import io.coppice.schemas.LogSerdes;
import io.coppice.schemas.RunAccepted;
import io.coppice.schemas.SchemaRegistry.RegistryException;
import io.coppice.schemas.Topic;
import io.coppice.schemas.TrainingRun;
import java.nio.ByteBuffer;
import java.util.HashMap;
import java.util.HashSet;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.TreeMap;
import java.util.TreeSet;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/** The state of runs according to their ledgers, from which a task rebuilds its store. */
public final class Ledgers {

  /** The topics with ledgers. */
  public static final List<Topic> TOPICS = List.of(Topic.ROUNDS, Topic.ROSTERS);

  private static final Logger log = LoggerFactory.getLogger(Ledgers.class);

  /** Gets every valid ledger entry, after the run's state has applied it. */
  @FunctionalInterface
  public interface Listener {

    /**
     * @param timestamp of the entry's record, in milliseconds since the epoch
     */
    void take(RunState run, LedgerEvent event, long timestamp);
  }

  private record Definition(TrainingRun run, long timestamp) {}

  private final LogSerdes serdes;
  private final Listener listener;
  private final Map<ByteBuffer, Definition> definitions = new HashMap<>();
  private final Map<String, RunState> runs = new TreeMap<>();
  private final Set<String> unreadable = new TreeSet<>();

  /** The runs that have only a short ledger in the topic that is being read. */
  private final Set<String> shortened = new HashSet<>();

  private long latest;

  /** Starts without runs; {@link #read} adds them. Not thread-safe. */
  public Ledgers(LogSerdes serdes, Listener listener) {
    this.serdes = serdes;
    this.listener = listener;
  }

  /**
   * Replays the ledgers in one partition of the topics by run, up to its stable offset. A run with
   * an invalid entry from a coordinator becomes {@link #unreadable}.
   *
   * @throws org.apache.kafka.common.KafkaException if the brokers fail
   * @throws RegistryException if the registry does not answer
   */
  public void read(History history, int partition) {
    // Fix the end offsets before reading the definitions, so that every entry's run is found.
    Map<Topic, History.Offsets> ends = history.offsets(TOPICS, partition);
    if (ends.values().stream().anyMatch(end -> end.stable() > 0)) {
      history.readSince(Topic.RUNS, partition, 0).forEach(this::define);
      for (Topic topic : TOPICS) {
        history.read(topic, partition, 0, ends.get(topic).stable()).forEach(this::take);
        shortened.clear();
      }
      definitions.clear();
    }
  }

  /** Returns the accepted runs by id, without the unreadable ones. The map is not a copy. */
  public Map<String, RunState> runs() {
    return runs;
  }

  /** The runs whose ledgers this version cannot follow. Nothing may be written for them. */
  public Set<String> unreadable() {
    return unreadable;
  }

  /**
   * Returns the timestamp of the newest entry in milliseconds since the epoch, or 0. Runs that are
   * accepted later are newer.
   */
  public long latest() {
    return latest;
  }

  private void define(RawRecord record) {
    try {
      TrainingRun run = InputRecords.decode(serdes.runs, record.value());
      if (run.getRunId().equals(key(record))) {
        definitions.putIfAbsent(ContentDigest.of(run), new Definition(run, record.timestamp()));
      }
    } catch (UnusableRecordException _) {
      // Skip the unreadable definition, which no ledger has accepted.
    }
  }

  private void take(RawRecord record) {
    String runId = key(record);
    // A coordinator always sets the sequence header, so somebody else wrote this entry.
    if (record.sequence().isEmpty() || unreadable.contains(runId) || shortened.contains(runId)) {
      return;
    }
    try {
      LedgerEntry entry = InputRecords.decode(serdes.rounds, record.value());
      RunState run = runs.containsKey(runId) ? runs.get(runId) : accepted(entry);
      if (!run.run().id().equals(runId) || !entry.getRunId().equals(runId)) {
        throw new IllegalArgumentException("The entry belongs to another run.");
      }
      if (record.topic() != run.run().ledger()) {
        shortened.add(runId);
        return;
      }
      run.apply(entry);
      runs.put(runId, run);
      latest = Math.max(latest, record.timestamp());
      listener.take(run, LedgerEvent.of(entry), record.timestamp());
    } catch (RegistryException e) {
      throw e;
    } catch (UnusableRecordException | RuntimeException e) {
      log.error("Run {} cannot continue: {}: {}", runId, record.position(), e.getMessage());
      runs.remove(runId);
      unreadable.add(runId);
    }
  }

  private RunState accepted(LedgerEntry entry) {
    Definition definition =
        entry.getEvent() instanceof RunAccepted accepted
            ? definitions.get(accepted.getDefinitionDigest())
            : null;
    if (definition == null) {
      throw new IllegalArgumentException("The log lacks the start of the run.");
    }
    return new RunState(RunDefinition.stated(definition.run, definition.timestamp));
  }

  private static String key(RawRecord record) {
    return record.key() == null ? "" : new String(record.key(), UTF_8);
  }
}
