package io.coppice.protocol.log;

import io.coppice.protocol.Fault;
import io.coppice.protocol.LogTensors;
import io.coppice.protocol.RunDefinition;
import io.coppice.protocol.definition.DefinitionRules;
import io.coppice.protocol.ledger.ModelRules;
import io.coppice.protocol.ledger.RunState;
import io.coppice.protocol.log.IgnoredRecord.Reason;
import io.coppice.protocol.log.LogReader.Entry;
import io.coppice.schemas.AgentAbsent;
import io.coppice.schemas.AgentRound;
import io.coppice.schemas.AggregateShard;
import io.coppice.schemas.CheckpointShard;
import io.coppice.schemas.ContentDigest;
import io.coppice.schemas.LedgerEntry;
import io.coppice.schemas.LogKeys;
import io.coppice.schemas.MaskPublished;
import io.coppice.schemas.MetricEntry;
import io.coppice.schemas.RejectReason;
import io.coppice.schemas.RoundEvaluated;
import io.coppice.schemas.ShardKind;
import io.coppice.schemas.TensorEncoding;
import io.coppice.schemas.Topic;
import io.coppice.schemas.TrainingRun;
import io.coppice.schemas.UpdateSubmitted;
import java.util.Optional;

/**
 * Checks a single record of a run: its key and partition, its digest, and whether it fits the
 * definition. {@link RunState} and {@code ModelFold} check whether it fits the records before it.
 * Immutable.
 *
 * @param shardPartitions number of partitions of the topics that are partitioned by shard
 */
/*
 * A record that passes may still be forged, because anybody with write access to a topic can write
 * well-formed records. The ledger's hash chain and the audit find forgeries later. These checks
 * only make sure that a reader can safely apply the record.
 */
public record RecordChecks(RunDefinition run, int shardPartitions) {

  static void definition(Entry entry, TrainingRun found, int runPartitions)
      throws UnfitRecordException {
    throwIf(DefinitionRules.fault(found).map(Fault::malformed));
    String id = found.getRunId();
    throwIf(Fault.ofName("Run id", id));
    if (!id.equals(entry.key()) || entry.partition() != LogKeys.runPartition(id, runPartitions)) {
      throw misplaced(entry, "the definition of run " + id);
    }
  }

  void mask(Entry entry, MaskPublished mask) throws UnfitRecordException {
    isAt(entry, mask.getRunId(), run.id());
    throwIf(ModelRules.mask(run, mask));
  }

  /**
   * Checks an aggregate's shard on its own, because the reader may not have seen its round close
   * yet. {@code ModelFold} compares it with the round later.
   */
  void aggregate(Entry entry, AggregateShard shard) throws UnfitRecordException {
    isAt(
        entry,
        shard.getRunId(),
        LogKeys.shard(shard.getRunId(), shard.getKind(), shard.getShard()));
    boolean delta = shard.getKind() == ShardKind.DELTA;
    if (delta != (entry.topic() == Topic.AGGREGATES)) {
      throw misplaced(entry, "an aggregate of kind " + shard.getKind());
    }
    isInPartition(entry, shard.getShard());
    int shards = delta ? run.mostShards() : run.shards().count(run.uploadValues(shard.getRound()));
    if (shard.getShard() < 0
        || shard.getShard() >= shard.getShards()
        || (delta ? shard.getShards() > shards : shard.getShards() != shards)
        || shard.getRound() < 0
        || shard.getRound() > run.lastRound()) {
      throw malformed(
          "The run has no round %d with a shard %d of %d.",
          shard.getRound(), shard.getShard(), shard.getShards());
    }
    TensorEncoding encoding = run.aggregateEncoding(shard.getKind(), shard.getShard());
    int count = shard.getValueCount();
    if (shard.getEncoding() != encoding
        || count < 1
        || count > run.definition().getShardValues()
        || LogTensors.encoding(encoding).fault(shard.getValues(), count).isPresent()) {
      throw malformed(
          "%d bytes in %s are not %d values of a shard in %s.",
          shard.getValues().remaining(), shard.getEncoding(), count, encoding);
    }
    if (!shard.getDigest().equals(ContentDigest.of(shard))) {
      throw new UnfitRecordException(
          Reason.DIGEST_MISMATCH, "The digest does not match the content.");
    }
  }

  void checkpoint(Entry entry, CheckpointShard shard) throws UnfitRecordException {
    isAt(entry, shard.getRunId(), LogKeys.checkpoint(shard.getRunId(), shard.getShard()));
    isInPartition(entry, shard.getShard());
    throwIf(ModelRules.checkpoint(run, entry.topic(), shard, shardPartitions));
  }

  void ledger(Entry entry, LedgerEntry event) throws UnfitRecordException {
    isAt(entry, event.getRunId(), run.id());
  }

  void submission(Entry entry, UpdateSubmitted submission) throws UnfitRecordException {
    isAt(entry, submission.getRunId(), run.id());
    checkSender(submission.getAgentId(), submission.getRound());
  }

  /**
   * Checks a record's agent id and round. Readers buffer records of future rounds, so they would
   * keep a record of an impossible round forever.
   */
  private void checkSender(String agentId, int round) throws UnfitRecordException {
    throwIf(Fault.ofName("Agent id", agentId));
    if (round < 0 || round > run.lastRound()) {
      throw malformed("The run has no round %d, which a record of agent %s names.", round, agentId);
    }
  }

  void metric(Entry entry, MetricEntry metric) throws UnfitRecordException {
    isAt(entry, metric.getRunId(), run.id());
    switch (metric.getEvent()) {
      case AgentRound report -> checkSender(report.getAgentId(), report.getRound());
      case AgentAbsent absent -> throwIf(Fault.ofName("Agent id", absent.getAgentId()));
      default -> {}
    }
    if (metric.getEvent() instanceof RoundEvaluated evaluated
        && (evaluated.getSamples() < 1
            || evaluated.getRound() < -1 // the starting model
            || evaluated.getRound() > run.lastRound())) {
      throw malformed(
          "An evaluation after round %d on %d samples is not possible in this run.",
          evaluated.getRound(), evaluated.getSamples());
    }
  }

  // Shared checks

  /** Refuses a record that has a fault. */
  public static void throwIf(Optional<Fault> fault) throws UnfitRecordException {
    if (fault.isPresent()) {
      throw new UnfitRecordException(
          fault.get().reason() == RejectReason.DIGEST_MISMATCH
              ? Reason.DIGEST_MISMATCH
              : Reason.MALFORMED,
          "%s",
          fault.get().detail());
    }
  }

  private void isAt(Entry entry, String runId, String key) throws UnfitRecordException {
    if (!runId.equals(run.id()) || !key.equals(entry.key())) {
      throw misplaced(entry, "a record of run " + runId);
    }
  }

  private static UnfitRecordException misplaced(Entry entry, String what) {
    return new UnfitRecordException(
        Reason.MISPLACED,
        "%s: key %s holds %s, which does not belong there.",
        Place.of(entry),
        entry.key(),
        what);
  }

  private void isInPartition(Entry entry, int shard) throws UnfitRecordException {
    if (entry.partition() != run.partitionOf(shard, shardPartitions)) {
      throw misplaced(entry, "shard " + shard);
    }
  }

  private static UnfitRecordException malformed(String detail, Object... arguments) {
    return new UnfitRecordException(Reason.MALFORMED, detail, arguments);
  }
}
