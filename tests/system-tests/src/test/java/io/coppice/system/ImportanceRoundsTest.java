package io.coppice.system;

import static org.assertj.core.api.Assertions.assertThat;

import io.coppice.common.model.Weights;
import io.coppice.data.BatchSequence;
import io.coppice.data.Dataset;
import io.coppice.engine.nn.InitialParameters;
import io.coppice.learning.training.LocalTrainer;
import io.coppice.learning.training.LocalUpdate;
import io.coppice.protocol.LogTensors;
import io.coppice.run.TrainingPlan;
import io.coppice.schemas.ImportanceRounds;
import io.coppice.schemas.LocalTraining;
import io.coppice.schemas.Participation;
import io.coppice.schemas.PruningPolicy;
import io.coppice.schemas.ServerOptimiser;
import io.coppice.schemas.ShardKind;
import io.coppice.schemas.TrainingRun;
import io.coppice.schemas.UpdateShard;
import io.coppice.testing.Definitions;
import java.nio.ByteBuffer;
import java.util.List;
import java.util.stream.IntStream;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.extension.ExtendWith;

/**
 * Compares a lone agent's upload with the importance of the right rounds, which the test trains
 * again.
 */
@Tag("variants")
@ExtendWith(SharedCluster.class)
class ImportanceRoundsTest {

  private static final String AGENT = "agent-0";

  /** The first round that asks for importance. Earlier rounds have the full mask. */
  private static final int UPLOAD = TestRuns.RECONFIGURE_EVERY;

  @Test
  void uploadCoversOneRoundOrAllSinceTheLast(LocalCluster cluster) throws Exception {
    RunLog everyRound = finished(cluster, "every-round", ImportanceRounds.EVERY_ROUND);
    RunLog lastRound = finished(cluster, "last-round", ImportanceRounds.LAST_ROUND);
    Dataset own = cluster.share(AGENT);

    assertThat(uploaded(everyRound)).isEqualTo(expected(everyRound.run(), own, 0));
    assertThat(uploaded(lastRound)).isEqualTo(expected(lastRound.run(), own, UPLOAD));
    assertThat(uploaded(lastRound)).isNotEqualTo(uploaded(everyRound));
  }

  private static RunLog finished(LocalCluster cluster, String id, ImportanceRounds importance)
      throws InterruptedException {
    TrainingRun.Builder run =
        TestRuns.tiny(id, UPLOAD + 1, new Participation(1, 1, Definitions.NO_DEADLINE, null));
    run.getTraining().setServerMomentum(0);
    run.getTraining().setServerOptimiser(ServerOptimiser.PLAIN); // as expected() adds the updates
    run.getTraining().setServerLearningRate(1);
    run.setPruning(PruningPolicy.newBuilder(run.getPruning()).setImportance(importance).build());
    TrainingPlan definition = cluster.define(run.build());
    cluster.startAgent(definition, AGENT);
    return cluster.finish(definition);
  }

  private static List<ByteBuffer> uploaded(RunLog log) {
    return log.updates().stream()
        .filter(shard -> shard.getKind() == ShardKind.IMPORTANCE && shard.getRound() == UPLOAD)
        .sorted(java.util.Comparator.comparingInt(UpdateShard::getShard))
        .map(UpdateShard::getValues)
        .toList();
  }

  /** The importance of the rounds from a given one to the upload, encoded as by the agent. */
  private static List<ByteBuffer> expected(TrainingPlan run, Dataset data, int firstRound) {
    LocalTraining training = run.definition().getTraining();
    int steps = training.getLocalSteps();
    Weights model =
        Weights.full(
            run.layout(), InitialParameters.of(run.architecture(), run.definition().getSeed()));
    float[] importance = new float[run.layout().size()];
    BatchSequence batches = new BatchSequence(data.size(), run.definition().getSeed(), AGENT);
    LocalTrainer trainer =
        new LocalTrainer(run.architecture(), run.loss(), training.getBatchSize());
    for (int round = 0; round <= UPLOAD; round++) {
      LocalUpdate update =
          trainer.train(
              data,
              batches.indices(round, steps, training.getBatchSize()),
              steps,
              model,
              run.learningRate(round),
              round >= firstRound ? importance : null);
      update.addTo(model);
    }
    return IntStream.range(0, run.shards().count(importance.length))
        .mapToObj(
            s ->
                LogTensors.encoding(run.definition().getEncoding().getImportance())
                    .encode(
                        importance,
                        run.shards().from(s),
                        run.shards().length(importance.length, s)))
        .toList();
  }
}
