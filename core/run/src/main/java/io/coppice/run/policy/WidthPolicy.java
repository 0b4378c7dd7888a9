package io.coppice.run.policy;

import static io.coppice.common.Preconditions.checkArgument;

import io.coppice.engine.model.Mask;
import io.coppice.pruning.UnitMasks;
import io.coppice.run.RunDefinition;
import io.coppice.schemas.DecisionSchedule;
import io.coppice.schemas.DecisionUpload;
import io.coppice.schemas.TrainingRun;

/**
 * Lets the network of a table find its width from the partners' validation sums ({@link
 * WidthDecider}).
 */
public final class WidthPolicy implements MaskPolicy {

  public static final String NAME = "width";

  @Override
  public String name() {
    return NAME;
  }

  @Override
  public String summary() {
    return "for tables: adds or removes neurons, as the partners' validation suggests";
  }

  @Override
  public void check(TrainingRun run) {
    PolicyChecks.noInitialPruning(this, run);
    checkArgument(
        RunDefinition.usesValidation(run),
        "Policy width needs algorithm %s: a table, Coppice's own network, and no privacy.epsilon.",
        RunDefinition.TABLE_ALGORITHM);
  }

  @Override
  public DecisionSchedule schedule(TrainingRun run) {
    return new DecisionSchedule(0, 1, run.getRounds() - 1, DecisionUpload.NOTHING);
  }

  @Override
  public int lastPruning(TrainingRun run) {
    return -1;
  }

  @Override
  public Mask initialMask(RunDefinition run, float[] parameters) {
    return UnitMasks.ofWidth(run.architecture().stack(), run.definition().getPruning().getWidth());
  }

  @Override
  public Decider begin(RunDefinition run) {
    return new WidthDecider(run);
  }
}
