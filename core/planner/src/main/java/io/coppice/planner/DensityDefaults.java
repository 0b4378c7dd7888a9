package io.coppice.planner;

import static io.coppice.run.settings.Settings.DENSITY;
import static io.coppice.run.settings.Settings.MAX_TRAFFIC;
import static io.coppice.run.settings.Settings.POLICY;
import static io.coppice.run.settings.Settings.START_DENSITY;

import io.coppice.common.Diagnostic;
import io.coppice.common.model.Weights;
import io.coppice.common.user.UserError;
import io.coppice.data.Notation;
import io.coppice.pruning.SparseStart;
import io.coppice.run.ImportedNetwork;
import io.coppice.run.TrainingPlan;
import io.coppice.run.policy.Magnitude;
import io.coppice.run.policy.MaskPolicy;
import io.coppice.run.policy.Probing;
import io.coppice.schemas.RecordCopies;
import io.coppice.schemas.TrainingRun;

/**
 * Plans runs that prune single weights down to a size, which the user gives as a density or as a
 * traffic limit. It chooses the densities, and prunes the weights of a file for a sparse start.
 */
final class DensityDefaults {

  private DensityDefaults() {}

  static void choose(RunDraft draft) {
    if (!draft.given().trainsNetwork() || draft.solves()) {
      return;
    }
    TrainingRun run = new DefinitionBuilder(draft).before(POLICY);
    if (run.getModel() != null
        && draft.policy().filter(MaskPolicy::needsDensity).isPresent()
        && draft.get(DENSITY).isPresent()
        && ImportedNetwork.layout(run.getModel()).prunable().isEmpty()) {
      throw UserError.badInput(
          "The network has no weights that can be pruned, because embedding tables and layers with weight_norm stay whole; leave the density out.");
    }
    boolean hasLimit = draft.isPrivate() && draft.get(MAX_TRAFFIC).isPresent();
    boolean hasDensity = draft.get(DENSITY).isPresent();

    if (hasLimit && !hasDensity && draft.policy().filter(MaskPolicy::needsDensity).isPresent()) {
      TrafficLimit.fit(
          draft,
          run,
          density -> chooseDensity(draft, run, density, "the largest that fits the traffic limit"));
    } else if (startsSparse(draft)) {
      chooseDensity(
          draft,
          run,
          draft.get(DENSITY).orElseGet(() -> defaultDensity(draft, run)),
          "the default of probe");
    }
    if (!draft.given().has(POLICY)
        && !draft.continues()
        && draft.is(POLICY, Magnitude.NAME)
        && present(draft, run) == 1) {
      draft.tell(
          Diagnostic.info(
              "The run starts with all weights, because %s, and a sparse start harms trained ones. On untrained weights, --pruning probe saves more traffic.",
              InitialWeights.of(draft, run) == InitialWeights.TRAINED
                  ? "the network has trained or frozen weights"
                  : "Coppice cannot tell whether they are trained"));
    }
    if (draft.given().has(START_DENSITY) && draft.continues()) {
      throw UserError.badInput(
          "Retraining keeps the earlier run's mask; leave %s out.", START_DENSITY);
    }
    if (run.getModel() != null
        && !draft.continues()
        && (startsSparse(draft) || draft.given().has(START_DENSITY))) {
      pruneFile(draft, InitialWeights.of(draft, run), present(draft, run));
    }
  }

  private static boolean startsSparse(RunDraft draft) {
    return draft
        .policy()
        .filter(policy -> policy.needsDensity() && policy.uses(START_DENSITY))
        .isPresent();
  }

  private static double defaultDensity(RunDraft draft, TrainingRun run) {
    double present = present(draft, run);
    double density = present < 1 ? present : Probing.DEFAULT_DENSITY;
    draft.tell(
        Diagnostic.info(
            "The run takes density %s. To choose another size, give --density or --max-traffic.",
            Notation.plain(density, 2)));
    return density;
  }

  /** The density of the earlier run's model or of the user's file; 1 for a new network. */
  static double present(RunDraft draft, TrainingRun run) {
    return draft
        .facts()
        .previous()
        .map(previous -> previous.mask().density())
        .orElseGet(() -> ImportedNetwork.density(run));
  }

  /** The weights of a retraining are placeholders so far, and would count as unpruned. */
  static TrainingPlan withPresentMask(RunDraft draft, TrainingRun run) {
    TrainingRun copy = RecordCopies.of(run);
    if (draft.continues() && !draft.cutsUnits()) {
      copy.getPruning().setStartDensity(present(draft, run));
    }
    return TrainingPlan.of(copy, 0);
  }

  private static void chooseDensity(RunDraft draft, TrainingRun run, double density, String why) {
    draft.choose(DENSITY, density, why);
    if (!startsSparse(draft)) {
      return;
    }
    double present = present(draft, run);
    if (draft.continues()) {
      draft.choose(START_DENSITY, present, "retraining starts from the earlier mask");
    } else if (present < 1 || InitialWeights.of(draft, run) == InitialWeights.TRAINED) {
      draft.choose(
          START_DENSITY,
          Math.min(present, density),
          "trained weights are pruned no further than needed");
    }
  }

  /** Readers prune weights from the seed themselves, but those of a file must travel sparse. */
  private static void pruneFile(RunDraft draft, InitialWeights weights, double present) {
    TrainingRun run = new DefinitionBuilder(draft).build();
    Weights initial = draft.weights().orElseThrow();
    double density = ImportedNetwork.density(run);
    draft.replaceWeights(
        weights == InitialWeights.TRAINED
            ? SparseStart.pruned(initial, density)
            : SparseStart.rescaled(initial, density));
    if (weights == InitialWeights.TRAINED && density < present) {
      draft.tell(
          Diagnostic.warning(
              "sparse-start-of-trained-weights",
              "The network has trained or frozen weights, and pruning before the training can cost them much accuracy. Freezing layers usually saves more traffic (docs/pytorch.md)."));
    } else if (weights != InitialWeights.TRAINED) {
      draft.tell(
          Diagnostic.info(
              "%s. If they are trained, use --pruning magnitude.",
              weights == InitialWeights.UNTRAINED
                  ? "The initial weights look untrained, so they are pruned before the first round"
                  : "The initial weights are pruned and rescaled as if they were untrained"));
    }
  }
}
