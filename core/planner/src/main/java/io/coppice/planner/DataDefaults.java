package io.coppice.planner;

import static io.coppice.run.settings.DataSettings.COLUMNS;
import static io.coppice.run.settings.DataSettings.LABEL;
import static io.coppice.run.settings.Settings.AGENTS;
import static io.coppice.run.settings.Settings.AGENT_QUORUM;
import static io.coppice.run.settings.Settings.CLASSES;
import static io.coppice.run.settings.Settings.CLASS_WEIGHTS;
import static io.coppice.run.settings.Settings.FILE;
import static io.coppice.run.settings.Settings.INPUT;
import static io.coppice.run.settings.Settings.NETWORK;

import io.coppice.common.Diagnostic;
import io.coppice.common.user.UserError;
import io.coppice.data.DataKind;
import io.coppice.data.DataSpec;
import io.coppice.data.Dataset;
import io.coppice.data.Moments;
import io.coppice.data.PixelScaling;
import io.coppice.data.RareValueSuppression;
import io.coppice.data.statistics.TableHistograms;
import io.coppice.data.table.TableSamples;
import io.coppice.data.table.schema.SchemaInference;
import io.coppice.engine.nn.Architecture;
import io.coppice.engine.nn.LayerStack;
import io.coppice.engine.nn.Shape;
import io.coppice.learning.onnx.MobileNet;
import io.coppice.run.settings.DisclosureLimits;
import java.util.Collections;
import java.util.List;
import java.util.Optional;

/**
 * Derives the preprocessing and the network's input shape from the data. The planner sees only the
 * samples or schema of the operator, who starts the run, and histograms of the agents' data.
 */
public final class DataDefaults {

  private static final int MIN_PUBLISHED = 20;

  /**
   * The minimum side length, in pixels, at which an image counts as a photo and not as a digit or
   * icon.
   */
  private static final int PHOTO = 48;

  private static final int LENET_SIDE = 32;

  private DataDefaults() {}

  /**
   * Takes the preprocessing from the statistics of all agents, or else from the operator's data.
   * The preprocessing stored in an exported model takes precedence.
   *
   * @throws UserError if the data do not fit the user's model
   */
  static void choose(RunDraft draft) {
    Facts facts = draft.facts();
    if (facts.data().isEmpty() || draft.continues()) {
      NetworkFile.preparation(draft.given()).ifPresent(draft::propose);
      return;
    }
    Dataset own = facts.data().get().own();
    DataSpec proposed = facts.data().get().proposed();
    if (!proposed.columns().isEmpty()
        && !draft.given().has(FILE, COLUMNS)
        && draft.given().trainsNetwork()) {
      askAgents(
          draft,
          own,
          draft.given().data("target").target().map(proposed::predicting).orElse(proposed));
    }
    chooseInput(
        draft, own, facts.histograms().map(found -> found.proposal().spec()).orElse(proposed));
  }

  private static void chooseInput(RunDraft draft, Dataset data, DataSpec proposed) {
    Overrides given = draft.given();
    DataSpec spec =
        NetworkFile.preparation(given)
            .map(stored -> withClasses(stored, proposed, draft))
            .orElseGet(() -> inputs(proposed, data, draft));
    DataSpec described = withAllowedShares(described(spec, data, draft), draft);
    int classes = described.outputs() == 0 ? spec.outputs() : described.outputs();
    int channels = spec.columns().isEmpty() ? data.channels() : spec.inputs();
    Shape input = new Shape(channels, data.height(), data.width());
    draft.propose(described);
    if (described.outputs() == 0) {
      draft.choose(CLASSES, classes, "as in the data");
    }
    if (takesMobileNet(data, given)) {
      if (!data.areResizable()) {
        throw UserError.badInput(
            "%s needs image files, or an array of uint8 images; choose another --model for this data.",
            MobileNet.NAME);
      }
      if (!draft.data().scaling().isNone()) {
        throw UserError.badInput(
            "%s scales its pixels itself; leave data.means and data.deviations out, or choose another --model.",
            MobileNet.NAME);
      }
      draft.choose(NETWORK, MobileNet.NAME, "these are photos");
    } else if (Pretrained.hasNewHead(draft)
        && input.isLike(NetworkFile.layers(given).orElseThrow().input())) {
      boolean isScalingUnknown =
          NetworkFile.preparation(given).isEmpty()
              && !NetworkFile.scalesInput(given)
              && !NetworkFile.expectsBytes(given)
              && data.samples().areImages();
      if (isScalingUnknown && channels == 3) {
        draft.propose(described.scaledBy(PixelScaling.IMAGENET));
      }
    } else if (given.has(FILE)) { // the file defines input and classes
      NetworkFile.checkFits(input, classes, spec.areNumbered(), given.get(FILE).orElseThrow());
      draft.forget(CLASSES);
    } else if (spec.columns().isEmpty() || data.width() > 1) {
      draft.choose(
          INPUT, List.of(channels, data.height(), data.width()), "channels, height, width");
    }
  }

