package io.coppice.run.policy;

import static io.coppice.common.Preconditions.checkArgument;

import io.coppice.pruning.Lamp;
import io.coppice.run.TrainingPlan;
import io.coppice.schemas.DecisionSchedule;
import io.coppice.schemas.DecisionUpload;
import io.coppice.schemas.TrainingRun;
import java.util.Map;

/**
 * Prunes to a given density by {@link Lamp}, after each round in the first third of a run. It
 * starts at once, because dense rounds cost most. It reads only the public model, so partners
 * upload nothing for it, and it spends no privacy budget.
 */
public final class Magnitude implements MaskPolicy {

  public static final String NAME = "magnitude";

  /** Two rounds to prune, and four to recover. */
  public static final int MIN_ROUNDS = 6;

  @Override
  public String name() {
    return NAME;
  }

  @Override
  public String summary() {
    return "early, layer-adaptive magnitude pruning to a given density";
  }

  @Override
  public boolean needsDensity() {
    return true;
  }

  @Override
  public void check(TrainingRun run) {
    PolicyChecks.targetDensity(this, run);
    PolicyChecks.noInitialPruning(this, run);
    checkArgument(
        run.getRounds() >= MIN_ROUNDS,
        "Policy magnitude needs at least %d rounds, not %d, so that the model can recover from pruning.",
        MIN_ROUNDS,
        run.getRounds());
  }

  @Override
  public DecisionSchedule schedule(TrainingRun run) {
    int decisions = (int) Math.round(run.getRounds() / 3.0);
    return new DecisionSchedule(0, 1, decisions - 1, DecisionUpload.NOTHING);
  }

  @Override
  public Decider begin(TrainingPlan run) {
    return this::decide;
  }

  /** Each decision keeps the same share. StrictMath gives an auditor's machine the same bits. */
  private PruningDecision decide(RoundOutcome round) {
    double target = PolicyChecks.targetDensity(this, round.run().definition());
    int later = round.run().decisions().last() - round.round();
    double density =
        target * StrictMath.pow(round.mask().density() / target, later / (later + 1.0));
    return PruningDecision.of(Lamp.prune(round.mask(), round.parameters(), density), "pruned")
        .with(Map.of("bound", density));
  }
}
