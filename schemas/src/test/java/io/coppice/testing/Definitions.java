package io.coppice.testing;

import io.coppice.schemas.Architecture;
import io.coppice.schemas.CostCoefficients;
import io.coppice.schemas.Encodings;
import io.coppice.schemas.Evaluation;
import io.coppice.schemas.EvaluationMode;
import io.coppice.schemas.ImportanceRounds;
import io.coppice.schemas.LocalTraining;
import io.coppice.schemas.Loss;
import io.coppice.schemas.Participation;
import io.coppice.schemas.PruningPolicy;
import io.coppice.schemas.Signatures;
import io.coppice.schemas.TensorEncoding;
import io.coppice.schemas.TensorLayout;
import io.coppice.schemas.TensorRole;
import io.coppice.schemas.TrainingRun;
import io.coppice.schemas.TrustedKey;
import io.coppice.schemas.TrustedRecords;
import io.coppice.schemas.UpdateRules;
import java.nio.ByteBuffer;
import java.time.Instant;
import java.util.ArrayList;
import java.util.List;

/** Valid run definitions, of which a test changes the settings that it is about. */
public final class Definitions {

  /** Milliseconds; longer than any test. */
  public static final long NO_DEADLINE = 3_600_000;

  static {
    TrustedRecords.register();
  }

  private static final ByteBuffer ANY_KEY = Signatures.encode(Signatures.newKeyPair().getPublic());

  private Definitions() {}

  /**
   * Ten rounds with two agents: an mlp for 4 x 4 pixels and 3 classes. PruneFL prunes it after
   * every fourth round.
   */
  public static TrainingRun.Builder run(String id) {
    return TrainingRun.newBuilder()
        .setRunId(id)
        .setCreatedAt(Instant.EPOCH)
        .setSeed(1)
        .setArchitecture(new Architecture("mlp", List.of(1, 4, 4), 3, null, null, null, false))
        .setLoss(Loss.BCE_WITH_LOGITS)
        .setTraining(training(5, 20, 0.1, 0.5))
        .setRounds(10)
        .setParticipation(new Participation(2, 1, 1000L, null))
        .setPruning(
            PruningPolicy.newBuilder()
                .setPolicy("prunefl")
                .setReconfigureEvery(4)
                .setMaxDecrease(0.3)
                .setHalfLife(10_000)
                .setImportance(ImportanceRounds.EVERY_ROUND)
                .build())
        .setEvaluation(new Evaluation(2, EvaluationMode.CENTRAL, 0))
        .setCost(new CostCoefficients("test", 1.0, 2.0, List.of(3.0, 4.0, 5.0), null))
        .setEncoding(
            new Encodings(
                TensorEncoding.FLOAT32, TensorEncoding.FLOAT32, TensorEncoding.FLOAT32, 0))
        .setShardValues(4_000)
        .setCheckpointEvery(5)
        .setUpdates(updates());
  }

  /**
   * What {@code fedavg} states for {@link #run}. A test that changes its training must state them
   * again.
   */
  private static UpdateRules updates() {
    List<Integer> widths = List.of(16, 300, 100, 3);
    List<TensorLayout> tensors = new ArrayList<>();
    for (int l = 1; l < widths.size(); l++) {
      tensors.add(
          new TensorLayout(
              "fc" + l, TensorRole.WEIGHT, List.of(widths.get(l), widths.get(l - 1)), true));
      tensors.add(new TensorLayout("fc" + l, TensorRole.BIAS, List.of(widths.get(l)), false));
    }
    return new UpdateRules(tensors, List.of(), 0, 100L, 15.0, null, true, false);
  }

  /** An agent that a run trusts. */
  public static TrustedKey trusted(String agentId, ByteBuffer key) {
    return TrustedKey.newBuilder().setAgentId(agentId).setPublicKey(key).build();
  }

  /** The public key of an agent whose signatures the test does not need. */
  public static ByteBuffer anyKey() {
    return ANY_KEY.duplicate();
  }

  /** Local training with defaults for everything else. */
  public static LocalTraining training(int steps, int batch, double rate, double decay) {
    return LocalTraining.newBuilder()
        .setLocalSteps(steps)
        .setBatchSize(batch)
        .setLearningRate(rate)
        .setLearningRateDecay(decay)
        .build();
  }
}
