package io.coppice.aggregator.shards;

import static io.coppice.aggregator.records.UnusableRecordException.unusable;
import static java.nio.charset.StandardCharsets.UTF_8;

import io.coppice.aggregator.observe.ShardMeters;
import io.coppice.aggregator.observe.ShardMeters.Cause;
import io.coppice.aggregator.observe.Telemetry;
import io.coppice.aggregator.records.InputRecords;
import io.coppice.aggregator.records.UnusableRecordException;
import io.coppice.aggregator.state.Reference;
import io.coppice.run.Fault;
import io.coppice.run.LogTensors;
import io.coppice.run.ledger.LedgerEvent;
import io.coppice.run.ledger.ModelRules;
import io.coppice.run.ledger.Outliers;
import io.coppice.run.ledger.PartitionShards;
import io.coppice.run.ledger.ShardValues;
import io.coppice.schemas.AggregateDigest;
import io.coppice.schemas.AggregateDigests;
import io.coppice.schemas.AggregateShard;
import io.coppice.schemas.ContentDigest;
import io.coppice.schemas.Contribution;
import io.coppice.schemas.Contributor;
import io.coppice.schemas.LedgerEntry;
import io.coppice.schemas.LogKeys;
import io.coppice.schemas.LogSerdes;
import io.coppice.schemas.RejectReason;
import io.coppice.schemas.RoundClosed;
import io.coppice.schemas.RunContext;
import io.coppice.schemas.ShardKind;
import io.coppice.schemas.Topic;
import io.coppice.schemas.UpdateChecked;
import io.coppice.schemas.UpdateShard;
import java.nio.ByteBuffer;
import java.util.ArrayList;
import java.util.Comparator;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.NavigableMap;
import java.util.Optional;
import java.util.TreeMap;
import java.util.TreeSet;
import java.util.function.Consumer;
import java.util.function.Supplier;
import org.apache.avro.specific.SpecificRecord;
import org.apache.kafka.streams.processor.PunctuationType;
import org.apache.kafka.streams.processor.api.Processor;
import org.apache.kafka.streams.processor.api.ProcessorContext;
import org.apache.kafka.streams.processor.api.Record;
import org.apache.kafka.streams.processor.api.RecordMetadata;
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
 * summands. After a crash or a rebalance, init() reads exactly those records again.
 *
 * Floating-point addition is not associative, so summands are always added in the order of their
 * offsets. The result is the same whether a sum grew record by record, was rebuilt after a crash,
 * or was computed again when the round closed.
 *
 * The round coordinator decides which updates count. So a sum may have a summand too many (a
 * rejected update) or too few (no space, or a second attempt). RoundClosed names the contributors
 * and their submissions. If a sum does not have exactly those, it is computed again.
 */
public final class ShardAggregator implements Processor<byte[], byte[], byte[], SpecificRecord> {

  /** The one state store. A cache would not help, because entries are never rewritten. */
  public static final String STORE = ReferenceStore.NAME;

  /** The names of the topology's sinks. */
  public static final String CHECKS = "checks";

  public static final String DIGESTS = "digests";
  public static final String REJECTS = "shard-rejects";

  /**
   * Maximum number of values in a task's sums: 64 MiB of doubles, or 128 shards of the default
   * size.
   */
  public static final long DEFAULT_ROOM = 8L << 20;

  private static final Logger log = LoggerFactory.getLogger(ShardAggregator.class);

  private final LogSerdes serdes;
  private final String closesTopic;
  private final int partitions;
  private final Supplier<? extends UpdateLog> updateLogs;
  private final long room;
  private final Telemetry telemetry;

  private final Map<RoundId, OpenRound> openRounds = new HashMap<>();

  /** The last closed round of each run. The next one probably has as many updates. */
  private final Map<String, RoundClosed> lastRounds = new HashMap<>();

  private ProcessorContext<byte[], SpecificRecord> context;
  private ReferenceStore references;
  private int partition;
  private UpdateLog updates;
  private ShardMeters meters;
  private final ShardValues values = new ShardValues();

