package io.coppice.system;

import io.coppice.protocol.LogTensors;
import io.coppice.protocol.log.TransactionalWriter;
import io.coppice.run.TrainingPlan;
import io.coppice.schemas.ContentDigest;
import io.coppice.schemas.CostProfile;
import io.coppice.schemas.LogKeys;
import io.coppice.schemas.LogSerdes;
import io.coppice.schemas.MaskPublished;
import io.coppice.schemas.RoundOpened;
import io.coppice.schemas.ShardDigest;
import io.coppice.schemas.ShardKind;
import io.coppice.schemas.Signatures;
import io.coppice.schemas.TensorEncoding;
import io.coppice.schemas.Topic;
import io.coppice.schemas.UpdateShard;
import io.coppice.schemas.UpdateSubmitted;
import io.coppice.testing.Submissions;
import java.nio.ByteBuffer;
import java.security.PrivateKey;
import java.util.ArrayList;
import java.util.Collections;
import java.util.List;
import java.util.function.Predicate;

/** An update of zeros in the form that a round asks for. Tests may spoil it before they send it. */
public final class HandmadeUpdate {

  private final TrainingPlan run;
  private final UpdateSubmitted submission;
  private final List<UpdateShard> shards = new ArrayList<>();
  private String submissionKey;
  private String runOfShardKeys;

  /**
   * @param mask the mask of the round
   * @param trainLoss distinguishes this update from others
   */
  HandmadeUpdate(
      RunLog log, RoundOpened round, MaskPublished mask, String agentId, double trainLoss) {
    this.run = log.run();
    this.submissionKey = run.id();
    this.runOfShardKeys = run.id();
    int uploaded = round.getImportance() ? run.layout().size() : 0;
    int deltaShards = run.shards().count(mask.getActiveParameters());
    int importanceShards = run.shards().count(uploaded);
    this.submission =
        UpdateSubmitted.newBuilder()
            .setRunId(run.id())
            .setRound(round.getRound())
            .setAgentId(agentId)
            .setMaskVersion(mask.getVersion())
            .setWeight(1)
            .setTrainLoss(trainLoss)
            .setTrainSeconds(0)
            .setPayloadBytes(0)
            .setShards(List.of())
            .setBasis(Submissions.basis(run.definition(), round.getRound(), mask, log.closed()))
            .setSignature(ByteBuffer.allocate(0))
            .build();
    if (run.statesCostIn(round.getRound())) { // the lie that would prune most
      submission.setCostProfile(
          new CostProfile(0.0, Collections.nCopies(run.layout().prunable().size(), 0.0), 1.0));
    }
    UpdateShard.Builder shard =
        UpdateShard.newBuilder()
            .setRunId(run.id())
            .setRound(round.getRound())
            .setAgentId(agentId)
            .setMaskVersion(mask.getVersion())
            .setWeight(1)
            .setDeltaShards(deltaShards)
            .setImportanceShards(importanceShards)
            .setSubmission(ByteBuffer.allocate(0));
    zeros(shard, ShardKind.DELTA, deltaShards, mask.getActiveParameters());
    zeros(shard, ShardKind.IMPORTANCE, importanceShards, uploaded);
  }

  private void zeros(UpdateShard.Builder shard, ShardKind kind, int count, int values) {
    TensorEncoding encoding = run.encoding(kind);
    for (int s = 0; s < count; s++) {
      int length = run.shards().length(values, s);
      shards.add(
          UpdateShard.newBuilder(shard)
              .setKind(kind)
              .setShard(s)
              .setEncoding(encoding)
              .setValueCount(length)
              .setValues(LogTensors.encoding(encoding).encode(new float[length], 0, length))
              .build());
    }
  }

  /** Claims another weight. */
  public HandmadeUpdate weighing(long weight) {
    submission.setWeight(weight);
    shards.forEach(shard -> shard.setWeight(weight));
    return this;
  }

  /** Sets the first value of a shard. */
  public HandmadeUpdate with(int shard, float value) {
    UpdateShard changed = shards.get(shard);
    float[] values = new float[changed.getValueCount()];
    values[0] = value;
    changed.setValues(LogTensors.encoding(changed.getEncoding()).encode(values, 0, values.length));
    return this;
  }

  /** Changes the number of values in a shard. */
  public HandmadeUpdate resized(int shard, int values) {
    UpdateShard changed = shards.get(shard);
    changed.setValueCount(values);
    changed.setValues(
        LogTensors.encoding(changed.getEncoding()).encode(new float[values], 0, values));
    return this;
  }

  /** Adds the current digests of the shards, and signs. */
  public HandmadeUpdate signed(PrivateKey key) {
    submission.setShards(
        shards.stream()
            .map(
                s ->
                    new ShardDigest(
                        s.getKind(),
                        s.getShard(),
                        s.getValueCount(),
                        ContentDigest.ofBytes(s.getValues())))
            .toList());
    submission.setSignature(Signatures.sign(submission, key));
    ByteBuffer digest = ContentDigest.of(submission);
    shards.forEach(shard -> shard.setSubmission(digest));
    if (run.isLarge()) {
      shards.getFirst().setSigned(Signatures.copy(submission, key));
    }
    return this;
  }

  /** Writes the submission under another key than the run. */
  HandmadeUpdate submittedUnder(String key) {
    submissionKey = key;
    return this;
  }

  /** Writes the shards under the keys of another run. */
  HandmadeUpdate shardsUnder(String runId) {
    runOfShardKeys = runId;
    return this;
  }

  /** The submission. */
  public UpdateSubmitted submission() {
    return submission;
  }

  /**
   * Writes the update.
   *
   * @param sent selects the shards to write
   */
  public void send(TransactionalWriter writer, LogSerdes serdes, Predicate<UpdateShard> sent) {
    writer.begin();
    add(writer, serdes, sent);
    writer.commit();
  }

  /** Like {@link #send}, but in a transaction that is open. */
  void add(TransactionalWriter writer, LogSerdes serdes, Predicate<UpdateShard> sent) {
    shards.stream()
        .filter(sent)
        .forEach(
            shard ->
                writer.sendByShard(
                    run,
                    Topic.UPDATES,
                    serdes.updates,
                    LogKeys.shard(runOfShardKeys, shard.getKind(), shard.getShard()),
                    shard.getShard(),
                    shard));
    writer.sendByRun(Topic.SUBMISSIONS, serdes.submissions, submissionKey, submission);
  }
}
