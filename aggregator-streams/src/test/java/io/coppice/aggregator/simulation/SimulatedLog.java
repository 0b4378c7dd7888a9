package io.coppice.aggregator.simulation;

import static java.nio.charset.StandardCharsets.UTF_8;

import io.coppice.aggregator.AggregatorDriver;
import io.coppice.aggregator.MemoryLog;
import io.coppice.aggregator.task.RawRecord;
import io.coppice.protocol.RunDefinition;
import io.coppice.protocol.ledger.EventText;
import io.coppice.protocol.ledger.LedgerEvent;
import io.coppice.protocol.log.EvidenceSource;
import io.coppice.protocol.log.LogReader;
import io.coppice.protocol.log.LogRecord;
import io.coppice.protocol.log.RecordCursor;
import io.coppice.protocol.log.RunRecords;
import io.coppice.protocol.log.UpdateRecords;
import io.coppice.schemas.ContentDigest;
import io.coppice.schemas.Digests;
import io.coppice.schemas.InMemoryRegistry;
import io.coppice.schemas.LedgerEntry;
import io.coppice.schemas.LogKeys;
import io.coppice.schemas.LogSerdes;
import io.coppice.schemas.RecordSerde;
import io.coppice.schemas.RejectedRecord;
import io.coppice.schemas.Topic;
import io.coppice.schemas.TopicCatalogue.Sizing;
import io.coppice.schemas.UpdateRejected;
import io.coppice.schemas.UpdateShard;
import io.coppice.schemas.UpdateSubmitted;
import java.util.ArrayList;
import java.util.Comparator;
import java.util.HashMap;
import java.util.HashSet;
import java.util.Iterator;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.Set;
import java.util.stream.IntStream;
import java.util.stream.Stream;
import org.apache.avro.specific.SpecificRecord;

/** The brokers of a simulation: their clock, and the log as writers and the audit see it. */
final class SimulatedLog implements EvidenceSource {

  /** Shared by all histories, because preparing Avro's readers takes longer than a history. */
  static final LogSerdes SERDES = new LogSerdes(new InMemoryRegistry());

  static {
    SERDES.registerAll(AggregatorDriver.PREFIX);
  }

  final MemoryLog records = new MemoryLog();
  final Sizing sizing;

  /** How many writers each transactional id has had. Only the newest may commit. */
  final Map<String, Integer> epochs = new HashMap<>();

  /** Milliseconds since the epoch. */
  long now = 1_000_000_000;

  /** False ledger entries, aggregates and masks. The run must verify without them. */
  private final Set<String> forged = new HashSet<>();

  SimulatedLog(Sizing sizing) {
    this.sizing = sizing;
  }

  int runPartition(String runId) {
    return LogKeys.runPartition(runId, sizing.runPartitions());
  }

  @SuppressWarnings("unchecked") // the caller passes a value of the topic
  static byte[] encode(Topic topic, SpecificRecord value) {
    return ((RecordSerde<SpecificRecord>) SERDES.of(topic))
        .serialize(AggregatorDriver.name(topic), value);
  }

  /** Writes a record in a transaction of its own. */
  RawRecord write(Topic topic, int partition, byte[] key, byte[] value) {
    RawRecord record = records.append(topic, partition, now, key, value, List.of());
    records.skipOffset(topic, partition);
    return record;
  }

  /** Writes to a topic by run. The key starts with the run's id. */
  void write(Topic topic, String key, SpecificRecord value) {
    write(topic, runPartition(key.split("/", 2)[0]), key.getBytes(UTF_8), encode(topic, value));
  }

  void write(RunDefinition run, UpdateShard shard) {
    write(
        Topic.UPDATES,
        run.partitionOf(shard.getShard(), sizing.shardPartitions()),
        LogKeys.shard(run.id(), shard.getKind(), shard.getShard()).getBytes(UTF_8),
        encode(Topic.UPDATES, shard));
  }

  void write(UpdateRecords update) {
    update.shards().forEach(shard -> write(update.run(), shard));
    write(Topic.SUBMISSIONS, update.run().id(), update.submission());
  }

