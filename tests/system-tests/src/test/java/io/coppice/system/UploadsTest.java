package io.coppice.system;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.within;

import io.coppice.data.BatchSequence;
import io.coppice.data.Dataset;
import io.coppice.learning.training.Evaluator;
import io.coppice.pruning.MagnitudePruning;
import io.coppice.run.RunDefinition;
import io.coppice.run.RunModel;
import io.coppice.run.model.RunModels;
import io.coppice.run.policy.MaskPolicy;
import io.coppice.schemas.LocalTraining;
import io.coppice.schemas.Participation;
import io.coppice.schemas.ProbeLosses;
import io.coppice.schemas.TensorEncoding;
import io.coppice.schemas.TrainingRun;
import io.coppice.schemas.UpdateSubmitted;
import io.coppice.testing.Definitions;
import java.util.Arrays;
import org.junit.jupiter.api.BeforeAll;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.extension.ExtendWith;

/** Compares what agents upload for policies other than PruneFL with a second computation. */
@Tag("slow")
@ExtendWith(SharedCluster.class)
class UploadsTest {

  private static final String AGENT = "agent-0";

  private static LocalCluster cluster;
  private static Dataset own;

  @BeforeAll
  static void open(LocalCluster shared) {
    cluster = shared;
    own = shared.share(AGENT);
  }

  private static RunLog finished(String policy, int rounds, Double density) throws Exception {
    TrainingRun.Builder run =
        TestRuns.tiny(
            policy + "-uploads", rounds, new Participation(1, 1, Definitions.NO_DEADLINE, null));
    run.getPruning().setPolicy(policy);
    run.getPruning().setTargetDensity(density);
    run.getPruning().setReconfigureEvery(1);
    run.getEncoding().setImportance(TensorEncoding.FLOAT32);
    run.getPruning().setDecisions(MaskPolicy.named(policy).schedule(run.build()));
    RunDefinition definition = cluster.define(run.build());
    cluster.startAgent(definition, AGENT);
    return cluster.finish(definition);
  }

  private static int[] samples(RunDefinition run, int round) {
    LocalTraining training = run.definition().getTraining();
    return new BatchSequence(own.size(), run.definition().getSeed(), AGENT)
        .indices(round, training.getLocalSteps(), training.getBatchSize());
  }

  @Test
  void lossesComeFromTheRoundsFirstSamples() throws Exception {
    RunLog log = finished("online", 9, null);
    RunDefinition run = log.run();
    int round = 6;
    UpdateSubmitted submission =
        log.submissions().stream().filter(s -> s.getRound() == round).findFirst().orElseThrow();
    ProbeLosses probe = submission.getProbe();
    RunModel before = RunModels.after(round - 2, cluster.kafka(), run).orElseThrow();
    RunModel now = RunModels.after(round - 1, cluster.kafka(), run).orElseThrow();
    double density = log.masks().get(now.maskVersion()).getProbeDensity();
    Dataset tried = own.subset(Arrays.copyOf(samples(run, round), probe.getSamples()));
    try (Evaluator evaluator = new Evaluator(run.architecture(), run.loss())) {
      assertThat(probe.getSamples()).isEqualTo(5);
      assertThat(probe.getPrevious())
          .isCloseTo(
              evaluator.evaluate(before.parameters(), before.mask(), tried).meanLoss(),
              within(1e-6));
      assertThat(probe.getCurrent())
          .isCloseTo(
              evaluator.evaluate(now.parameters(), now.mask(), tried).meanLoss(), within(1e-6));
      assertThat(probe.getSmaller())
          .isCloseTo(
              evaluator
                  .evaluate(
                      now.parameters(),
                      MagnitudePruning.toDensity(run.layout(), now.parameters(), density),
                      tried)
                  .meanLoss(),
              within(1e-6));
    }
    assertThat(log.submissions().getFirst().getProbe()).isNull();
  }
}
