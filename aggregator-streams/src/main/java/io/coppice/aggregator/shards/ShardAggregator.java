package io.coppice.aggregator.shards;

import static io.coppice.aggregator.records.UnusableRecordException.unusable;
import static java.nio.charset.StandardCharsets.UTF_8;

import io.coppice.aggregator.observe.ShardMeters;
import io.coppice.aggregator.observe.ShardMeters.Cause;
import io.coppice.aggregator.observe.Telemetry;
import io.coppice.aggregator.records.InputRecords;
import io.coppice.aggregator.records.UnusableRecordException;
import io.coppice.aggregator.state.Reference;
import io.coppice.aggregator.task.Ledgers;
import io.coppice.aggregator.task.RawRecord;
import io.coppice.aggregator.task.TaskProcessor;
import io.coppice.aggregator.task.TaskSetup;
import io.coppice.protocol.Fault;
import io.coppice.protocol.LogTensors;
import io.coppice.protocol.RunDefinition;
import io.coppice.protocol.ledger.LedgerEvent;
import io.coppice.protocol.ledger.ModelRules;
import io.coppice.protocol.ledger.PartitionShards;
import io.coppice.protocol.ledger.Phase;
import io.coppice.protocol.ledger.RunState;
import io.coppice.protocol.ledger.ShardValues;
import io.coppice.protocol.log.LogRecord;
import io.coppice.schemas.AggregateDigest;
import io.coppice.schemas.AggregateDigests;
import io.coppice.schemas.AggregateShard;
import io.coppice.schemas.ContentDigest;
import io.coppice.schemas.Contribution;
import io.coppice.schemas.Contributor;
import io.coppice.schemas.LedgerEntry;
import io.coppice.schemas.LogKeys;
import io.coppice.schemas.RejectReason;
import io.coppice.schemas.RoundClosed;
import io.coppice.schemas.RunContext;
import io.coppice.schemas.ShardKind;
import io.coppice.schemas.Summands;
import io.coppice.schemas.Topic;
import io.coppice.schemas.UpdateChecked;
import io.coppice.schemas.UpdateShard;
import java.nio.ByteBuffer;
import java.util.ArrayList;
import java.util.Comparator;
import java.util.HashMap;
import java.util.Iterator;
import java.util.List;
import java.util.Map;
import java.util.NavigableMap;
import java.util.Optional;
import java.util.TreeMap;
import java.util.function.Consumer;
import org.apache.avro.specific.SpecificRecord;
import org.apache.kafka.streams.processor.PunctuationType;
import org.apache.kafka.streams.processor.api.Record;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Checks the shards of updates in one partition and reports on each update. When a round closes, it
 * writes this partition's aggregates and reports their digests.
 */
/*
 * The input topic is the state. Storing a sum after every record would write as many bytes to the
 * changelog as the input has, and cut the throughput to a seventh. A reference to the record costs
 * a thousandth of that. So the sums are on the heap, and the store has the offsets of their
 * summands. After a crash or a rebalance, load() reads exactly those records again.
 *
 * Floating-point addition is not associative, so summands are always added in the order of their
 * offsets. The result is the same whether a sum grew record by record, was rebuilt after a crash,
 * or was computed again when the round closed.
 *
 * The round coordinator decides which updates count. So a sum may have a summand too many (a
 * rejected update) or too few (no space, or a second attempt). RoundClosed names the contributors
 * and their submissions. If a sum does not have exactly those, it is computed again.
 */
public final class ShardAggregator extends TaskProcessor {

  /** The one state store. */
  public static final String STORE = ReferenceStore.NAME;

  /** The names of the topology's sinks. */
  public static final String AGGREGATES = "aggregates";

  public static final String IMPORTANCE = "importance";
  public static final String CHECKS = "checks";

  public static final String WAKE_UPS = "shard-wake-ups";
  public static final String SUMMANDS = "summands";
  public static final String DIGESTS = "digests";
  public static final String REJECTS = "shard-rejects";

