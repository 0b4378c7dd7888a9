package io.coppice.run.policy.example;

import io.coppice.common.model.Mask;
import io.coppice.common.model.RandomMask;
import io.coppice.common.model.Weights;
import io.coppice.common.random.SplitMix64;
import io.coppice.run.TrainingPlan;
import io.coppice.run.policy.Decider;
import io.coppice.run.policy.DensityRange;
import io.coppice.run.policy.MaskPolicy;
import io.coppice.run.policy.PruningDecision;
import io.coppice.run.policy.RoundOutcome;
import io.coppice.schemas.DecisionSchedule;
import io.coppice.schemas.DecisionUpload;
import io.coppice.schemas.TrainingRun;

/** Random weights, replaced from time to time: a baseline for policies that look at the model. */
public final class RandomSparse implements MaskPolicy {

  @Override
  public String name() {
    return "random-sparse";
  }

  @Override
  public String summary() {
    return "random weights of a given density, redrawn at every decision";
  }

  /** Takes the density from --density, or in a comparison from the prunefl run. */
  @Override
  public boolean needsDensity() {
    return true;
  }

  @Override
  public DecisionSchedule schedule(TrainingRun run) {
    int every = run.getPruning().getReconfigureEvery();
    return new DecisionSchedule(every, every, run.getRounds() - 1, DecisionUpload.NOTHING);
  }

  @Override
  public Mask initialMask(TrainingPlan run, Weights initial) {
    return draw(run, -1);
  }

  @Override
  public double initialDensity(TrainingPlan run) {
    return run.definition().getPruning().getTargetDensity();
  }

  @Override
  public DensityRange densityAfter(TrainingPlan run, int round, double before) {
    return DensityRange.exactly(initialDensity(run));
  }

  @Override
  public Decider begin(TrainingPlan run) {
    return RandomSparse::decide;
  }

  private static PruningDecision decide(RoundOutcome round) {
    return PruningDecision.of(draw(round.run(), round.round()), "drawn");
  }

  /** Depends only on the definition and the round, so a replay of the log draws the same mask. */
  private static Mask draw(TrainingPlan run, int round) {
    return RandomMask.of(
        run.layout(),
        run.definition().getPruning().getTargetDensity(),
        SplitMix64.seed(run.definition().getSeed(), SplitMix64.seed("random-sparse"), round));
  }
}