  /**
   * @param closesTopic full name of the topic of closed rounds; the other input is updates
   * @param updateLogs creates one log per task
   * @param room maximum number of values in a task's sums; further rounds are summed when they
   *     close
   */
  public ShardAggregator(
      LogSerdes serdes,
      String closesTopic,
      int partitions,
      Supplier<? extends UpdateLog> updateLogs,
      long room,
      Telemetry telemetry) {
    this.serdes = serdes;
    this.closesTopic = closesTopic;
    this.partitions = partitions;
    this.updateLogs = updateLogs;
    this.room = room;
    this.telemetry = telemetry;
  }

  /**
   * The name of the sink for aggregates. Each placement has its own, because a partitioner sees
   * only the record.
   */
  public static String sink(ShardKind kind, boolean isSpread) {
    return (isSpread ? "spread-" : "") + (kind == ShardKind.DELTA ? "aggregates" : "importance");
  }

  @Override
  public void init(ProcessorContext<byte[], SpecificRecord> context) {
    this.context = context;
    this.references = new ReferenceStore(context.getStateStore(STORE));
    this.partition = context.taskId().partition();
    this.updates = updateLogs.get();
    this.meters = telemetry.shards(partition);
    rebuild();
    context.schedule(
        Telemetry.SWEEP, PunctuationType.WALL_CLOCK_TIME, now -> meters.forgetIdleRuns());
  }

  @Override
  public void close() {
    if (updates != null) {
      updates.close();
    }
    if (meters != null) {
      meters.close();
    }
  }

  @Override
  public void process(Record<byte[], byte[]> message) {
    RecordMetadata origin = context.recordMetadata().orElseThrow();
    try {
      if (origin.topic().equals(closesTopic)) {
        onClose(InputRecords.decode(serdes.closes, closesTopic, message.value()), message);
      } else {
        onUpdate(
            InputRecords.decode(serdes.updates, origin.topic(), message.value()),
            origin.offset(),
            message);
      }
    } catch (UnusableRecordException e) {
      log.debug("{}-{}@{}: {}", origin.topic(), origin.partition(), origin.offset(), e.fault());
      telemetry.recordRejected(
          origin.topic().equals(closesTopic) ? Topic.CLOSES : Topic.UPDATES, e.fault().reason());
      context.forward(
          message.withValue(
              InputRecords.rejected(
                  origin.topic(), origin.partition(), origin.offset(), e.fault(), message.value())),
          REJECTS);
    }
  }

  // Updates