  /**
   * Returns the preprocessing stored in an exported model, {@code own}. For an image classifier
   * that lacks one of the data's classes, the data's classes replace the stored ones.
   */
  private static DataSpec withClasses(DataSpec own, DataSpec proposed, RunDraft draft) {
    List<String> lacking =
        proposed.classes().stream().filter(name -> !own.classes().contains(name)).toList();
    if (!lacking.isEmpty() && NetworkFile.isWarmStart(draft.given())) {
      throw UserError.badInput(
          "--data has classes that the warm start lacks: %s. Make it again, and name all classes with --set \"data.classes=[a, b, ...]\".",
          DataSpec.listed(lacking));
    }
    return NetworkFile.backbone(draft.given()).isEmpty()
            || own.target().isPresent()
            || own.classes().containsAll(proposed.classes())
        ? own
        : own.with(proposed.classes(), proposed.shares());
  }

  /**
   * Whether the run uses the pretrained MobileNet, which is the default for classifying photos.
   *
   * @param data the raw samples, or the result of {@link #shaped}
   */
  public static boolean takesMobileNet(Dataset data, Overrides given) {
    if (given.has(FILE, NETWORK)) {
      return Pretrained.isMobileNet(given, given.get(NETWORK));
    }
    Optional<Shape> wanted = input(given);
    Shape size = wanted.orElse(new Shape(3, data.height(), data.width()));
    return data.areResizable()
        && Math.max(size.height(), size.width()) >= PHOTO
        && wanted.map(MobileNet::takes).orElse(true)
        && data.target().or(() -> given.data("target").target()).isEmpty()
        && given.trainsNetwork();
  }

  /**
   * Whether the user has chosen a network that takes plain numbers, without piecewise-linear
   * encoding.
   */
  static boolean hasOtherNetwork(RunDraft draft) {
    return !NoiseDefaults.suit(draft)
        && (draft.given().has(FILE)
            || !List.of(Architecture.TABULAR, Architecture.SHALLOW)
                .contains(draft.given().get(NETWORK).orElse(Architecture.TABULAR)));
  }

  /**
   * Adapts scaling and encoding to the network. Time-series windows get no piecewise-linear
   * encoding, because it would multiply their inputs.
   */
  private static DataSpec inputs(DataSpec proposed, Dataset data, RunDraft draft) {
    if (data.kind() == DataKind.IMAGES
        && data.samples().areImages()
        && NetworkFile.expectsBytes(draft.given())) {
      return proposed.scaledBy(PixelScaling.bytes(data.channels()));
    }
    // A network from a file may be trained already, so it gets pixels as they are.
    boolean takesPixels = data.areResizable() && draft.given().has(FILE);
    if (takesPixels
        || takesMobileNet(data, draft.given())
        || NetworkFile.scalesInput(draft.given())) {
      return proposed.unscaled();
    }
    return hasOtherNetwork(draft) || data.width() > 1 ? proposed.withoutRamps() : proposed;
  }

  /**
   * Raises the stated frequencies of very rare classes. They determine the class weights, and data
   * owners refuse very uneven weights as a privacy risk. Predicted probabilities stay calibrated,
   * because they are corrected for the weights that training uses.
   */
  private static DataSpec withAllowedShares(DataSpec spec, RunDraft draft) {
    if (spec.shares().isEmpty() || !draft.isPrivate() || draft.hasDifferentialPrivacy()) {
      return spec;
    }
    // Stay one below the allowed ratio, to leave room for rounding.
    double least =
        Moments.rounded(Collections.max(spec.shares()) / (DisclosureLimits.MAX_UNEVEN - 1), 3);
    return spec.with(
        spec.classes(), spec.shares().stream().map(share -> Math.max(share, least)).toList());
  }

  /** Adds the class frequencies, in the order of the user's list of classes if there is one. */
  private static DataSpec described(DataSpec spec, Dataset data, RunDraft draft) {
    List<String> named = draft.given().data("classes").classes();
    boolean wantsShares = draft.given().get(CLASS_WEIGHTS).orElse(false);
    if (named.isEmpty() && spec.areNumbered() && spec.columns().isEmpty() && !wantsShares) {
      // Benchmarks such as MNIST get no class weights, so that results match the papers.
      return spec.with(List.of(), List.of());
    }
    if (spec.target().isPresent() || (named.isEmpty() && !spec.shares().isEmpty())) {
      return spec;
    }
    List<String> classes = named.isEmpty() ? spec.classes() : named;
    boolean areCounted = !spec.shares().isEmpty() && spec.classes().containsAll(classes);
    return spec.with(
        classes,
        areCounted
            ? classes.stream().map(name -> spec.shares().get(spec.classes().indexOf(name))).toList()
            : data.shares(classes));
  }

