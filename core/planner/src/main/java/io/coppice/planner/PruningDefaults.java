package io.coppice.planner;

import static io.coppice.run.settings.Settings.DENSITY;
import static io.coppice.run.settings.Settings.HALF_LIFE;
import static io.coppice.run.settings.Settings.IMPORTANCE_ROUNDS;
import static io.coppice.run.settings.Settings.MAX_DECREASE;
import static io.coppice.run.settings.Settings.MAX_DENSITY;
import static io.coppice.run.settings.Settings.POLICY;
import static io.coppice.run.settings.Settings.RECONFIGURE_EVERY;
import static io.coppice.run.settings.Settings.ROUNDS;
import static io.coppice.run.settings.Settings.SHARE;

import io.coppice.common.Diagnostic;
import io.coppice.common.Figures;
import io.coppice.data.DataKind;
import io.coppice.engine.nn.Architecture;
import io.coppice.engine.nn.LayerStack;
import io.coppice.protocol.RunDefinition;
import io.coppice.run.Choice;
import io.coppice.run.ImportedNetwork;
import io.coppice.run.Setting;
import io.coppice.run.SizeLimit;
import io.coppice.run.TrainingPlan;
import io.coppice.run.policy.MaskPolicy;
import io.coppice.run.policy.MaskPolicy.Removal;
import io.coppice.run.policy.PruneFl;
import io.coppice.run.policy.UnitPruning;
import io.coppice.run.settings.Settings;
import io.coppice.run.view.RunCosts;
import io.coppice.schemas.TrainingRun;
import java.util.List;
import java.util.Optional;
import java.util.stream.Stream;

/**
 * Chooses the default pruning for secure aggregation and for small data. It removes ("cuts") whole
 * neurons and channels ("units"), because that needs only the published aggregates, and shrinks
 * both updates and exported files. docs/policies.md lists the defaults.
 */
final class PruningDefaults {

  /**
   * Pruning is not worthwhile if it saves less than this fraction of the network's cost or of the
   * upload.
   */
  private static final double MIN_SAVING = 0.15;

  /**
   * From this many rounds on, PruneFL saves more traffic than uploading its importance scores
   * costs.
   */
  static final int PRUNEFL_ROUNDS = 100;

  /**
   * Up to this many classes, a tabular network is pruned from the first round. With more, it must
   * train first.
   */
  private static final int FEW_CLASSES = 5;

  static final int MANY_CLASSES = 10;

  private static final Choice<Integer> AT_ONCE =
      new Choice<>(RECONFIGURE_EVERY, 1, "it is cut in the first three rounds");

  private static final MaskPolicy UNITS = new UnitPruning();

  private PruningDefaults() {}

  static void choose(RunDraft draft) {
    if (!draft.given().trainsNetwork()
        || draft.solves()
        || (draft.validatesEachRound() && !draft.cutsUnits())
        || draft.chosen(POLICY).isPresent()) {
      return;
    }
    TrainingRun run = new DefinitionBuilder(draft).before(POLICY);

    // Small data get few rounds. Then PruneFL would save next to nothing.
    boolean isSmall = draft.chosen(ROUNDS).filter(rounds -> rounds < PRUNEFL_ROUNDS).isPresent();
    boolean isUsual =
        draft.hasDifferentialPrivacy() ? NoiseDefaults.areIn(run) : draft.isPrivate() || isSmall;
    if (isUsual || Settings.isTiny(run)) {
      try {
        take(draft, of(run));
      } catch (IllegalArgumentException _) {
        // The network does not fit its data, and the validator will say why.
      }
    }
    boolean isUnasked = !draft.given().has(POLICY, DENSITY, MAX_DENSITY);
    if (isUnasked
        && !draft.cutsUnits()
        && InitialWeights.of(draft, run) == InitialWeights.TRAINED) {
      take(draft, none("the weights are trained already, so they are pruned only on request"));
    }
  }

  /**
   * Applies a pruning policy (the first choice) and its settings, unless the user has named a
   * policy that removes something else, such as weights instead of units.
   */
  static void take(RunDraft draft, List<Choice<?>> choices) {
    Removal planned = MaskPolicy.named(choices.getFirst().text()).removes();
    if (draft.given().get(POLICY).map(MaskPolicy::named).stream()
        .allMatch(given -> given.removes() == planned)) {
      choices.forEach(draft::choose);
    }
  }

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

  /**
   * Warns of settings for PruneFL in a run that has got another policy by default, or because it is
   * private.
   */
  static Stream<Diagnostic> unusedSettings(RunDraft draft, TrainingRun run) {
    MaskPolicy policy = MaskPolicy.of(run);
    if (draft.facts().purpose() == Purpose.COMPARISON) {
      return Stream.empty();
    }
    return Stream.<Setting<?>>of(RECONFIGURE_EVERY, MAX_DECREASE, HALF_LIFE, IMPORTANCE_ROUNDS)
        .filter(setting -> !policy.uses(setting))
        .filter(
            setting ->
                (draft.isPrivate() || !draft.given().has(POLICY)) && draft.isChanged(setting, run))
        .map(setting -> new DefinitionBuilder(draft).unused(setting, policy.name()))
        .map(sentence -> Diagnostic.warning("unused-setting", "%s", sentence));
  }

