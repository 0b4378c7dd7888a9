package io.coppice.system;

import io.coppice.protocol.UpdateShape;
import io.coppice.protocol.log.TransactionalWriter;
import io.coppice.protocol.log.UpdateRecords;
import io.coppice.protocol.privacy.Blinder;
import io.coppice.protocol.privacy.StartModel;
import io.coppice.run.RunModel;
import io.coppice.run.TrainingPlan;
import io.coppice.run.model.RunModels;
import io.coppice.schemas.Blinding;
import io.coppice.schemas.ContentDigest;
import io.coppice.schemas.KeeperAccepted;
import io.coppice.schemas.KeeperKeys;
import io.coppice.schemas.MaskPublished;
import io.coppice.schemas.RoundOpened;
import io.coppice.schemas.ShardKind;
import io.coppice.schemas.UpdateSubmitted;
import io.coppice.testing.Submissions;
import java.nio.ByteBuffer;
import java.security.KeyPair;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.Random;
import java.util.concurrent.atomic.AtomicReference;

/** An agent of a private run that the test plays itself. */
final class PrivateAgent implements AutoCloseable {

  private final TestCluster cluster;
  private final TrainingPlan run;
  private final String id;
  private final KeyPair keys;
  private final float[] nothing;
  private TransactionalWriter writer;

  PrivateAgent(TestCluster cluster, TrainingPlan run, String id) {
    this.cluster = cluster;
    this.run = run;
    this.id = id;
    this.keys = cluster.keys(id);
    this.nothing = new float[run.layout().size()];
    this.writer = newWriter();
    cluster.join(writer, run, id, keys, 1, run.samplesPerRound());
  }

  private TransactionalWriter newWriter() {
    return cluster.kafka().writer("test." + id, run.id());
  }

  private RoundOpened awaitRound(int round) {
    return cluster
        .await(
            run,
            "round " + round + " asks " + id,
            log -> log.events(RoundOpened.class).stream().anyMatch(o -> o.getRound() == round))
        .events(RoundOpened.class)
        .stream()
        .filter(open -> open.getRound() == round)
        .findFirst()
        .orElseThrow();
  }

  /** Waits, because a round may open before the last aggregates are visible. */
  private RunModel modelBefore(int round) {
    AtomicReference<RunModel> model = new AtomicReference<>();
    cluster.await(
        "the model before round " + round + " is there",
        () -> {
          model.set(RunModels.after(round - 1, cluster.kafka(), run).orElse(null));
          return model.get() != null && model.get().round() == round - 1;
        });
    return model.get();
  }

  /** Answers a round with an update that changes nothing. */
  ByteBuffer answer(int round) {
    return answer(round, nothing);
  }

  /** Answers a round, even a closed one. Returns the digest of the submission. */
  ByteBuffer answer(int round, float[] delta) {
    return submit(round, delta, Optional.empty(), false, true);
  }

  /** Writes an answer, but dies before the commit. */
  ByteBuffer abandon(int round, float[] delta) {
    ByteBuffer submission = submit(round, delta, Optional.empty(), false, false);
    writer.close();
    writer = newWriter();
    return submission;
  }

  /** Answers a round with random bytes. */
  void spoil(int round) {
    submit(round, nothing, Optional.empty(), true, true);
  }

  /** Answers a round as if training had started from another model. */
  void answerFrom(ByteBuffer start, int round) {
    submit(round, nothing, Optional.of(start), false, true);
  }

  private ByteBuffer submit(
      int round, float[] delta, Optional<ByteBuffer> otherStart, boolean spoilt, boolean commits) {
    RoundOpened open = awaitRound(round);
    RunLog log = cluster.log(run);
    MaskPublished mask = log.masks().get(open.getMaskVersion());
    Map<String, KeeperKeys> keepers = new HashMap<>();
    log.events(KeeperAccepted.class).forEach(k -> keepers.put(k.getKeeper(), k.getKeys()));
    Blinder blinder = new Blinder(run, keepers, round, id);
    ByteBuffer start =
        otherStart.orElseGet(() -> StartModel.digest(mask, modelBefore(round).weights().values()));
    UpdateSubmitted statement =
        UpdateSubmitted.newBuilder()
            .setRunId(run.id())
            .setRound(round)
            .setAgentId(id)
            .setMaskVersion(mask.getVersion())
            .setWeight(run.samplesPerRound())
            .setTrainLoss(0)
            .setTrainSeconds(0)
            .setPayloadBytes(0)
            .setShards(List.of())
            .setBasis(Submissions.basis(run.definition(), round, mask, log.closed()))
            .setBlinding(new Blinding(start, blinder.encapsulations()))
            .setSignature(ByteBuffer.allocate(0))
            .build();
    UpdateShape shape = run.shape(open.getRound(), mask);
    Random random = new Random(round);
    UpdateRecords records =
        UpdateRecords.of(
            run,
            shape,
            statement,
            (kind, shard, from, count) -> {
              ByteBuffer blinded =
                  blinder.blind(
                      kind, shard, kind == ShardKind.DELTA ? delta : nothing, from, count);
              if (spoilt) {
                random.nextBytes(blinded.array());
              }
              return blinded;
            },
            keys.getPrivate());
    writer.begin();
    records.send(writer, cluster.serdes());
    writer.flush();
    if (commits) {
      writer.commit();
    }
    return ContentDigest.of(records.submission());
  }

  @Override
  public void close() {
    writer.close();
  }
}
