package io.coppice.run.policy;

import static io.coppice.common.Preconditions.checkArgument;

import io.coppice.common.model.Mask;
import io.coppice.pruning.UnitMasks;
import io.coppice.pruning.Units;
import io.coppice.run.TrainingPlan;
import io.coppice.schemas.DecisionSchedule;
import io.coppice.schemas.DecisionUpload;
import io.coppice.schemas.TrainingRun;

/**
 * Cuts whole channels of a pretrained network in one round. The algorithm {@code solve} chooses
 * them from sums, and sets their weights to 0; this policy makes the mask of that.
 */
public final class Surgeon implements MaskPolicy {

  public static final String NAME = "surgeon";

  @Override
  public String name() {
    return NAME;
  }

  @Override
  public String summary() {
    return "cuts channels of a pretrained network in one round, and repairs the rest";
  }

  @Override
  public void check(TrainingRun run) {
    checkArgument(
        "solve".equals(run.getAlgorithm()),
        "Policy surgeon needs a pretrained network and algorithm solve; units cuts channels during training.");
  }

  @Override
  public DecisionSchedule schedule(TrainingRun run) {
    return new DecisionSchedule(0, 1, 0, DecisionUpload.NOTHING);
  }

  /** Single zeros, as from an 8-bit file, are not pruned: a repair needs all weights. */
  @Override
  public Mask initialMask(TrainingPlan run, float[] parameters) {
    UnitMasks masks = new UnitMasks(Units.of(run.architecture().stack()), run.layout());
    return masks.mask(masks.active(Mask.ofNonZero(run.layout(), parameters)));
  }

  @Override
  public Decider begin(TrainingPlan run) {
    return round -> PruningDecision.of(initialMask(run, round.parameters()), "pruned");
  }
}
