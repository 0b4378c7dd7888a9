package io.coppice.run.policy;

import static io.coppice.common.Preconditions.checkArgument;

import io.coppice.common.Figures;
import io.coppice.common.model.Mask;
import io.coppice.common.model.Weights;
import io.coppice.engine.nn.Architecture;
import io.coppice.learning.solve.CuttableChannels;
import io.coppice.learning.solve.CuttableChannels.Scope;
import io.coppice.pruning.UnitMasks;
import io.coppice.pruning.Units;
import io.coppice.run.Algorithm;
import io.coppice.run.Setting;
import io.coppice.run.TrainingPlan;
import io.coppice.run.settings.Settings;
import io.coppice.schemas.DecisionSchedule;
import io.coppice.schemas.DecisionUpload;
import io.coppice.schemas.TrainingRun;
import java.util.List;
import java.util.Optional;

/**
 * The policy {@code shrink}: removes whole channels of a pretrained network in one round. The
 * algorithm {@code solve} chooses the channels from the agents' summed statistics, and sets their
 * weights to 0. This policy only turns those zeros into a mask.
 */
public sealed class Shrink implements MaskPolicy permits Surgeon {

  public static final String NAME = "shrink";

  @Override
  public String name() {
    return NAME;
  }

  @Override
  public String summary() {
    return "cuts channels of a pretrained network in one round, and repairs the rest";
  }

  @Override
  public String describe(TrainingPlan run) {
    int refits = run.lastRound() - 1;
    return "Pruning removes whole channels%s. Choosing them costs extra upload, but the model gets smaller and faster."
        .formatted(
            refits > 0
                ? " in round 0, and then %s each refit one layer"
                    .formatted(Figures.count(refits, "round"))
                : "");
  }

  @Override
  public Removal removes() {
    return Removal.SOLVED_CHANNELS;
  }

  @Override
  public Scope scope() {
    return Scope.ALL;
  }

  @Override
  public List<Setting<?>> settings() {
    return List.of(Settings.MAX_SIZE, Settings.MAX_MACS);
  }

  @Override
  public Optional<Smallest> smallest(Architecture network) {
    CuttableChannels channels = new CuttableChannels(network.stack(), scope());
    return Optional.of(new Smallest(channels.smallest(), channels.obstacles()));
  }

  @Override
  public void check(TrainingRun run) {
    checkArgument(
        Algorithm.of(run).solvesHead(),
        "This policy needs a pretrained network that gets a new head; use --pruning units, which cuts channels during training.");
  }

  @Override
  public DecisionSchedule schedule(TrainingRun run) {
    return new DecisionSchedule(0, 1, 0, DecisionUpload.NOTHING);
  }

  /**
   * Prunes only the channels whose weights are all zero. Single zeros, which are common in 8-bit
   * files, stay active, because the algorithm adjusts all remaining weights to make up for a
   * removed channel.
   */
  @Override
  public Mask initialMask(TrainingPlan run, Weights initial) {
    UnitMasks masks = new UnitMasks(Units.of(run.architecture().stack()), run.layout());
    return masks.mask(masks.active(Mask.ofNonZero(run.layout(), initial.dense())));
  }

  @Override
  public Decider begin(TrainingPlan run) {
    return round -> PruningDecision.of(initialMask(run, round.after()), "pruned");
  }
}