  /**
   * Maximum number of values in a task's sums: 64 MiB of doubles, or 128 shards of the default
   * size.
   */
  public static final long DEFAULT_ROOM = 8L << 20;

  private static final Logger log = LoggerFactory.getLogger(ShardAggregator.class);

  /** Longer gaps of unwanted records are skipped instead of read. */
  private static final long WORTH_A_SEEK = 64;

  /** The most that one shard adds to the report on its update. */
  private static final int BYTES_PER_DIGEST = 48;

  private final int partitions;
  private final long room;

  private final Map<RoundId, OpenRound> openRounds = new HashMap<>();

  /** The last closed round of each run. The next one probably has as many updates. */
  private final Map<String, RoundClosed> lastRounds = new HashMap<>();

  /** The aggregates that a rebuild has found in the log, so that it does not write them again. */
  private final Map<AggregateId, ByteBuffer> written = new HashMap<>();

  private ReferenceStore references;
  private ShardMeters meters;
  private final ShardValues values = new ShardValues();

  private record AggregateId(String runId, int round, ShardKind kind, int shard) {
    AggregateId(AggregateShard of) {
      this(of.getRunId(), of.getRound(), of.getKind(), of.getShard());
    }
  }

  /**
   * Creates the processor for one partition of the topics by shard. The topology must give it the
   * store {@link #STORE} and the sinks that this class names.
   *
   * @param room maximum number of values in a task's sums, 8 bytes each; further shards are summed
   *     when their round closes
   */
  public ShardAggregator(TaskSetup setup, long room) {
    super(
        setup,
        STORE,
        REJECTS,
        WAKE_UPS,
        InputRecords.BY_SHARD,
        List.of(Topic.AGGREGATES, Topic.IMPORTANCE));
    this.partitions = setup.sizing().shardPartitions();
    this.room = room;
  }

  @Override
  protected void open() {
    references = new ReferenceStore(store);
    meters = setup.telemetry().shards(partition);
    context.schedule(
        Telemetry.SWEEP, PunctuationType.WALL_CLOCK_TIME, now -> meters.forgetIdleRuns());
  }

  @Override
  public void close() {
    super.close();
    if (meters != null) {
      meters.close();
    }
  }

  @Override
  protected void handle(RawRecord record) {
    attempt(
        record,
        () -> {
          if (record.topic() == Topic.CLOSES) {
            onClose(InputRecords.decode(serdes.closes, record.value()), record);
          } else {
            onUpdate(InputRecords.decode(serdes.updates, record.value()), record);
          }
        });
  }

  // Updates

  private void onUpdate(UpdateShard shard, RawRecord message) throws UnusableRecordException {
    UnusableRecordException.throwIf(ShardChecks.sender(shard));
    Optional<Fault> untimely = ShardChecks.round(shard, references.lastClosed(shard.getRunId()));
    if (untimely.isPresent()) {
      // Only the time is wrong, not the record: no copy in rejects.
      report(shard, untimely.get(), message);
      return;
    }
    Summand summand;
    try {
      UnusableRecordException.throwIf(ShardChecks.key(shard, message.key()));
      summand = check(shard, message.offset());
    } catch (UnusableRecordException e) {
      report(shard, e.fault(), message);
      throw e;
    }

    OpenRound round = roundOf(summand);
    Attempt attempt = round.attempt(summand);
    boolean repeated = attempt.has(summand.shard());
    if (!repeated) {
      references.put(summand);
      Optional.ofNullable(shard.getSigned()).ifPresent(attempt::addValid);
      accumulate(summand);
      meters.taken(shard.getRunId(), message.value().length);
      meters.onHeap(openRounds.size(), valuesOnHeap());
    }
    if (attempt.isComplete()) {
      // Report again if a shard is repeated: after another rejection, the sender may repeat the
      // same update.
      tell(
          CHECKS, shard.getRunId(), attempt.check(summand.round(), partition), message.timestamp());
      if (round.hasAll(expectedUpdates(shard))) {
        context.commit(); // probably the last report that the coordinator waits for
      }
    }
    if (repeated) {
      throw unusable(
          RejectReason.DUPLICATE,
          "This submission already has %s shard %d.",
          shard.getKind(),
          shard.getShard());
    }
  }

