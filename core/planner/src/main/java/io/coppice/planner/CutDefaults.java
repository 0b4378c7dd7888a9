package io.coppice.planner;

import static io.coppice.run.settings.Settings.POLICY;
import static io.coppice.run.settings.Settings.ROUNDS;

import io.coppice.engine.nn.LayerSpec;
import io.coppice.engine.nn.LayerStack;
import io.coppice.pruning.Obstacle;
import io.coppice.run.SizeLimit;
import io.coppice.run.TrainingPlan;
import io.coppice.run.policy.MaskPolicy;
import io.coppice.run.policy.SolveRounds;
import io.coppice.schemas.TrainingRun;
import java.util.ArrayList;
import java.util.List;
import java.util.Optional;

/** Decides whether a pretrained network is refitted after its cut, and says what goes. */
final class CutDefaults {

  /**
   * The refit pays if wide kernels have at least this share of the multiplications. The cut itself
   * repairs a pointwise convolution nearly as well, for far less traffic.
   */
  private static final double WIDE_KERNELS = 2.0 / 3;

  private CutDefaults() {}

  static void choose(RunDraft draft) {
    if (!draft.solves() || draft.get(POLICY).filter(MaskPolicy::cutsAllChannels).isEmpty()) {
      return;
    }
    TrainingRun run = new DefinitionBuilder(draft).before(POLICY);
    if (!SizeLimit.of(run).isSet()) {
      return;
    }
    try {
      SolveRounds rounds = new SolveRounds(run);
      // A retraining cuts only the few channels that make room for new classes.
      if (!isAtItsSize(draft, run) && hasWideKernels(TrainingPlan.architecture(run).stack())) {
        draft.choose(ROUNDS, rounds.withRefit(), "after the cut, each round refits one layer");
      }
    } catch (IllegalArgumentException _) {
      // The network cannot be solved, and the validator will say why.
    }
  }

  /** What a user's network with a new head loses to fit a size limit, and what it cannot lose. */
  static Optional<String> describe(RunDraft draft, TrainingRun run) {
    if (!draft.solves() || !SizeLimit.of(run).isSet() || Pretrained.unfitFile(draft).isEmpty()) {
      return Optional.empty();
    }
    List<String> sentences = new ArrayList<>(draft.newHead().shortening().stream().toList());
    TrainingPlan plan = TrainingPlan.of(run, 0);
    if (!plan.prunesNothing()) {
      sentences.add(MaskPolicy.of(run).describe(plan));
      sentences.addAll(Obstacle.explain(new SolveRounds(run).channels().obstacles()));
    }
    return sentences.stream().reduce((text, more) -> text + System.lineSeparator() + more);
  }

  private static boolean isAtItsSize(RunDraft draft, TrainingRun run) {
    return draft.facts().previous().stream()
        .anyMatch(
            previous -> SizeLimit.of(previous.source().definition()).equals(SizeLimit.of(run)));
  }

  private static boolean hasWideKernels(LayerStack network) {
    long wide = 0;
    for (LayerStack.Placed placed : network.parameterised()) {
      if (placed.layer() instanceof LayerSpec.Convolution own
          && own.rows().size() * own.columns().size() > 1) {
        wide += (long) own.fanIn(placed.input()) * own.output(placed.input()).size();
      }
    }
    return wide >= WIDE_KERNELS * network.multiplications();
  }
}
