package io.coppice.run.policy;

import io.coppice.pruning.Snip;
import io.coppice.run.TrainingPlan;
import io.coppice.schemas.DecisionSchedule;
import io.coppice.schemas.DecisionUpload;
import io.coppice.schemas.TrainingRun;

/**
 * The policy {@code snip}: prunes once, after round 0, to a given density. It keeps the weights
 * with the largest product of value and gradient ({@link Snip}).
 */
public final class SnipPolicy implements MaskPolicy {

  @Override
  public String name() {
    return "snip";
  }

  @Override
  public String summary() {
    return "pruning once after round 0, by connection sensitivity";
  }

  @Override
  public boolean needsDensity() {
    return true;
  }

  @Override
  public DecisionSchedule schedule(TrainingRun run) {
    return new DecisionSchedule(0, 1, 0, DecisionUpload.NOTHING);
  }

  /** If the model has fewer active weights than the target, all its weights become active. */
  @Override
  public DensityRange densityAfter(TrainingPlan run, int round, double before) {
    double target = PolicyChecks.targetDensity(this, run.definition());
    return DensityRange.exactly(before < target ? 1 : target);
  }

  @Override
  public Decider begin(TrainingPlan run) {
    return this::decide;
  }

  private PruningDecision decide(RoundOutcome round) {
    return PruningDecision.of(
        Snip.decide(
            round.run().layout(),
            round.before(),
            round.delta(),
            round.run().learningRate(round.round()),
            PolicyChecks.targetDensity(this, round.run().definition())),
        "pruned");
  }
}