  /**
   * Estimates from the last round how many updates the coordinator waits for. Keepers answer after
   * all agents, so they count only if the newest shard is a keeper's.
   */
  private int expectedUpdates(UpdateShard newest) {
    RoundClosed last = lastRounds.get(newest.getRunId());
    if (last == null) {
      return 1;
    }
    boolean isKeeper =
        last.getUnblindings().stream()
            .anyMatch(answer -> answer.getKeeper().equals(newest.getAgentId()));
    return last.getContributors().size() + (isKeeper ? last.getUnblindings().size() : 0);
  }

  /** Checks a shard and reads it into {@link #values}. */
  private Summand check(UpdateShard shard, long offset) throws UnusableRecordException {
    UnusableRecordException.throwIf(ShardChecks.fields(shard, partition, partitions));
    long shards = (long) shard.getDeltaShards() + shard.getImportanceShards();
    if ((shards / partitions + 2) * BYTES_PER_DIGEST > setup.maxValueBytes()) {
      throw unusable(RejectReason.WRONG_SHAPE, "A report on %d shards fits no record.", shards);
    }
    UnusableRecordException.throwIf(ShardChecks.values(shard, values.read(shard)));
    Summand summand =
        new Summand(
            new RoundId(shard.getRunId(), shard.getRound()),
            new ShardId(shard.getKind(), shard.getShard()),
            offset,
            new Reference(
                shard.getAgentId(),
                shard.getSubmission(),
                shard.getMaskVersion(),
                shard.getWeight(),
                shard.getDeltaShards(),
                shard.getImportanceShards(),
                shard.getValueCount(),
                ContentDigest.ofBytes(shard.getValues()),
                ShardValues.isBlinded(shard.getEncoding()),
                values.squares(),
                ShardValues.isExact(shard)));
    OpenRound round = openRounds.get(summand.round());
    if (round != null && round.contradicts(summand)) {
      throw unusable(
          RejectReason.MALFORMED,
          "All shards of an update must have the same mask version, weight and numbers of"
              + " shards.");
    }
    return summand;
  }

  private void report(UpdateShard shard, Fault fault, RawRecord message) {
    if (isRebuilding() && fault.reason() == RejectReason.LATE) {
      return; // an update of an earlier round
    }
    UpdateChecked checked =
        new UpdateChecked(
            shard.getRunId(),
            shard.getRound(),
            shard.getAgentId(),
            shard.getSubmission(),
            partition,
            shard.getMaskVersion(),
            shard.getWeight(),
            shard.getDeltaShards(),
            shard.getImportanceShards(),
            List.of(),
            fault.reason(),
            Fault.shortened(fault.detail()),
            ShardValues.isBlinded(shard.getEncoding()),
            0.0,
            ShardValues.isExact(shard),
            List.of(),
            null);
    tell(CHECKS, shard.getRunId(), checked, message.timestamp());
  }

  /** Sends a report to the run's coordinator. */
  private void tell(String sink, String runId, SpecificRecord report, long at) {
    send(sink, new Record<>(runId.getBytes(UTF_8), report, at));
  }

  // Closed rounds

