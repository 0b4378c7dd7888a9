package io.coppice.aggregator.shards;

import static io.coppice.aggregator.records.UnusableRecordException.unusable;
import static java.nio.charset.StandardCharsets.UTF_8;

import io.coppice.aggregator.observe.ShardMeters;
import io.coppice.aggregator.observe.ShardMeters.Cause;
import io.coppice.aggregator.records.InputRecords;
import io.coppice.aggregator.records.UnusableRecordException;
import io.coppice.aggregator.state.Reference;
import io.coppice.aggregator.task.Ledgers;
import io.coppice.aggregator.task.RawRecord;
import io.coppice.aggregator.task.TaskProcessor;
import io.coppice.aggregator.task.TaskSetup;
import io.coppice.protocol.Fault;
import io.coppice.protocol.RunDefinition;
import io.coppice.protocol.ledger.LedgerEvent;
import io.coppice.protocol.ledger.Phase;
import io.coppice.protocol.ledger.RunState;
import io.coppice.protocol.ledger.ShardValues;
import io.coppice.schemas.AggregateDigests;
import io.coppice.schemas.AggregateShard;
import io.coppice.schemas.ContentDigest;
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
import java.util.HashMap;
import java.util.HashSet;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.NavigableMap;
import java.util.Optional;
import java.util.Set;
import java.util.TreeMap;
import org.apache.avro.specific.SpecificRecord;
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
 * and their submissions. If a sum does not have exactly those, it is computed again, on
 * another thread.
 *
 * A close usually ends in its own transaction. If it has to wait for that thread, or has too many
 * aggregates, the store keeps the close and the digests so far, and wake-up records continue it.
 * The coordinator gets the report with the last aggregate.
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

  /** The most that one shard adds to the report on its update. */
  private static final int BYTES_PER_DIGEST = 48;

  private final int partitions;
  private final long room;

  private final Map<RoundId, OpenRound> openRounds = new HashMap<>();

  private final Map<RoundId, Closing> closings = new LinkedHashMap<>();

  /** The closings that an error in Coppice has stopped. A restart tries them again. */
  private final Set<RoundId> failed = new HashSet<>();

  /** The last closed round of each run. The next one probably has as many updates. */
  private final Map<String, RoundClosed> lastRounds = new HashMap<>();

  /** The aggregates that a rebuild has found in the log, so that it does not write them again. */
  private final Map<AggregateId, ByteBuffer> written = new HashMap<>();

  private ReferenceStore references;
  private ShardMeters meters;
  private Rereader rereader;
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
    rereader = new Rereader(setup, partition, meters);
    openRounds.clear();
    failed.clear();
  }

  @Override
  protected void sweep() {
    meters.forgetIdleRuns();
  }

  @Override
  public void close() {
    super.close();
    closings.values().forEach(Closing::cancel);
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
      accumulate(summand, values);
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
    Closing closing;
    try {
      AggregateDigests none = new AggregateDigests(id.runId(), id.round(), partition, List.of(), 0);
      OpenRound round = openRounds.getOrDefault(id, new OpenRound(partitions));
      closing = new Closing(closed, none, round, partitions);
    } catch (UnusableRecordException e) {
      // After offsets and store went back together, a close can overtake its updates.
      if (!isRebuilding() && hasUnread(Topic.UPDATES)) {
        postpone(new LedgerEntry(id.runId(), closed), at);
        return;
      }
      log.error("{}", e.getMessage());
      meters.cannotClose(id.runId(), id.round(), e.getMessage());
      throw e;
    }
    openRounds.remove(id);
    forget(id);
    references.deleteDigests(id.runId());
    closings.put(id, closing);
    closing.reread(rereader);
    if (isRebuilding()) {
      skipWritten(closing);
    } else if (closing.isSummed()) {
      writeWhatFits(closing, at);
    }
    if (!saveOrReport(closing, at)) {
      references.putClose(id, closed);
    }
    lastRounds.put(id.runId(), closed);
    meters.closed(id.runId(), id.round());
    meters.onHeap(openRounds.size(), valuesOnHeap());
  }

  private void skipWritten(Closing closing) {
    RoundId id = closing.id;
    for (ShardId shard : List.copyOf(closing.due.keySet())) {
      ByteBuffer digest =
          written.get(new AggregateId(id.runId(), id.round(), shard.kind(), shard.shard()));
      if (digest != null) {
        closing.await(); // the report needs the sum, too
        closing.written(shard, digest).forEach(references::delete);
      }
    }
  }

  @Override
  protected Backlog backlog() {
    Backlog backlog = Backlog.NONE;
    for (Closing closing : closings.values()) {
      if (!failed.contains(closing.id) && backlog != Backlog.READY) {
        backlog = closing.isReady() ? Backlog.READY : Backlog.WAITING;
      }
    }
    return backlog;
  }

  @Override
  protected void proceed(RawRecord wakeUp) {
    for (RoundId id : List.copyOf(closings.keySet())) {
      Closing closing = closings.get(id);
      Step piece =
          () -> {
            writeWhatFits(closing, wakeUp.timestamp());
            saveOrReport(closing, wakeUp.timestamp());
          };
      if (!failed.contains(id) && closing.isReady() && !attempt(wakeUp, piece)) {
        failed.add(id);
        meters.cannotClose(
            id.runId(),
            id.round(),
            "An error in Coppice keeps round %d of run %s from its sums; see the log."
                .formatted(id.round(), id.runId()));
      }
    }
  }

  /** Writes as many aggregates as the open transaction has room for. */
  private void writeWhatFits(Closing closing, long at) {
    closing.await();
    while (!closing.due.isEmpty() && setup.pacing().claim(closing.bytes(closing.due.firstKey()))) {
      ShardId shard = closing.due.firstKey();
      Summands list = closing.list(shard);
      AggregateShard aggregate = closing.aggregate(list);
      byte[] key = LogKeys.shard(list.getRunId(), shard.kind(), shard.shard()).getBytes(UTF_8);
      meters.written(list.getRunId(), aggregate.getValues().remaining());
      sendEvidence(
          shard.kind() == ShardKind.DELTA ? AGGREGATES : IMPORTANCE,
          new Record<>(key, aggregate, at));
      if (aggregate.getSummandsDigest().hasRemaining()) {
        send(SUMMANDS, new Record<>(key, list, at));
      }
      closing.written(shard, aggregate.getDigest()).forEach(references::delete);
    }
  }

  /** Reports the digests if all aggregates are written, and returns whether they are. */
  private boolean saveOrReport(Closing closing, long at) {
    AggregateDigests report = closing.report();
    if (!closing.due.isEmpty()) {
      references.putWritten(closing.id, report);
      return false;
    }
    if (!report.getShards().isEmpty()) {
      references.putDigests(report);
      tell(DIGESTS, report.getRunId(), report, at);
    }
    references.deleteRound(closing.id);
    closings.remove(closing.id);
    context.commit(); // all agents wait for the aggregates
    return true;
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
    closings.values().forEach(Closing::cancel);
    closings.clear();
    Map<RoundId, List<Summand>> stored = new HashMap<>();
    references.forEach(s -> stored.computeIfAbsent(s.round(), _ -> new ArrayList<>()).add(s));
    references.forEachClose((closed, report) -> resume(closed, report, stored));
    // After a failed record, this runs in a transaction, so it reads only what that has damaged.
    openRounds
        .entrySet()
        .removeIf(
            e -> e.getValue().summands() != stored.getOrDefault(e.getKey(), List.of()).size());
    stored.keySet().removeAll(openRounds.keySet());
    NavigableMap<Long, Summand> known = new TreeMap<>();
    stored.values().forEach(round -> round.forEach(s -> known.put(s.offset(), s)));
    if (known.isEmpty()) {
      return;
    }
    rereader.read(Cause.REBUILD, known, this::accumulate);
    meters.onHeap(openRounds.size(), valuesOnHeap());
    log.info(
        "{}: rebuilt the sums of {} open rounds from {} records",
        context.taskId(),
        stored.size(),
        known.size());
  }

  /** Continues a close from the store, and takes its round out of the stored ones. */
  private void resume(
      RoundClosed closed, AggregateDigests report, Map<RoundId, List<Summand>> stored) {
    RoundId id = new RoundId(report.getRunId(), report.getRound());
    OpenRound round = new OpenRound(partitions);
    stored.getOrDefault(id, List.of()).forEach(summand -> round.attempt(summand).add(summand));
    stored.remove(id);
    try {
      closings.put(id, new Closing(closed, report, round, partitions));
    } catch (UnusableRecordException e) {
      throw new OutdatedStoreException(e.getMessage());
    }
    closings.get(id).reread(rereader);
  }

  private long valuesOnHeap() {
    return openRounds.values().stream().mapToLong(OpenRound::values).sum();
  }

  private OpenRound roundOf(Summand summand) {
    return openRounds.computeIfAbsent(summand.round(), _ -> new OpenRound(partitions));
  }

  private void accumulate(Summand summand, ShardValues data) {
    roundOf(summand).accumulate(summand, data, room - valuesOnHeap());
  }
}
