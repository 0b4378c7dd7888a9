package io.coppice.planner;

import static io.coppice.run.settings.Settings.CLASSES;
import static io.coppice.run.settings.Settings.DENSITY;
import static io.coppice.run.settings.Settings.KEEPS_LAYERS;
import static io.coppice.run.settings.Settings.MAX_TRAFFIC;
import static io.coppice.run.settings.Settings.NETWORK;
import static io.coppice.run.settings.Settings.POLICY;
import static io.coppice.run.settings.Settings.RECONFIGURE_EVERY;
import static io.coppice.run.settings.Settings.START_DENSITY;

import io.coppice.common.Figures;
import io.coppice.data.DataKind;
import io.coppice.engine.nn.Architecture;
import io.coppice.protocol.RunDefinition;
import io.coppice.pruning.Units;
import io.coppice.run.Choice;
import io.coppice.run.ImportedNetwork;
import io.coppice.run.SizeLimit;
import io.coppice.run.TrainingPlan;
import io.coppice.run.policy.Magnitude;
import io.coppice.run.policy.MaskPolicy;
import io.coppice.run.policy.Probing;
import io.coppice.run.policy.Shrink;
import io.coppice.run.policy.UnitPruning;
import io.coppice.run.view.RunCosts;
import io.coppice.schemas.RecordCopies;
import io.coppice.schemas.TrainingRun;
import java.util.Optional;

/**
 * Chooses the pruning policy from the size that the user gives. The choice is the same in open,
 * private and noisy runs. docs/policies.md has the table, and a policy that the user names wins.
 */
final class PolicyChoice {
  /** The density whose saving an unpruned run is told of. Most networks tolerate it. */
  private static final double MILD_DENSITY = 0.3;

  /** With more classes, a network for a table must train before it loses neurons. */
  private static final int FEW_CLASSES = 5;

  /** With more weights, each unpruned round takes minutes on a slow link. */
  private static final int MANY_WEIGHTS = 1_000_000;

  private static final Choice<Integer> AT_ONCE =
      new Choice<>(RECONFIGURE_EVERY, 1, "it is cut in the first three rounds");

  private PolicyChoice() {}

  static void choose(RunDraft draft) {
    if (!draft.given().trainsNetwork()) {
      return;
    }
    TrainingRun run = new DefinitionBuilder(draft).before(POLICY);
    try {
      bySize(draft, run).ifPresent(draft::choose);
      if (draft.cutsUnits() && isCutAtOnce(run)) {
        draft.choose(AT_ONCE);
      }
      if (draft.cutsUnits() && !Units.of(TrainingPlan.graph(run).stack()).parts().isEmpty()) {
        draft.choose(KEEPS_LAYERS, true, "a cut could otherwise empty a layer");
      }
    } catch (IllegalArgumentException _) {
      // The network does not fit its data, and the validator will say why.
    }
  }

  /** The table. Without a size, it is empty: nothing is pruned, or retraining keeps its rule. */
  private static Optional<Choice<String>> bySize(RunDraft draft, TrainingRun run) {
    if (SizeLimitDefaults.needsCut(draft, run)) {
      String policy = draft.solves() ? Shrink.NAME : UnitPruning.NAME;
      return policy(policy, "the network exceeds the size limit");
    }
    if (!draft.solves() && (draft.get(DENSITY).isPresent() || draft.get(MAX_TRAFFIC).isPresent())) {
      return Optional.of(forDensity(draft, run));
    }
    if (SizeLimit.of(run).isSet()) {
      return policy(RunDefinition.NO_PRUNING, "the network fits the size limit");
    }
    if (draft.solves() && !draft.continues()) {
      return Pretrained.staysWhole(draft)
          ? policy(RunDefinition.NO_PRUNING, "the network has no channels to spare")
          : policy(Shrink.NAME, "one round cuts channels; one more solves the head");
    }
    return Optional.empty();
  }

  private static Choice<String> forDensity(RunDraft draft, TrainingRun run) {
    return InitialWeights.of(draft, run) == InitialWeights.UNTRAINED
        ? new Choice<>(POLICY, Probing.NAME, "the weights are untrained, so they can start sparse")
        : new Choice<>(POLICY, Magnitude.NAME, "a sparse start would harm trained weights");
  }

  private static Optional<Choice<String>> policy(String name, String why) {
    return Optional.of(new Choice<>(POLICY, name, why));
  }

  /** Whether a new network loses its units before it has trained, which saves the most traffic. */
  private static boolean isCutAtOnce(TrainingRun run) {
    if (run.getModel() != null) {
      return false;
    }
    Architecture network = TrainingPlan.architecture(run);
    return TrainingPlan.dataKind(run) == DataKind.IMAGES
        ? network.layout().prunableSize() > MANY_WEIGHTS
        : network.classes() <= FEW_CLASSES;
  }

  /**
   * Says in one line what a size would save. It is empty unless the run trains a whole new network,
   * because the user has given neither a size nor a policy.
   */
  static Optional<String> hint(RunDraft draft, TrainingRun run) {
    if (!draft.given().trainsNetwork()
        || draft.isDecided(POLICY)
        || ImportedNetwork.density(run) < 1
        || TrainingPlan.of(run, 0).layout().prunable().isEmpty()) {
      return Optional.empty();
    }
    MaskPolicy policy =
        MaskPolicy.named(forDensity(draft, new DefinitionBuilder(draft).before(POLICY)).value());
    TrainingRun pruned = RecordCopies.of(run);
    pruned.setRounds(Math.max(run.getRounds(), policy.minRounds()));
    double whole = traffic(pruned);
    pruned.getPruning().setPolicy(policy.name());
    pruned.getPruning().setTargetDensity(MILD_DENSITY);
    pruned.getPruning().setStartDensity(Defaults.of(START_DENSITY, pruned));
    pruned.getPruning().setDecisions(policy.schedule(pruned));
    long percent = Math.round(100 * (1 - traffic(pruned) / whole));
    if (percent < 1) {
      return Optional.of(
          "The network is not pruned. It is too small for --density to save traffic.");
    }
    return Optional.of(
        "The network is not pruned. With %s--density %s%s, a partner would save about %d %% of its traffic, but may lose accuracy.%s"
            .formatted(
                // Unless it is named, a density replaces this network by a larger one.
                draft
                    .chosen(NETWORK)
                    .filter(name -> NETWORK.is(run, name) && ImageDefaults.NAMES.contains(name))
                    .map("--model %s "::formatted)
                    .orElse(""),
                MILD_DENSITY,
                run.getRounds() < pruned.getRounds()
                    ? " and " + Figures.count(pruned.getRounds(), "round")
                    : "",
                percent,
                advice(run)));
  }

  private static double traffic(TrainingRun run) {
    TrainingPlan plan = TrainingPlan.of(run, 0);
    return RunCosts.most(plan).partner(plan).total();
  }

  private static String advice(TrainingRun run) {
    if (!ImportedNetwork.hasLayers(run)) {
      return " Pretrained networks and transformers tolerate little pruning, and Flower clients cannot prune.";
    }
    boolean suitsUnits =
        NETWORK.is(run, Architecture.CONV1D)
            || (NETWORK.is(run, Architecture.SHALLOW) && CLASSES.is(run, 2));
    return suitsUnits && run.getModel() == null && run.getRounds() >= new UnitPruning().minRounds()
        ? " On such data, --pruning units usually halves the updates, and keeps the score."
        : "";
  }
}
