package io.coppice.run.policy;

import io.coppice.common.model.Mask;
import io.coppice.common.model.ParameterLayout;
import io.coppice.common.model.Weights;
import io.coppice.pruning.CostModel;
import io.coppice.run.TestRecords;
import io.coppice.run.TrainingPlan;
import io.coppice.schemas.Architecture;
import io.coppice.schemas.CostCoefficients;
import io.coppice.schemas.Evaluation;
import io.coppice.schemas.EvaluationMode;
import io.coppice.schemas.Participation;
import io.coppice.schemas.TrainingRun;
import io.coppice.schemas.TrustedRecords;
import io.coppice.testing.Definitions;
import java.util.List;

/**
 * Definitions and rounds for policies. Their layouts are so small that masks can be worked out by
 * hand.
 */
final class PolicyRun {

  static {
    TrustedRecords.register();
  }

  private PolicyRun() {}

  /**
   * 1000 rounds, evaluated every 10, reconfigured every 50, learning rate 0.5; still without
   * schedule.
   */
  static TrainingRun.Builder definition(String policy, Double targetDensity) {
    TrainingRun.Builder run =
        Definitions.run("run")
            .setSeed(7)
            .setArchitecture(new Architecture("mlp", List.of(1, 8, 8), 3, null, null, null, false))
            .setTraining(Definitions.training(5, 20, 0.5, 1.0))
            .setRounds(1000)
            .setParticipation(new Participation(1, 1, 1000L, null))
            .setEvaluation(new Evaluation(10, EvaluationMode.CENTRAL, 0))
            .setCost(new CostCoefficients("paper", 1.0, 1.0, List.of(1.0, 1.0, 1.0), null));
    run.getPruning().setPolicy(policy);
    run.getPruning().setReconfigureEvery(50);
    run.getPruning().setTargetDensity(targetDensity);
    return run;
  }

  /** The definition with the schedule of its policy, of a model of this layout. */
  static TrainingPlan scheduled(TrainingRun.Builder definition, ParameterLayout layout) {
    TrainingRun draft = definition.build();
    MaskPolicy policy = MaskPolicy.named(draft.getPruning().getPolicy());
    policy.check(draft);
    draft.getPruning().setDecisions(policy.schedule(draft));
    return of(draft, layout);
  }

  static TrainingPlan of(TrainingRun run, ParameterLayout layout) {
    return TestRecords.withLayout(run, layout);
  }

  static ParameterLayout layout(int... weights) {
    ParameterLayout.Builder layout = ParameterLayout.builder();
    for (int l = 0; l < weights.length; l++) {
      layout.weight("w" + l, List.of(1, weights[l]));
    }
    return layout.build();
  }

  /** A round that costs 5 ms per weight and 1 s on top. */
  static RoundOutcome round(
      TrainingPlan run, int round, Mask mask, float[] parameters, float[] upload) {
    double[] seconds = new double[run.layout().prunable().size()];
    java.util.Arrays.fill(seconds, 0.004);
    Weights model = Weights.ofDense(mask, parameters);
    return new RoundOutcome(
        run,
        new CostModel("test", 1, 0.001, seconds),
        round,
        model,
        Weights.zeros(mask),
        model,
        upload);
  }
}