  private void onClose(LedgerEntry entry, RawRecord message) throws UnusableRecordException {
    UnusableRecordException.throwIf(Fault.ofName("Run id", entry.getRunId()));
    if (LedgerEvent.of(entry) instanceof LedgerEvent.Accepted) {
      reportAgain(entry.getRunId(), message.timestamp());
      return;
    }
    if (LedgerEvent.of(entry) instanceof LedgerEvent.Finished(var end)) {
      if (!ContentDigest.of(entry.getRunId(), end).equals(end.getDigest())) {
        throw unusable(RejectReason.DIGEST_MISMATCH, "The digest does not match the content.");
      }
      finish(entry.getRunId());
      return;
    }
    if (!(LedgerEvent.of(entry) instanceof LedgerEvent.Closed(var closed))) {
      throw unusable(RejectReason.MALFORMED, "This topic is only for closed rounds and runs.");
    }
    UnusableRecordException.throwIf(ShardChecks.close(entry.getRunId(), closed));
    if (closed.getDropped() != null) {
      checkRecordSize(closed);
    }
    int last = references.lastClosed(entry.getRunId()).orElse(ShardChecks.BEFORE_ALL_ROUNDS);
    if (closed.getRound() <= last) {
      if (isRebuilding()) {
        return;
      }
      throw unusable(RejectReason.DUPLICATE, "Round %d is already closed.", closed.getRound());
    }
    try (RunContext _ = RunContext.of(entry.getRunId(), closed.getRound())) {
      close(new RoundId(entry.getRunId(), closed.getRound()), closed, message.timestamp());
    }
  }

  /**
   * Checks that the zero aggregate of a dropped round fits into a record. Other aggregates always
   * fit, because admitted updates have the definition's shard size.
   */
  private void checkRecordSize(RoundClosed closed) throws UnusableRecordException {
    Accumulator zeros = Accumulator.of(closed.getDropped(), 0);
    if (zeros.result(closed, 0).remaining() > setup.maxValueBytes()) {
      throw unusable(RejectReason.WRONG_SHAPE, "%d values fit no record.", zeros.size());
    }
  }

  /**
   * Sends a run's last digests and open checks again, after its coordinator has rebuilt its state.
   * The earlier reports may have expired.
   */
  private void reportAgain(String runId, long at) {
    references.digests(runId).ifPresent(digests -> tell(DIGESTS, runId, digests, at));
    for (RoundId id : openRoundsOf(runId)) {
      openRounds
          .get(id)
          .completeAttempts()
          .forEach(attempt -> tell(CHECKS, runId, attempt.check(id, partition), at));
    }
    context.commit();
  }

  private List<RoundId> openRoundsOf(String runId) {
    return openRounds.keySet().stream().filter(id -> id.runId().equals(runId)).toList();
  }

  private void close(RoundId id, RoundClosed closed, long at) throws UnusableRecordException {
    PartitionShards own = PartitionShards.in(id.runId(), partition, partitions);
    NavigableMap<ShardId, List<Summand>> summands;
    try {
      summands = summands(id, closed, own);
    } catch (UnusableRecordException _) {
      // After offsets and store went back together, a close can overtake its updates.
      readAhead(Topic.UPDATES).forEach(this::handle);
      try {
        summands = summands(id, closed, own);
      } catch (UnusableRecordException e) {
        log.error("{}", e.getMessage());
        meters.cannotClose(id.runId(), id.round(), e.getMessage());
        throw e;
      }
    }
    Map<ShardId, Accumulator> sums = sums(id, closed, summands);
    List<AggregateDigest> digests = new ArrayList<>();
    summands.forEach(
        (shard, parts) -> {
          Summands list = list(id, shard, parts);
          AggregateShard aggregate = aggregate(closed, list, sums.get(shard));
          ByteBuffer digest = write(aggregate, list, at);
          digests.add(new AggregateDigest(shard.kind(), shard.shard(), digest));
        });
    if (!digests.isEmpty()) {
      int voided = (int) sums.values().stream().filter(sum -> sum.isVoid(closed)).count();
      AggregateDigests made =
          new AggregateDigests(id.runId(), id.round(), partition, digests, voided);
      references.putDigests(made);
      tell(DIGESTS, id.runId(), made, at);
    } else {
      references.deleteDigests(id.runId());
    }
    forget(id);
    lastRounds.put(id.runId(), closed);
    context.commit(); // all agents wait for the aggregates
    meters.closed(id.runId(), id.round());
    meters.onHeap(openRounds.size(), valuesOnHeap());
  }