  void markForged(RawRecord record) {
    forged.add(record.position());
  }

  /** All records of a topic that were not forged, partition by partition. */
  List<RawRecord> all(Topic topic) {
    return IntStream.range(0, partitions(topic))
        .boxed()
        .flatMap(partition -> records.from(topic, partition, 0).stream())
        .filter(record -> !forged.contains(record.position()))
        .toList();
  }

  /** The decoded values of {@link #all} records of a topic. */
  <T> Stream<T> values(Topic topic, Class<T> type) {
    return all(topic).stream()
        .map(record -> type.cast(LogRecord.of(entry(record), SERDES).value()));
  }

  /** Prints ledger and submissions among the lines of a trace, which start with timestamps. */
  void print(List<String> trace) {
    List<String> lines = new ArrayList<>(trace);
    for (Topic topic : List.of(Topic.ROUNDS, Topic.ROSTERS, Topic.SUBMISSIONS, Topic.REJECTS)) {
      all(topic).forEach(record -> lines.add(describe(record)));
    }
    lines.stream()
        .sorted(Comparator.comparing(line -> Long.valueOf(line.split(" ", 2)[0])))
        .forEach(System.out::println);
  }

  /** One line about a record, which starts with its timestamp. */
  private String describe(RawRecord record) {
    Object what =
        switch (LogRecord.of(entry(record), SERDES).value()) {
          case LedgerEntry e when e.getEvent() instanceof UpdateRejected rejected ->
              "%s %s %s"
                  .formatted(
                      e.getRunId(),
                      EventText.of(LedgerEvent.of(e)),
                      Digests.brief(rejected.getSubmissionDigest()));
          case LedgerEntry e -> e.getRunId() + " " + EventText.of(LedgerEvent.of(e));
          case UpdateSubmitted s ->
              "%.20s %.20s round %d %s"
                  .formatted(
                      s.getRunId(),
                      s.getAgentId(),
                      s.getRound(),
                      Digests.brief(ContentDigest.of(s)));
          case RejectedRecord r ->
              "%s-%d@%d %s".formatted(r.getTopic(), r.getPartition(), r.getOffset(), r.getDetail());
          case null, default -> "undecodable";
        };
    return "%d     %s %.200s".formatted(record.timestamp(), record.position(), what);
  }

  static LogReader.Entry entry(RawRecord r) {
    String key = r.key() == null ? null : new String(r.key(), UTF_8);
    return new LogReader.Entry(r.topic(), r.partition(), r.offset(), r.timestamp(), key, r.value());
  }

  @Override
  public List<RunDefinition> runs() {
    Set<String> ids = new HashSet<>();
    return all(Topic.RUNS).stream()
        .flatMap(
            r -> RunRecords.definition(entry(r), SERDES, sizing.runPartitions(), _ -> {}).stream())
        .filter(run -> ids.add(run.id()))
        .toList();
  }

  @Override
  public int partitions(Topic topic) {
    return topic.partitioning() == Topic.Partitioning.BY_SHARD
        ? sizing.shardPartitions()
        : sizing.runPartitions();
  }

  @Override
  public RecordCursor read(RunDefinition run, Topic topic, int partition) {
    synchronized (records) { // the audit has a thread of its own
      return readFrom(
          run, topic, partition, records.offsetAt(topic, partition, run.searchedSince()));
    }
  }

  @Override
  public RecordCursor readFrom(RunDefinition run, Topic topic, int partition, long offset) {
    synchronized (records) {
      Iterator<LogRecord> found =
          List.copyOf(records.from(topic, partition, offset)).stream()
              .filter(record -> !forged.contains(record.position()))
              .map(SimulatedLog::entry)
              .filter(entry -> LogKeys.isOfRun(entry.key(), run.id()))
              .map(entry -> LogRecord.of(entry, SERDES))
              .iterator();
      return () -> found.hasNext() ? Optional.of(found.next()) : Optional.empty();
    }
  }

  @Override
  public void close() {
    // Nothing is open.
  }
}
