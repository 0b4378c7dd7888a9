package io.coppice.planner;

import static io.coppice.run.settings.Settings.CLASSES;
import static io.coppice.run.settings.Settings.DENSITY;
import static io.coppice.run.settings.Settings.MAX_DENSITY;
import static io.coppice.run.settings.Settings.NETWORK;
import static io.coppice.run.settings.Settings.POLICY;

import io.coppice.common.Diagnostic;
import io.coppice.common.Figures;
import io.coppice.engine.nn.Architecture;
import io.coppice.engine.nn.LayerStack;
import io.coppice.engine.nn.NetworkSize;
import io.coppice.protocol.RunDefinition;
import io.coppice.run.Footprint;
import io.coppice.run.ImportedNetwork;
import io.coppice.run.SizeLimit;
import io.coppice.run.TrainingPlan;
import io.coppice.run.settings.Settings;
import io.coppice.schemas.RecordCopies;
import io.coppice.schemas.TrainingRun;
import java.util.List;
import java.util.Optional;

/** Chooses the network for small images that are learned from scratch. */
final class ImageDefaults {

  /** The networks that replace LeNet-5. */
  static final List<String> NAMES = List.of(Architecture.SLIM, Architecture.TINY);

  /** The longest side, in pixels, of a small image. */
  private static final int SMALL_IMAGE = 32;

  /** If a size limit leaves less width for grey images, tiny and its stride are as accurate. */
  private static final int MIN_GREY_WIDTH = 8;

  private static final int MIN_COLOUR_WIDTH = 18;

  /** A network is far too large with this many times the multiplications or bytes of slim. */
  private static final int FAR = 20;

  private ImageDefaults() {}

  /**
   * Replaces the default LeNet-5 if the images are small, or the model must fit a device's limits.
   *
   * <p>A LeNet-5 that meets all limits is kept if the user asks for pruning. The bundled demo also
   * keeps it by default, to have something to prune.
   */
  static void choose(RunDraft draft) {
    Overrides given = draft.given();
    Purpose purpose = draft.facts().purpose();
    if (draft.continues()
        || given.has(NETWORK)
        || !given.trainsNetwork()
        || purpose == Purpose.COMPARISON) {
      return;
    }
    TrainingRun run = new DefinitionBuilder(draft).before(CLASSES);
    if (run.getModel() != null || !NETWORK.is(run, "lenet5")) {
      return;
    }
    boolean asksForPruning =
        !given.get(POLICY).stream().allMatch(RunDefinition.NO_PRUNING::equals)
            || given.get(DENSITY).or(() -> given.get(MAX_DENSITY)).isPresent();
    boolean showsPruning = purpose.hasBundledData() && !draft.isPrivate();
    boolean suits = draft.facts().data().isPresent() && hasSmallImages(run) && !showsPruning;
    if (given.has(Settings.WIDTH)) {
      draft.choose(NETWORK, Architecture.SLIM, "it has a width");
    } else if (asksForPruning && fitsSizeLimit(draft)) {
      return;
    } else if (draft.cutsUnits() || isTight(draft)) {
      draft.choose(NETWORK, Architecture.TINY, "it learns small images with very few weights");
    } else if (suits || SizeLimit.of(run).isSet()) {
      draft.choose(NETWORK, Architecture.SLIM, "it learns small images with few weights");
    }
  }

  private static boolean hasSmallImages(TrainingRun run) {
    List<Integer> input = run.getArchitecture().getInputShape();
    return input.get(1) > 1 && input.stream().allMatch(length -> length <= SMALL_IMAGE);
  }

  private static boolean fitsSizeLimit(RunDraft draft) {
    if (!draft.given().sizeLimit().isSet()) {
      return true;
    }
    TrainingRun run = new DefinitionBuilder(draft).before(POLICY);
    try {
      return SizeLimit.of(run).holds(Footprint.of(run, TrainingPlan.architecture(run)));
    } catch (IllegalArgumentException _) {
      return false; // the images are too small for the network
    }
  }

  private static boolean isTight(RunDraft draft) {
    if (!draft.given().sizeLimit().isSet()) {
      return false;
    }
    TrainingRun run = new DefinitionBuilder(draft).before(POLICY);
    return slim(run)
        .map(slim -> slim.withHiddenWidth(slim.channels() == 1 ? MIN_GREY_WIDTH : MIN_COLOUR_WIDTH))
        .filter(narrowest -> !SizeLimit.of(run).holds(Footprint.of(run, narrowest)))
        .isPresent();
  }

  /** The family for a run's images; empty if they are too small for it. */
  private static Optional<Architecture> slim(TrainingRun run) {
    List<Integer> input = run.getArchitecture().getInputShape();
    try {
      return Optional.of(
          new Architecture(
              Architecture.SLIM,
              input.get(0),
              input.get(1),
              input.get(2),
              run.getArchitecture().getClasses()));
    } catch (IllegalArgumentException _) {
      return Optional.empty();
    }
  }

  /** Says what a size limit would save, if a network that may be untrained is far too large. */
  static Optional<Diagnostic> aboutLargeNetwork(RunDraft draft, TrainingRun run) {
    if (!ImportedNetwork.hasLayers(run)
        || draft.isDecided(POLICY)
        || Settings.isSlim(run)
        || !hasSmallImages(run)
        || InitialWeights.of(draft, run) == InitialWeights.TRAINED) {
      return Optional.empty();
    }
    Architecture given = TrainingPlan.architecture(run);
    NetworkSize size = NetworkSize.of(given.stack());
    return slim(run)
        .map(slim -> NetworkSize.of(slim.stack()))
        .filter(
            own -> size.exceeds(new NetworkSize(FAR * own.bytes(), FAR * own.multiplications())))
        .map(
            own ->
                advice(
                    draft,
                    run,
                    given,
                    Math.min(own.multiplications(), size.multiplications() / 4)));
  }

  private static Diagnostic advice(RunDraft draft, TrainingRun run, Architecture given, long macs) {
    SizeLimit limit = new SizeLimit(SizeLimit.UNLIMITED, 0).raisedTo(new Footprint(0, macs));
    TrainingRun limited = RecordCopies.of(run);
    limited.setMaxMacs(limit.maxMacs());
    LayerStack narrow = Narrowing.widest(limited, given, /* normalises= */ false);
    NetworkSize size = NetworkSize.of(given.stack());
    String saving =
        narrow.multiplications() <= limit.maxMacs() && Narrowing.isUntrained(draft, run)
            ? "With %s, it would need %s multiplications instead of %s, and %s of weights instead of %s, from the first round."
                .formatted(
                    limit.options(),
                    Figures.count(narrow.multiplications()),
                    Figures.count(size.multiplications()),
                    Figures.bytes(NetworkSize.of(narrow).bytes()),
                    Figures.bytes(size.bytes()))
            : "A limit such as --max-macs would save most of its %s multiplications, and much of the traffic."
                .formatted(Figures.count(size.multiplications()));
    return Diagnostic.info(
        "The network is very large for these images. %s The built-in --model slim is often more accurate at that size.",
        saving);
  }
}