  /**
   * Plans a preceding run that collects histograms from all agents, to derive a table's
   * preprocessing.
   */
  private static void askAgents(RunDraft draft, Dataset table, DataSpec wanted) {
    boolean isOperator = draft.facts().simulation().isEmpty();
    List<String> lost =
        wanted.ignored().stream()
            .filter(
                name ->
                    TableSamples.of(table).map(rows -> rows.mayHelpElsewhere(name)).orElse(true))
            .toList();
    if (!lost.isEmpty() && isOperator) {
      draft.tell(
          Diagnostic.warning(
                  "undescribed-columns",
                  "These columns are left out, even if partners have values in them: %s. To use one, give its 'range' or 'values' under 'schema' in data.yaml.",
                  Diagnostic.ITEMS)
              .withItems(lost));
    }
    if (wanted.columns().size() > TableHistograms.MAX_COLUMNS
        || (draft.hasDifferentialPrivacy() && !NoiseDefaults.allowHistograms(draft, table))) {
      draft.tell(
          Diagnostic.warning(
              "no-noisy-statistics",
              "Histograms take at most 1,000 columns%s. %s",
              draft.hasDifferentialPrivacy()
                  ? ", and need single rows and an epsilon of about 0.4"
                  : "",
              table.size() == 0
                  ? "So numbers are scaled by the schema's ranges, which must be tight."
                  : "So the preprocessing is derived from --data alone. It is published without noise, so use public data there."));
      return;
    }
    if (table.size() > 0 && (isOperator || draft.hasDifferentialPrivacy())) {
      draft.tell(
          Diagnostic.info(
              "Categories, classes and value ranges of --data are published without noise. Other categories need a schema."));
    }
    DataSpec schema = UserError.reading("--data", () -> SchemaInference.schemaOf(table, wanted));
    RunDraft histograms =
        draft.askFirst(draft.hasDifferentialPrivacy() ? schema.withLinearInputs() : schema);
    if (draft.hasDifferentialPrivacy()) {
      NoiseDefaults.shareEpsilon(draft, histograms);
    } else if (draft.isPrivate()) {
      NoiseChoice.chooseBeforeNoiselessTraining(histograms);
    } else if (!isOperator) {
      histograms.derive(
          AGENT_QUORUM, draft.get(AGENTS).orElseThrow(), "all agents are in this process");
    }
  }

  /** The label column, if the user's settings or model file name it. */
  public static Optional<String> label(Overrides given) {
    return given.get(LABEL).or(() -> NetworkFile.preparation(given).flatMap(DataSpec::label));
  }

  /**
   * Checks that there are enough samples to publish their column means in the run's definition.
   *
   * @throws UserError if the means could reveal an individual; the message names {@code option},
   *     such as {@code --data}
   */
  public static void checkCanPublish(String option, Dataset data) {
    if (data.kind() == DataKind.IMAGES) {
      return;
    }
    if (data.size() < MIN_PUBLISHED) {
      throw UserError.badInput(
          "%s has %d samples; with fewer than %d, the means in a definition could reveal single"
              + " ones.",
          option, data.size(), MIN_PUBLISHED);
    }
    if (!data.grouping().describesNoPeople()
        && data.records().length < RareValueSuppression.MIN_PEOPLE) {
      throw UserError.badInput(
          "%s has samples of %d people; with fewer than %d, the means in a definition could reveal single ones.",
          option, data.records().length, RareValueSuppression.MIN_PEOPLE);
    }
  }

  /** Returns the samples, resized or reshaped to the network's input shape. */
  public static Dataset shaped(Dataset found, Overrides given) {
    boolean wantsClasses = found.target().isPresent() && !given.data("classes").classes().isEmpty();
    Dataset data = wantsClasses ? found.labelledBy(Optional.empty(), Optional.empty()) : found;
    return UserError.reading(
        "--data",
        () ->
            input(given)
                .or(() -> defaultInput(data, given))
                .map(input -> data.shaped(input, given.data("pictures").imageFit()))
                .orElse(data));
  }

  /**
   * The default input size for photos. They are scaled down for LeNet-5, whose first linear layer
   * would otherwise be large enough to memorise them.
   */
  private static Optional<Shape> defaultInput(Dataset data, Overrides given) {
    if (takesMobileNet(data, given)) {
      return Optional.of(PhotoStart.of(given).input());
    }
    int side = Math.min(data.height(), data.width());
    return data.areResizable() && side >= PHOTO && given.get(NETWORK).equals(Optional.of("lenet5"))
        ? Optional.of(
            new Shape(
                data.channels(),
                data.height() * LENET_SIDE / side,
                data.width() * LENET_SIDE / side))
        : Optional.empty();
  }

  /** The input shape that the user's network or settings fix; empty if the data decide it. */
  static Optional<Shape> input(Overrides given) {
    return NetworkFile.layers(given)
        .map(LayerStack::input)
        .or(
            () ->
                given
                    .data("pictures")
                    .pictures()
                    .filter(format -> !format.size().isEmpty())
                    .map(f -> new Shape(f.channels(), f.size().getFirst(), f.size().getLast())))
        .or(
            () ->
                given.get(INPUT).map(sides -> new Shape(sides.get(0), sides.get(1), sides.get(2))));
  }
}