  /**
   * Returns the default pruning policy, followed by its settings.
   *
   * @param run a partial definition in which data, network and rounds are already set
   */
  static List<Choice<?>> of(TrainingRun run) {
    if (SizeLimit.of(run).isSet() && ImportedNetwork.hasLayers(run)) {
      return withinSizeLimit(run, TrainingPlan.architecture(run).stack());
    }
    if (Settings.isTiny(run)) {
      return none("the network is small already");
    }
    if (run.getRounds() < UNITS.minRounds()) {
      return none("cutting units needs at least " + UNITS.minRounds() + " rounds");
    }
    if (run.getModel() != null
        && (FineTuning.isExported(run) || ImportedNetwork.density(run) < 1)) {
      return none("the model is trained or pruned already, so it keeps its size");
    }
    if (!ImportedNetwork.hasLayers(run)) {
      return fallback(run, "cutting units needs the network's layers as an ONNX file");
    }
    Architecture network = TrainingPlan.architecture(run);
    return UnitPruning.leastCost(network) > 1 - MIN_SAVING
        ? fallback(run, "the network has hardly any channels or neurons to cut")
        : cut(run, network);
  }

  /**
   * Like {@link #of}, under limits on the model's size or multiplications.
   *
   * @param start the network's layers, without the units that earlier runs have pruned
   */
  static List<Choice<?>> withinSizeLimit(TrainingRun run, LayerStack start) {
    if (SizeLimit.ofNetwork(run).holds(start)) {
      return none("the network fits the size limit");
    }
    Choice<?> policy = new Choice<>(POLICY, UnitPruning.NAME, "the network exceeds the size limit");
    return run.getModel() == null && isCutAtOnce(run, TrainingPlan.architecture(run))
        ? List.of(policy, AT_ONCE)
        : List.of(policy);
  }

  /** Whether a run with structured pruning has the default target size. */
  static boolean areIn(TrainingRun run) {

    if (RunDefinition.hasDifferentialPrivacy(run)) {
      return NoiseDefaults.areIn(run) && SHARE.is(run, 0.5) && RECONFIGURE_EVERY.is(run, 1);
    }
    return run.getPrivacy() != null
        && of(run).stream().anyMatch(choice -> choice.setting().equals(SHARE) && choice.isIn(run));
  }

  private static List<Choice<?>> cut(TrainingRun run, Architecture network) {
    boolean areImages = TrainingPlan.dataKind(run) == DataKind.IMAGES;
    if (!areImages && network.classes() > MANY_CLASSES) {
      return none("a table with over " + MANY_CLASSES + " classes needs all neurons");
    }
    boolean hasNoise = RunDefinition.hasDifferentialPrivacy(run);
    if (hasNoise && network.classes() != 2) {
      return none("with noise, a cut is harmless only with two classes");
    }
    Choice<?> policy =
        new Choice<>(
            POLICY,
            UnitPruning.NAME,
            "cutting whole neurons and channels shrinks the updates and the model");
    if (!ImportedNetwork.isBuiltIn(run)) {
      return List.of(
          policy, new Choice<>(SHARE, 0.5, "your own network may have few units to spare"));
    }

    Choice<?> cost =
        hasNoise
            ? new Choice<>(SHARE, 0.5, "the network is small already")
            : cost(network, areImages);
    return isCutAtOnce(run, network) ? List.of(policy, cost, AT_ONCE) : List.of(policy, cost);
  }

  private static boolean isCutAtOnce(TrainingRun run, Architecture network) {
    return TrainingPlan.dataKind(run) == DataKind.IMAGES
        ? isLarge(network)
        : network.classes() <= FEW_CLASSES;
  }

  private static Choice<?> cost(Architecture network, boolean areImages) {
    if (!areImages && network.classes() > 2) {
      return new Choice<>(SHARE, 0.5, "several classes need half of the network");
    }
    if (areImages && (network.channels() > 1 || network.classes() > MANY_CLASSES)) {
      return new Choice<>(
          SHARE, isLarge(network) ? 0.5 : 0.7, "colour images and many classes need more channels");
    }
    return new Choice<>(SHARE, 0.25, "a quarter of the network is usually enough");
  }

  /** Whether a network is so large that each unpruned round takes minutes on a slow link. */
  private static boolean isLarge(Architecture network) {
    return network.layout().prunableSize() > 1_000_000;
  }

  private static List<Choice<?>> none(String reason) {
    return List.of(new Choice<>(POLICY, RunDefinition.NO_PRUNING, reason));
  }

  private static List<Choice<?>> fallback(TrainingRun run, String reason) {
    if (run.getPrivacy() != null) {
      return none(reason + "; --density or --max-traffic would prune single weights");
    }
    return run.getRounds() >= PRUNEFL_ROUNDS
        ? List.of(new Choice<>(POLICY, PruneFl.NAME, reason))
        : none(reason + ", and the run is too short for prunefl");
  }

  /**
   * Warns if a run is too short for a slow policy to save much traffic, even at its fastest rate of
   * pruning.
   */
  static Optional<Diagnostic> tooShort(TrainingPlan run) {
    if (!MaskPolicy.of(run.definition()).prunesSlowly()) {
      return Optional.empty();
    }
    int rounds = run.definition().getRounds();
    double saving = RunCosts.bestUploadSaving(run);
    return saving >= MIN_SAVING
        ? Optional.empty()
        : Optional.of(
            Diagnostic.warning(
                "too-short-to-prune",
                "This run is too short for policy %s: with %s in %s, it saves %s of the upload. Use more --rounds%s.",
                run.definition().getPruning().getPolicy(),
                Figures.count(run.decisions().count(), "pruning step"),
                Figures.count(rounds, "round"),
                saving > 0 ? "at most " + (int) Math.ceil(100 * saving) + " %" : "none",
                run.hasLayers() && rounds >= UNITS.minRounds() ? ", or --pruning units" : ""));
  }
}
