package io.coppice.planner;

import static io.coppice.run.settings.Settings.HALF_LIFE;
import static io.coppice.run.settings.Settings.IMPORTANCE_ROUNDS;
import static io.coppice.run.settings.Settings.MAX_DECREASE;
import static io.coppice.run.settings.Settings.RECONFIGURE_EVERY;

import io.coppice.common.Diagnostic;
import io.coppice.common.Figures;
import io.coppice.common.model.ParameterLayout;
import io.coppice.common.model.ParameterTensor;
import io.coppice.data.Notation;
import io.coppice.learning.onnx.OnnxNetwork;
import io.coppice.run.ImportedNetwork;
import io.coppice.run.Setting;
import io.coppice.run.TrainingPlan;
import io.coppice.run.policy.MaskPolicy;
import io.coppice.run.view.RunCosts;
import io.coppice.schemas.TrainingRun;
import java.util.List;
import java.util.Objects;
import java.util.Optional;
import java.util.stream.Stream;

/** Tells the user where a run prunes less, or otherwise, than its settings suggest. */
public final class PruningWarnings {
  /** The code of the warning that a warm start makes needless. */
  public static final String TOO_SHORT = "too-short-to-prune";

  /** Pruning is not worthwhile if it saves less than this fraction of the upload. */
  private static final double MIN_SAVING = 0.15;

  private PruningWarnings() {}

  /** Warns if the model is sparser than the target, and the policy regrows no weights. */
  static Optional<Diagnostic> sparserAlready(RunDraft draft, TrainingRun run) {
    MaskPolicy policy = MaskPolicy.of(run);
    if (!policy.needsDensity()) {
      return Optional.empty();
    }
    double start = DensityDefaults.present(draft, run);
    TrainingPlan plan = TrainingPlan.of(run, 0);
    double end = policy.densityAfter(plan, plan.decisions().last(), start).most();
    // The margin allows for rounding to whole weights.
    if (end > 0.99 * run.getPruning().getTargetDensity()) {
      return Optional.empty();
    }
    return Optional.of(
        Diagnostic.warning(
            "sparser-already",
            "The model keeps its density of %.2g, because pruned weights do not return. For a higher one, start from the unpruned network.",
            start));
  }

  /** Warns of settings that the user has changed, but that only other policies use. */
  static Stream<Diagnostic> unusedSettings(RunDraft draft, TrainingRun run) {
    MaskPolicy policy = MaskPolicy.of(run);
    if (draft.facts().purpose() == Purpose.COMPARISON) {
      return Stream.empty();
    }
    return Stream.<Setting<?>>of(RECONFIGURE_EVERY, MAX_DECREASE, HALF_LIFE, IMPORTANCE_ROUNDS)
        .filter(setting -> !policy.uses(setting) && draft.isChanged(setting, run))
        .map(setting -> new DefinitionBuilder(draft).unused(setting, policy.name()))
        .map(sentence -> Diagnostic.warning("unused-setting", "%s", sentence));
  }

  /** Warns if a run starts sparse, but partners must build the dense network to store its model. */
  static Optional<Diagnostic> aboutOldOperatorSet(TrainingRun definition) {
    TrainingPlan run = TrainingPlan.of(definition, 0);
    if (!run.startsSparse()
        || definition.getModel() == null
        || !run.hasLayers()
        || run.architecture().onnx() == null
        || OnnxNetwork.of(run.architecture().onnx()).canOmitZeros()) {
      return Optional.empty();
    }
    return Optional.of(
        Diagnostic.warning(
            "old-operator-set",
            "The ONNX file's operator set is older than 11, so the model's file must store every pruned weight. Partners then need more memory than estimated. Export the network with operator set 11 or later."));
  }

  /** Says that frozen tensors stay whole; empty if the run has none, or prunes nothing. */
  static Optional<Diagnostic> aboutFrozenTensors(TrainingRun definition) {
    TrainingPlan run = TrainingPlan.of(definition, 0);
    // Non-persistent buffers, whose names end with their shape, are no weights.
    boolean hasFrozen =
        definition.getModel() != null
            && definition.getModel().getFrozen().stream()
                .anyMatch(tensor -> !tensor.getName().endsWith("]"));
    if (!hasFrozen || (run.prunesNothing() && !run.startsSparse())) {
      return Optional.empty();
    }
    String scope =
        "Frozen tensors are neither sent nor pruned, so the density refers only to %s."
            .formatted(Figures.count(run.layout().prunableSize(), "trainable weight"));
    boolean hasAdapters =
        run.layout().tensors().stream()
            .anyMatch(tensor -> tensor.layer().matches("(?i).*(lora|adapter|ia3).*"));
    return Optional.of(
        hasAdapters
            ? Diagnostic.warning(
                "pruned-adapters",
                "%s Pruning adapters can cost much accuracy, and the merged model has no zeros. To send less, lower their rank instead.",
                scope)
            : Diagnostic.info(scope));
  }

  /** Names the large tensors that a run leaves whole; empty if it has none, or prunes nothing. */
  static Optional<Diagnostic> aboutWholeTensors(TrainingRun definition) {
    TrainingPlan run = TrainingPlan.of(definition, 0);
    if (run.prunesNothing() && !run.startsSparse()) {
      return Optional.empty();
    }
    ParameterLayout layout = run.layout();
    List<ParameterTensor> whole = layout.unprunableWeights();
    if (whole.isEmpty()) {
      return Optional.empty();
    }
    double density =
        Objects.requireNonNullElse(
            definition.getPruning().getTargetDensity(), ImportedNetwork.density(definition));
    return Optional.of(
        Diagnostic.warningOrInfo(
            layout.weightsLeft(0) > 0.5,
            "mostly-unprunable",
            "Some large tensors are never pruned: %s. They hold %.0f %% of the weights, and the density refers only to the others%s.%s",
            Figures.list(whole.stream().map(ParameterTensor::layer).toList(), 3),
            100 * layout.weightsLeft(0),
            density == 1
                ? ""
                : ", so density %s leaves %.0f %% of all weights"
                    .formatted(Notation.plain(density, 2), 100 * layout.weightsLeft(density)),
            run.hasLayers()
                ? ""
                : " Embedding tables and layers with weight_norm travel whole in each round, unless you freeze them."));
  }

  /**
   * Warns if a run is too short for a slow policy to save much traffic, even at its fastest rate of
   * pruning.
   */
  static Optional<Diagnostic> tooShort(TrainingPlan run) {
    if (!MaskPolicy.of(run.definition()).prunesSlowly()
        || ImportedNetwork.density(run.definition()) < 1) {
      return Optional.empty();
    }
    int rounds = run.definition().getRounds();
    double saving = RunCosts.bestUploadSaving(run);
    return saving >= MIN_SAVING
        ? Optional.empty()
        : Optional.of(
            Diagnostic.warning(
                TOO_SHORT,
                "This run is too short for policy %s: with %s in %s, it saves %s of the upload. Use more --rounds, or give --density instead of --pruning.",
                run.definition().getPruning().getPolicy(),
                Figures.count(run.decisions().count(), "pruning step"),
                Figures.count(rounds, "round"),
                saving > 0 ? "at most " + (int) Math.ceil(100 * saving) + " %" : "none"));
  }
}