  private void onUpdate(UpdateShard shard, long offset, Record<byte[], byte[]> message)
      throws UnusableRecordException {
    UnusableRecordException.throwIf(ShardChecks.sender(shard));
    Optional<Fault> untimely = ShardChecks.round(shard, references.lastClosed(shard.getRunId()));
    if (untimely.isPresent()) {
      // Only the time is wrong, not the record: no copy in rejects.
      report(shard, Optional.empty(), untimely, message);
      return;
    }
    Summand summand;
    try {
      UnusableRecordException.throwIf(ShardChecks.key(shard, message.key()));
      summand = check(shard, offset);
    } catch (UnusableRecordException e) {
      report(shard, Optional.empty(), Optional.of(e.fault()), message);
      throw e;
    }
    OpenRound round = openRounds.computeIfAbsent(summand.round(), id -> new OpenRound(partitions));
    Attempt attempt = round.attempt(summand);
    boolean repeated = attempt.has(summand.shard());
    if (!repeated) {
      references.put(summand);
      Optional.ofNullable(shard.getSigned()).ifPresent(attempt::addValid);
      round.accumulate(summand, values, room - valuesOnHeap());
      meters.taken(shard.getRunId(), message.value().length);
      meters.onHeap(openRounds.size(), valuesOnHeap());
    }
    if (attempt.isComplete()) {
      // Report again if a shard is repeated: after another rejection, the sender may repeat the
      // same update.
      report(shard, Optional.of(attempt), Optional.empty(), message);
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

  /** The coordinator first waits for all agents, and in a private run then for all keepers. */
  private int expectedUpdates(UpdateShard newest) {
    RoundClosed last = lastRounds.get(newest.getRunId());
    if (last == null) {
      return 1;
    }
    boolean isKeeper =
        last.getUnblindings().stream().anyMatch(one -> one.getKeeper().equals(newest.getAgentId()));
    return last.getContributors().size() + (isKeeper ? last.getUnblindings().size() : 0);
  }

  /** Checks a shard and reads it into {@link #values}. */
  private Summand check(UpdateShard shard, long offset) throws UnusableRecordException {
    UnusableRecordException.throwIf(ShardChecks.fields(shard, partition, partitions));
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
    if (round != null
        && round
            .attempt(summand.attempt())
            .filter(a -> !a.agreesWith(summand.reference()))
            .isPresent()) {
      throw unusable(
          RejectReason.MALFORMED,
          "All shards of an update must have the same mask version, weight and numbers of"
              + " shards.");
    }
    return summand;
  }

  private void report(
      UpdateShard shard,
      Optional<Attempt> complete,
      Optional<Fault> fault,
      Record<byte[], byte[]> message) {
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
            complete.map(Attempt::digests).orElse(List.of()),
            fault.map(Fault::reason).orElse(null),
            fault.map(Fault::detail).orElse(""),
            ShardValues.isBlinded(shard.getEncoding()),
            complete.map(Attempt::squares).orElse(0.0),
            ShardValues.isExact(shard),
            complete.map(Attempt::int16Shards).orElse(0),
            complete.flatMap(Attempt::signature).orElse(null));
    context.forward(
        new Record<>(shard.getRunId().getBytes(UTF_8), checked, message.timestamp()), CHECKS);
  }

  // Closed rounds

  private void onClose(LedgerEntry entry, Record<byte[], byte[]> message)
      throws UnusableRecordException {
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
    try (RunContext _ = RunContext.of(entry.getRunId(), closed.getRound())) {
      close(new RoundId(entry.getRunId(), closed.getRound()), closed, message);
    }
  }

  private void close(RoundId id, RoundClosed closed, Record<byte[], byte[]> message)
      throws UnusableRecordException {
    if (closed.getRound()
        <= references.lastClosed(id.runId()).orElse(ShardChecks.BEFORE_ALL_ROUNDS)) {
      throw unusable(RejectReason.DUPLICATE, "Round %d is already closed.", closed.getRound());
    }
    boolean isSpread = message.headers().lastHeader(InputRecords.SPREAD_HEADER) != null;
    NavigableMap<ShardId, List<Summand>> summands =
        summands(id, closed, PartitionShards.in(id.runId(), isSpread, partition, partitions));
    Map<ShardId, Accumulator> sums = sums(id, closed, summands);
    long totalWeight = closed.getContributors().stream().mapToLong(Contributor::getWeight).sum();
    List<AggregateDigest> digests = new ArrayList<>();
    summands.forEach(
        (shard, parts) -> {
          AggregateShard aggregate =
              aggregate(id, closed, shard, parts, sums.get(shard), totalWeight);
          digests.add(new AggregateDigest(shard.kind(), shard.shard(), aggregate.getDigest()));
          byte[] key = LogKeys.shard(id.runId(), shard.kind(), shard.shard()).getBytes(UTF_8);
          meters.written(id.runId(), aggregate.getValues().remaining());
          context.forward(
              new Record<>(key, aggregate, message.timestamp()), sink(shard.kind(), isSpread));
        });
    if (!digests.isEmpty()) {
      int voided = (int) sums.values().stream().filter(sum -> sum.isVoid(closed)).count();
      AggregateDigests made =
          new AggregateDigests(id.runId(), id.round(), partition, digests, voided);
      context.forward(new Record<>(id.runId().getBytes(UTF_8), made, message.timestamp()), DIGESTS);
    }
    forget(id);
    lastRounds.put(id.runId(), closed);
    context.commit(); // all agents wait for the aggregates
    meters.closed(id.runId(), id.round());
    meters.onHeap(openRounds.size(), valuesOnHeap());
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
        block
            .getValue()
            .add(
                round
                    .attempt(attempt)
                    .flatMap(a -> a.summand(block.getKey()))
                    .orElseThrow(() -> missing(id, block.getKey(), attempt)));
      }
      block.getValue().sort(Comparator.comparingLong(Summand::offset));
      sameLength(block.getKey(), block.getValue());
    }
    return summands;
  }

  /**
   * The coordinator only names contributors whose shards were reported from here. So the event is
   * not from this coordinator, and the round stays open.
   */
  private UnusableRecordException missing(RoundId id, ShardId shard, AttemptId attempt) {
    Fault fault =
        Fault.of(
            RejectReason.INCOMPLETE,
            "Round %d of run %s closed with agent %s, but partition %d never had its %s"
                + " shard %d: the round coordinator and this aggregator do not agree.",
            id.round(),
            id.runId(),
            attempt.agentId(),
            partition,
            shard.kind(),
            shard.shard());
    log.error("{}", fault.detail());
    meters.cannotClose(id.runId(), id.round(), fault.detail());
    return new UnusableRecordException(fault);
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
          Optional<Accumulator> ready =
              round
                  .accumulator(shard)
                  .filter(a -> closed.getFactors().isEmpty() && a.holdsExactly(parts));
          ready.ifPresentOrElse(
              a -> sums.put(shard, a), () -> parts.forEach(s -> again.put(s.offset(), s)));
        });
    if (!again.isEmpty()) {
      log.info(
          "{}: reading {} records again, because contributors or factors differ from the sum",
          id,
          again.size());
      reread(
          Cause.CLOSE,
          again,
          s ->
              sums.computeIfAbsent(s.shard(), shard -> new Accumulator(s, values.encoding()))
                  .add(
                      s,
                      values,
                      Outliers.factor(closed, s.shard().kind(), s.reference().getAgentId())));
    }
    return sums;
  }

  private AggregateShard aggregate(
      RoundId id,
      RoundClosed closed,
      ShardId shard,
      List<Summand> parts,
      Accumulator sum,
      long totalWeight) {

    AggregateShard aggregate =
        new AggregateShard(
            id.runId(),
            id.round(),
            closed.getMaskVersion(),
            shard.kind(),
            shard.shard(),
            shard.kind() == ShardKind.DELTA
                ? closed.getDeltaShards()
                : closed.getImportanceShards(),
            LogTensors.aggregateEncoding(closed.getEncoding(), shard.kind()),
            sum.size(),
            sum.result(closed),
            totalWeight,
            parts.stream()
                .map(s -> new Contribution(s.reference().getAgentId(), s.offset()))
                .toList(),
            ByteBuffer.allocate(0));
    aggregate.setDigest(ContentDigest.of(aggregate));
    return aggregate;
  }

  /** A run that was finished early has abandoned its open round, whose updates are still here. */
  private void finish(String runId) {
    int last = references.lastClosed(runId).orElse(ShardChecks.BEFORE_ALL_ROUNDS);
    forget(new RoundId(runId, last + ShardChecks.ROUNDS_AHEAD));
    lastRounds.remove(runId);
    meters.onHeap(openRounds.size(), valuesOnHeap());
  }

  private void forget(RoundId closed) {
    int first = references.lastClosed(closed.runId()).orElse(ShardChecks.BEFORE_ALL_ROUNDS) + 1;
    for (int r = first; r <= closed.round(); r++) {
      RoundId round = new RoundId(closed.runId(), r);
      references.deleteRound(round);
      openRounds.remove(round);
    }
    references.putLastClosed(closed);
  }

  // State

  /** Restores the heap from the stored references. Also runs when Streams revives a task. */
  private void rebuild() {
    openRounds.clear();
    NavigableMap<Long, Summand> known = new TreeMap<>();
    references.forEach(summand -> known.put(summand.offset(), summand));
    if (known.isEmpty()) {
      return;
    }
    reread(
        Cause.REBUILD,
        known,
        summand -> {
          OpenRound round =
              openRounds.computeIfAbsent(summand.round(), id -> new OpenRound(partitions));
          round.accumulate(summand, values, room - valuesOnHeap());
        });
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
    updates.read(
        partition,
        new TreeSet<>(wanted.keySet()),
        (offset, value) -> {
          UpdateShard shard = serdes.updates.deserialize("", value);
          Summand summand = wanted.get(offset);
          if (!ContentDigest.ofBytes(shard.getValues()).equals(summand.reference().getSha256())) {
            throw new IllegalStateException(
                "Offset "
                    + offset
                    + " of partition "
                    + partition
                    + " of the updates has another record than when it was checked.");
          }
          values.read(shard);
          action.accept(summand);
        });
    meters.reread(cause, wanted.size(), System.nanoTime() - start);
  }

  private long valuesOnHeap() {
    return openRounds.values().stream().mapToLong(OpenRound::values).sum();
  }
}