  /**
   * Writes an aggregate, unless the log already has it. Returns the digest of the aggregate in the
   * log.
   */
  private ByteBuffer write(AggregateShard aggregate, Summands list, long at) {
    AggregateId id = new AggregateId(aggregate);
    if (written.containsKey(id)) {
      return written.get(id);
    }
    byte[] key = LogKeys.shard(id.runId(), id.kind(), id.shard()).getBytes(UTF_8);
    meters.written(id.runId(), aggregate.getValues().remaining());
    sendEvidence(
        id.kind() == ShardKind.DELTA ? AGGREGATES : IMPORTANCE, new Record<>(key, aggregate, at));
    if (aggregate.getSummandsDigest().hasRemaining()) {
      send(SUMMANDS, new Record<>(key, list, at));
    }
    return aggregate.getDigest();
  }

  private static Summands list(RoundId id, ShardId shard, List<Summand> parts) {
    return new Summands(
        id.runId(),
        id.round(),
        shard.kind(),
        shard.shard(),
        parts.stream().map(s -> new Contribution(s.reference().getAgentId(), s.offset())).toList());
  }

  /** The contributors' records for every shard of this partition, in the order of their offsets. */
  private NavigableMap<ShardId, List<Summand>> summands(
      RoundId id, RoundClosed closed, PartitionShards own) throws UnusableRecordException {
    NavigableMap<ShardId, List<Summand>> summands = new TreeMap<>();
    own.of(closed.getDeltaShards())
        .forEach(k -> summands.put(new ShardId(ShardKind.DELTA, k), new ArrayList<>()));
    own.of(closed.getImportanceShards())
        .forEach(k -> summands.put(new ShardId(ShardKind.IMPORTANCE, k), new ArrayList<>()));
    OpenRound round = openRounds.getOrDefault(id, new OpenRound(partitions));
    for (var block : summands.entrySet()) {
      for (Contributor sender : ModelRules.summands(closed)) {
        AttemptId attempt = new AttemptId(sender.getAgentId(), sender.getSubmissionDigest());
        Optional<Summand> summand = round.attempt(attempt).flatMap(a -> a.summand(block.getKey()));
        block.getValue().add(summand.orElseThrow(() -> missing(id, block.getKey(), attempt)));
      }
      block.getValue().sort(Comparator.comparingLong(Summand::offset));
      sameLength(block.getKey(), block.getValue());
    }
    return summands;
  }

  /**
   * Creates the error for a close that names an update whose shard this partition lacks. The
   * coordinator only names reported updates, so the close is not trusted and the round stays open.
   */
  private UnusableRecordException missing(RoundId id, ShardId shard, AttemptId attempt) {
    return unusable(
        RejectReason.INCOMPLETE,
        "Round %d of run %s closed with agent %s, but partition %d never had its %s"
            + " shard %d: the round coordinator and this aggregator do not agree.",
        id.round(),
        id.runId(),
        attempt.agentId(),
        partition,
        shard.kind(),
        shard.shard());
  }

  private static void sameLength(ShardId shard, List<Summand> parts)
      throws UnusableRecordException {
    if (parts.stream().map(part -> part.reference().getValueCount()).distinct().count() > 1) {
      throw unusable(
          RejectReason.WRONG_SHAPE,
          "The contributors' %s shards %d have different numbers of values.",
          shard.kind(),
          shard.shard());
    }
  }

