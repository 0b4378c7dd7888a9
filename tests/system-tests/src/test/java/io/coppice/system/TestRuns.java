package io.coppice.system;

import io.coppice.engine.nn.Architecture;
import io.coppice.pruning.CostModel;
import io.coppice.pruning.CostModels;
import io.coppice.schemas.CostCoefficients;
import io.coppice.schemas.Encodings;
import io.coppice.schemas.Evaluation;
import io.coppice.schemas.EvaluationMode;
import io.coppice.schemas.Loss;
import io.coppice.schemas.Participation;
import io.coppice.schemas.ServerOptimiser;
import io.coppice.schemas.TensorEncoding;
import io.coppice.schemas.TrainingRun;
import io.coppice.testing.Definitions;
import java.util.Arrays;
import java.util.List;

/** Small runs of LeNet-5. Updates have 62 shards, and the mask changes every other round. */
final class TestRuns {

  static final int RECONFIGURE_EVERY = 2;

  private static final Architecture LENET5 = new Architecture("lenet5", 1, 28, 28, 10);
  private static final int LOCAL_STEPS = 2;
  private static final int BATCH = 5;
  private static final int SHARD_VALUES = 1000;

  private TestRuns() {}

  static TrainingRun.Builder prunefl(String id, int rounds, Participation participation) {
    CostModel cost =
        CostModels.named("paper", LENET5.layout(), LENET5.outputPositions(), LOCAL_STEPS);
    TrainingRun.Builder run =
        Definitions.run(id)
            .setSeed(7)
            .setArchitecture(
                new io.coppice.schemas.Architecture(
                    LENET5.network(), List.of(1, 28, 28), 10, null, null, null, false))
            .setLoss(Loss.SOFTMAX_CROSS_ENTROPY)
            .setTraining(Definitions.training(LOCAL_STEPS, BATCH, 0.1, 0.99))
            .setRounds(rounds)
            .setParticipation(participation)
            .setEvaluation(new Evaluation(RECONFIGURE_EVERY, EvaluationMode.CENTRAL, 0))
            .setCost(cost(cost))
            .setShardValues(SHARD_VALUES)
            .setCheckpointEvery(3);
    run.getTraining().setServerOptimiser(ServerOptimiser.MOMENTUM);
    run.getTraining().setServerMomentum(0.8);
    run.getPruning().setReconfigureEvery(RECONFIGURE_EVERY);
    run.getPruning().setHalfLife(100);
    run.getEncoding().setImportance(TensorEncoding.BFLOAT16);
    return run;
  }

  /** A small network whose agents measure its cost. */
  static TrainingRun measured(String id, int rounds, Participation participation) {
    TrainingRun.Builder run = small(id, rounds, participation);
    run.getCost().setFleetQuantile(0.5);
    return run.build();
  }

  /** A small network whose updates have few shards. */
  static TrainingRun.Builder small(String id, int rounds, Participation participation) {
    return withNetwork("mlp", id, rounds, participation).setShardValues(65_536);
  }

  /**
   * The smallest network, for tests in which the network does not matter. Its updates have as many
   * shards as those of {@link #small}, but a 34th of the values.
   */
  static TrainingRun.Builder tiny(String id, int rounds, Participation participation) {
    return withNetwork("logistic", id, rounds, participation).setShardValues(1600);
  }

  private static TrainingRun.Builder withNetwork(
      String network, String id, int rounds, Participation participation) {
    Architecture architecture = new Architecture(network, 1, 28, 28, 10);
    CostModel cost =
        CostModels.named(
            "paper", architecture.layout(), architecture.outputPositions(), LOCAL_STEPS);
    return prunefl(id, rounds, participation)
        .setArchitecture(
            new io.coppice.schemas.Architecture(
                network, List.of(1, 28, 28), 10, null, null, null, false))
        .setCost(cost(cost))
        .setEncoding(
            new Encodings(
                TensorEncoding.FLOAT32, TensorEncoding.FLOAT32, TensorEncoding.FLOAT32, 0));
  }

  private static CostCoefficients cost(CostModel cost) {
    return new CostCoefficients(
        cost.name(),
        cost.fixedSeconds(),
        cost.communicationSecondsPerWeight(),
        Arrays.stream(cost.computationSecondsPerWeight()).boxed().toList(),
        null);
  }
}
