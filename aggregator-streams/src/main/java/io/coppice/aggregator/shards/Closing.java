package io.coppice.aggregator.shards;

import static io.coppice.aggregator.records.UnusableRecordException.unusable;

import io.coppice.aggregator.records.UnusableRecordException;
import io.coppice.aggregator.task.TaskProcessor;
import io.coppice.protocol.LogTensors;
import io.coppice.protocol.ledger.ModelRules;
import io.coppice.protocol.ledger.PartitionShards;
import io.coppice.schemas.AggregateDigest;
import io.coppice.schemas.AggregateDigests;
import io.coppice.schemas.AggregateShard;
import io.coppice.schemas.ContentDigest;
import io.coppice.schemas.Contribution;
import io.coppice.schemas.Contributor;
import io.coppice.schemas.RejectReason;
import io.coppice.schemas.RoundClosed;
import io.coppice.schemas.ShardKind;
import io.coppice.schemas.Summands;
import java.nio.ByteBuffer;
import java.util.ArrayList;
import java.util.Comparator;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.NavigableMap;
import java.util.Optional;
import java.util.TreeMap;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.Future;

/** A closed round whose aggregates in this partition are not all written yet. */
final class Closing {

  /** The most bytes that a summand adds to its list and, by its deletion, to the changelog. */
  private static final int BYTES_PER_SUMMAND = 200;

  final RoundId id;
  final RoundClosed closed;

  /** The contributors' records for every unwritten shard, in the order of their offsets. */
  final NavigableMap<ShardId, List<Summand>> due = new TreeMap<>();

  private final int partition;
  private final Map<ShardId, Accumulator> sums = new HashMap<>();
  private final NavigableMap<ShardId, AggregateDigest> digests = new TreeMap<>();
  private int voided;

  /** Computes the sums that were not on the heap. */
  private Future<Map<ShardId, Accumulator>> reread = CompletableFuture.completedFuture(Map.of());

  /**
   * @param written the {@link #report} so far
   * @throws UnusableRecordException if the round lacks a contributor's shard
   */
  Closing(RoundClosed closed, AggregateDigests written, OpenRound round, int partitions)
      throws UnusableRecordException {
    this.id = new RoundId(written.getRunId(), written.getRound());
    this.closed = closed;
    this.partition = written.getPartition();
    this.voided = written.getVoided();
    written
        .getShards()
        .forEach(one -> digests.put(new ShardId(one.getKind(), one.getShard()), one));
    PartitionShards own = PartitionShards.in(id.runId(), partition, partitions);
    own.of(closed.getDeltaShards())
        .forEach(k -> due.put(new ShardId(ShardKind.DELTA, k), new ArrayList<>()));
    own.of(closed.getImportanceShards())
        .forEach(k -> due.put(new ShardId(ShardKind.IMPORTANCE, k), new ArrayList<>()));
    due.keySet().removeAll(digests.keySet());
    for (var block : due.entrySet()) {
      ShardId shard = block.getKey();
      List<Summand> parts = block.getValue();
      for (Contributor sender : ModelRules.summands(closed)) {
        AttemptId attempt = new AttemptId(sender.getAgentId(), sender.getSubmissionDigest());
        Optional<Summand> summand = round.attempt(attempt).flatMap(a -> a.summand(shard));
        parts.add(summand.orElseThrow(() -> missing(shard, attempt)));
      }
      parts.sort(Comparator.comparingLong(Summand::offset));
      sameLength(shard, parts);
      round
          .accumulator(shard)
          .filter(sum -> sum.holdsExactly(parts))
          .ifPresent(sum -> sums.put(shard, sum));
    }
  }

  /**
   * Creates the error for a close that names an update whose shard this partition lacks. The
   * coordinator only names reported updates, so the close is not trusted and the round stays open.
   */
  private UnusableRecordException missing(ShardId shard, AttemptId attempt) {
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

  /** Starts to compute the sums that are not on the heap, in one pass over the log. */
  void reread(Rereader rereader) {
    NavigableMap<Long, Summand> again = new TreeMap<>();
    due.forEach(
        (shard, parts) -> {
          if (closed.getDropped() == null && !sums.containsKey(shard)) {
            parts.forEach(summand -> again.put(summand.offset(), summand));
          }
        });
    if (!again.isEmpty()) {
      reread = rereader.sumInBackground(id, again);
    }
  }

  /** Whether the {@link #reread} has ended, perhaps with a failure. */
  boolean isReady() {
    return reread.isDone();
  }

  boolean isSummed() {
    return reread.state() == Future.State.SUCCESS;
  }

  void cancel() {
    reread.cancel(true);
  }

  private Accumulator sum(ShardId shard) {
    return closed.getDropped() != null
        ? Accumulator.of(closed.getDropped(), shard.shard())
        : sums.get(shard);
  }

  /** Takes the sums of the {@link #reread}, or throws its failure. Call it before writing. */
  void await() {
    sums.putAll(TaskProcessor.join(reread));
    reread = CompletableFuture.completedFuture(Map.of());
  }

  /** Roughly how many bytes it takes to write a due shard. */
  long bytes(ShardId shard) {
    return (long) sum(shard).size() * Float.BYTES
        + (long) due.get(shard).size() * BYTES_PER_SUMMAND;
  }

  Summands list(ShardId shard) {
    return new Summands(
        id.runId(),
        id.round(),
        shard.kind(),
        shard.shard(),
        due.get(shard).stream()
            .map(s -> new Contribution(s.reference().getAgentId(), s.offset()))
            .toList());
  }

  /** Returns the aggregate of a due shard. */
  AggregateShard aggregate(Summands list) {
    Accumulator sum = sum(new ShardId(list.getKind(), list.getShard()));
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

  /** Notes that the log has the aggregate of a due shard. Returns its summands. */
  List<Summand> written(ShardId shard, ByteBuffer digest) {
    voided += sum(shard).isVoid(closed) ? 1 : 0;
    digests.put(shard, new AggregateDigest(shard.kind(), shard.shard(), digest));
    sums.remove(shard);
    return due.remove(shard);
  }

  /** The report to the coordinator on the aggregates that are written. */
  AggregateDigests report() {
    return new AggregateDigests(
        id.runId(), id.round(), partition, List.copyOf(digests.values()), voided);
  }
}