  /**
   * The sum of exactly these summands for every shard. Sums that are not on the heap are computed
   * in one pass over the log.
   */
  private Map<ShardId, Accumulator> sums(
      RoundId id, RoundClosed closed, NavigableMap<ShardId, List<Summand>> summands) {
    OpenRound round = openRounds.getOrDefault(id, new OpenRound(partitions));
    Map<ShardId, Accumulator> sums = new HashMap<>();
    if (closed.getDropped() != null) {
      summands.keySet().forEach(k -> sums.put(k, Accumulator.of(closed.getDropped(), k.shard())));
      return sums;
    }
    NavigableMap<Long, Summand> again = new TreeMap<>();
    summands.forEach(
        (shard, parts) -> {
          Optional<Accumulator> ready = round.accumulator(shard).filter(a -> a.holdsExactly(parts));
          ready.ifPresentOrElse(
              a -> sums.put(shard, a), () -> parts.forEach(s -> again.put(s.offset(), s)));
        });
    if (!again.isEmpty()) {
      log.info(
          "{}: reading {} records again, because the contributors differ from the sum",
          id,
          again.size());
      reread(
          Cause.CLOSE,
          again,
          s ->
              sums.computeIfAbsent(s.shard(), shard -> new Accumulator(s, values.encoding()))
                  .add(s, values));
    }
    return sums;
  }

  private static AggregateShard aggregate(RoundClosed closed, Summands list, Accumulator sum) {
    boolean isListApart = closed.getSummary() != null;
    AggregateShard aggregate =
        new AggregateShard(
            list.getRunId(),
            list.getRound(),
            closed.getMaskVersion(),
            list.getKind(),
            list.getShard(),
            list.getKind() == ShardKind.DELTA
                ? closed.getDeltaShards()
                : closed.getImportanceShards(),
            LogTensors.aggregateEncoding(closed, list.getKind(), list.getShard()),
            sum.size(),
            sum.result(closed, list.getShard()),
            ModelRules.totalWeight(closed),
            isListApart ? List.of() : list.getContributions(),
            ByteBuffer.allocate(0),
            isListApart ? ContentDigest.of(list) : ByteBuffer.allocate(0));
    aggregate.setDigest(ContentDigest.of(aggregate));
    return aggregate;
  }

  /**
   * Drops a finished run's state, including the updates of a round that an early end has abandoned.
   */
  private void finish(String runId) {
    forget(new RoundId(runId, ShardChecks.AFTER_ALL_ROUNDS));
    references.deleteDigests(runId);
    lastRounds.remove(runId);
    meters.onHeap(openRounds.size(), valuesOnHeap());
  }

  private void forget(RoundId closed) {
    for (RoundId round : openRoundsOf(closed.runId())) {
      if (round.round() <= closed.round()) {
        references.deleteRound(round);
        openRounds.remove(round);
      }
    }
    references.putLastClosed(closed);
  }

  // State

  @Override
  protected int rebuild() {
    Map<String, LastClose> closes = new HashMap<>();
    Ledgers ledgers =
        new Ledgers(serdes, (run, event, at) -> LastClose.note(closes, run, event, at));
    for (int p = 0; p < setup.sizing().runPartitions(); p++) {
      ledgers.read(history, p);
    }
    ledgers.unreadable().forEach(this::finish);
    long since = ledgers.latest();
    for (RunState run : ledgers.runs().values()) {
      String runId = run.run().id();
      LastClose last = closes.get(runId);
      if (run.phase() == Phase.FINISHED) {
        finish(runId);
      } else if (last == null) {
        since = Math.min(since, run.run().since());
      } else {
        // The last round is summed again, because its aggregates or its report may be missing.
        references.putLastClosed(new RoundId(runId, last.closed.getRound() - 1));
        since = Math.min(since, last.updatesSince);
      }
    }
    findWritten(Topic.AGGREGATES, since);
    findWritten(Topic.IMPORTANCE, since);
    // The closes come first, so that all their updates are read.
    List<RawRecord> newer = replay(Topic.CLOSES, ledgers.latest()).toList();
    replay(Topic.UPDATES, since).forEach(this::handle);
    closes.keySet().retainAll(ledgers.runs().keySet());
    closes.forEach(this::closeAgain);
    newer.forEach(this::handle);
    written.clear();
    return ledgers.runs().size();
  }

