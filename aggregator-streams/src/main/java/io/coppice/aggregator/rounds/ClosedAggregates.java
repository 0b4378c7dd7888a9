package io.coppice.aggregator.rounds;

import io.coppice.protocol.Fault;
import io.coppice.protocol.ledger.PartitionShards;
import io.coppice.protocol.ledger.RunProgress;
import io.coppice.protocol.ledger.RunState;
import io.coppice.schemas.AggregateDigest;
import io.coppice.schemas.AggregateDigests;
import io.coppice.schemas.ContentDigest;
import io.coppice.schemas.RejectReason;
import io.coppice.schemas.ShardKind;
import io.coppice.schemas.TrainingRun;
import java.nio.ByteBuffer;
import java.util.ArrayList;
import java.util.Collection;
import java.util.Comparator;
import java.util.List;
import java.util.Optional;

/**
 * The aggregates of a closed round: checks the partitions' reports and combines their digests.
 *
 * @param round the last closed round
 * @param importanceShards 0 if the round did not ask for importance
 * @param partitions number of partitions of the topics by shard
 */
record ClosedAggregates(
    TrainingRun run, int round, int deltaShards, int importanceShards, int partitions) {

  private static final Comparator<AggregateDigest> ORDER =
      Comparator.comparing(AggregateDigest::getKind).thenComparingInt(AggregateDigest::getShard);

  /** The aggregates of the last closed round, if there is one. */
  static Optional<ClosedAggregates> of(RunState state, int partitions) {
    RunProgress progress = state.progress();
    if (progress.getClosedDeltaShards() == 0) {
      return Optional.empty();
    }
    return Optional.of(
        new ClosedAggregates(
            state.run().definition(),
            state.lastClosedRound(),
            progress.getClosedDeltaShards(),
            progress.getClosedImportanceShards(),
            partitions));
  }

  /** Number of partitions that must report. */
  int partitionsInvolved() {
    return PartitionShards.involved(deltaShards, importanceShards, partitions);
  }

  /** Checks that a report belongs to this round and has all shards of its partition. */
  Optional<Fault> fault(AggregateDigests report) {
    if (report.getRound() != round) {
      return Fault.fault(
          report.getRound() < round ? RejectReason.LATE : RejectReason.EARLY,
          "The last closed round is %d; these are digests of round %d.",
          round,
          report.getRound());
    }
    int partition = report.getPartition();
    PartitionShards own = PartitionShards.in(run.getRunId(), partition, partitions);
    if (partition < 0 || partition >= partitions || own.first() >= partitionsInvolved()) {
      return Fault.fault(
          RejectReason.MALFORMED, "Partition %d has no shards of round %d.", partition, round);
    }
    List<AggregateDigest> shards = report.getShards();
    int delta = own.count(deltaShards);
    if (shards.size() != delta + own.count(importanceShards)) {
      return wrongShards(report);
    }
    for (int i = 0; i < shards.size(); i++) {
      AggregateDigest shard = shards.get(i);
      boolean isDelta = i < delta;
      int index = own.get(isDelta ? i : i - delta);
      if (shard.getKind() != (isDelta ? ShardKind.DELTA : ShardKind.IMPORTANCE)
          || shard.getShard() != index
          || shard.getDigest().remaining() != ContentDigest.BYTES) {
        return wrongShards(report);
      }
    }
    return Optional.empty();
  }

  /** The digest of the deltas, by index. */
  ByteBuffer deltasDigest(Collection<AggregateDigests> reports) {
    return ContentDigest.ofAll(digests(reports).subList(0, deltaShards));
  }

  /**
   * The digest of all shards: deltas by index, then importance by index.
   *
   * @param reports valid reports of all partitions
   */
  ByteBuffer digest(Collection<AggregateDigests> reports) {
    return ContentDigest.ofAll(digests(reports));
  }

  private List<ByteBuffer> digests(Collection<AggregateDigests> reports) {
    List<AggregateDigest> shards = new ArrayList<>(deltaShards + importanceShards);
    reports.forEach(report -> shards.addAll(report.getShards()));
    if (shards.size() != deltaShards + importanceShards) {
      throw new IllegalStateException(
          String.format(
              "There are digests of %d shards, not %d.",
              shards.size(), deltaShards + importanceShards));
    }
    shards.sort(ORDER);
    return shards.stream().map(AggregateDigest::getDigest).toList();
  }

  private static Optional<Fault> wrongShards(AggregateDigests report) {
    return Fault.fault(
        RejectReason.WRONG_SHAPE,
        "Partition %d must report one digest of 32 bytes for each of its shards of round %d, in order.",
        report.getPartition(),
        report.getRound());
  }
}