  /**
   * The last closed round of an unfinished run.
   *
   * @param at timestamp of its ledger entry
   * @param updatesSince its updates are not older, because they sign the digest of the previous
   *     round
   */
  private record LastClose(RoundClosed closed, long at, long updatesSince) {

    static void note(Map<String, LastClose> all, RunState run, LedgerEvent event, long at) {
      String id = run.run().id();
      if (event instanceof LedgerEvent.Closed(var closed)) {
        long since = all.containsKey(id) ? all.get(id).at : run.run().since();
        all.put(id, new LastClose(closed, at, since));
      } else if (event instanceof LedgerEvent.Finished) {
        all.remove(id);
      }
    }
  }

  private void findWritten(Topic topic, long since) {
    history
        .readSince(topic, partition, Math.max(0, since - RunDefinition.CLOCK_SLACK_MILLIS))
        .filter(record -> record.sequence().isPresent()) // only aggregators number records
        .forEach(
            record -> {
              try {
                AggregateShard found = InputRecords.decode(serdes.aggregates, record.value());
                written.putIfAbsent(new AggregateId(found), found.getDigest());
              } catch (UnusableRecordException _) {
                // Skip the unreadable record, which no aggregator has written.
              }
            });
  }

  private void closeAgain(String runId, LastClose last) {
    RoundId id = new RoundId(runId, last.closed.getRound());
    try {
      close(id, last.closed, last.at);
    } catch (UnusableRecordException _) {
      // The health check shows the failure, and the other runs continue.
    }
  }

  @Override
  protected void load() {
    openRounds.clear();
    NavigableMap<Long, Summand> known = new TreeMap<>();
    references.forEach(summand -> known.put(summand.offset(), summand));
    if (known.isEmpty()) {
      return;
    }
    reread(Cause.REBUILD, known, this::accumulate);
    meters.onHeap(openRounds.size(), valuesOnHeap());
    log.info(
        "{}: rebuilt the sums of {} open rounds from {} records",
        context.taskId(),
        openRounds.size(),
        known.size());
  }

  /** Reads records again in the order of their offsets, each into {@link #values}. */
  private void reread(Cause cause, NavigableMap<Long, Summand> wanted, Consumer<Summand> action) {
    long start = System.nanoTime();
    for (Long from = wanted.firstKey(); from != null; ) {
      long last = from;
      while (wanted.floorKey(last + WORTH_A_SEEK) > last) {
        last = wanted.floorKey(last + WORTH_A_SEEK);
      }
      Iterator<Summand> due = wanted.subMap(from, last + 1).values().iterator();
      history
          .read(Topic.UPDATES, partition, from, last + 1)
          .filter(record -> wanted.containsKey(record.offset()))
          .forEach(record -> action.accept(read(due.next(), record)));
      if (due.hasNext()) {
        throw gone(due.next());
      }
      from = wanted.higherKey(last);
    }
    meters.reread(cause, wanted.size(), System.nanoTime() - start);
  }

  /** Reads a summand's record into {@link #values}. */
  private Summand read(Summand summand, RawRecord record) {
    UpdateShard shard = serdes.updates.deserialize("", record.value());
    if (record.offset() != summand.offset()
        || !ContentDigest.ofBytes(shard.getValues()).equals(summand.reference().getSha256())) {
      throw gone(summand);
    }
    values.read(shard);
    return summand;
  }

  private OutdatedStoreException gone(Summand summand) {
    return new OutdatedStoreException(
        LogRecord.position(Topic.UPDATES, partition, summand.offset()) + " is gone or has changed");
  }

  private long valuesOnHeap() {
    return openRounds.values().stream().mapToLong(OpenRound::values).sum();
  }

  private OpenRound roundOf(Summand summand) {
    return openRounds.computeIfAbsent(summand.round(), _ -> new OpenRound(partitions));
  }

  /** Adds the shard that was last read into {@link #values} to the sum of its round. */
  private void accumulate(Summand summand) {
    roundOf(summand).accumulate(summand, values, room - valuesOnHeap());
  }
}
