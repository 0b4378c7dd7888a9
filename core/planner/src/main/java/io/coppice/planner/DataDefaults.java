package io.coppice.planner;

import static io.coppice.run.settings.Settings.FILE;
import static io.coppice.run.settings.Settings.NETWORK;

import io.coppice.common.Diagnostic;
import io.coppice.learning.data.DataSpec;
import io.coppice.learning.data.Dataset;
import io.coppice.learning.data.Moments;
import io.coppice.learning.data.PixelScaling;
import io.coppice.learning.data.RareValueSuppression;
import io.coppice.learning.nn.LayerStack;
import io.coppice.learning.nn.Shape;
import io.coppice.learning.onnx.MobileNet;
import io.coppice.learning.statistics.StatisticsQuery;
import io.coppice.run.settings.DisclosureLimits;
import io.coppice.run.user.UserError;
import java.nio.file.Path;
import java.util.Collections;
import java.util.List;
import java.util.Optional;
import java.util.function.Consumer;
import java.util.regex.Pattern;
import java.util.stream.Stream;

/** Derives settings from data: how agents prepare it, and the network's input. */
public final class DataDefaults {

  private static final int MIN_PUBLISHED = 20;

  /** The longer side of a photo has at least so many pixels. Digits and icons have fewer. */
  private static final int PHOTO = 48;

  private static final int LENET_SIDE = 32;

  /** What happens instead of federated statistics. */
  public static final String WITHOUT_STATISTICS =
      "So the preprocessing is derived from --data alone.";

  private DataDefaults() {}

  /**
   * A copy of a draft with these defaults.
   *
   * @param data as the draft's network takes it ({@link #shaped})
   * @param proposed what the data suggests; a model that the draft continues counts more
   * @throws UserError if the data does not fit the draft's model
   */
  public static RunDraft of(RunDraft draft, Dataset data, DataSpec proposed) {
    DataSpec spec =
        NetworkFile.preparation(draft)
            .map(own -> withClasses(own, proposed, draft))
            .orElseGet(() -> inputs(proposed, data, draft));
    DataSpec described = described(spec, data, draft);
    int classes = described.outputs() == 0 ? spec.outputs() : described.outputs();
    int channels = spec.columns().isEmpty() ? data.channels() : spec.inputs();
    Shape input = new Shape(channels, data.height(), data.width());
    RunDraft suited = draft.preparing(withAllowedShares(described, draft));
    RunDraft counted =
        described.outputs() == 0 ? suited.orElse("model.classes", String.valueOf(classes)) : suited;
    if (takesMobileNet(data, draft)) {
      if (!data.areResizable()) {
        throw UserError.badInput(
            "%s needs image files, or an array of uint8 images; choose another --model for this data.",
            MobileNet.NAME);
      }
      return counted.orElse(NETWORK, MobileNet.NAME);
    }
    if (counted.hasNewHead() && input.isLike(NetworkFile.layers(draft).orElseThrow().input())) {
      boolean isScalingUnknown =
          NetworkFile.preparation(draft).isEmpty()
              && !NetworkFile.scalesInput(draft)
              && !NetworkFile.expectsBytes(draft)
              && data.samples().areImages();
      return isScalingUnknown && channels == 3
          ? counted.preparing(withAllowedShares(described, draft).scaledBy(PixelScaling.IMAGENET))
          : counted;
    }
    if (draft.text(FILE).isPresent()) { // the file defines the input
      NetworkFile.checkFits(input, classes, spec.areNumbered(), Path.of(draft.text(FILE).get()));
      return suited;
    }
    return spec.columns().isEmpty() || data.width() > 1
        ? counted.orElse("model.input", List.of(channels, data.height(), data.width()).toString())
        : counted;
  }

  /** An exported model for images gets the data's classes if it lacks one of them. */
  private static DataSpec withClasses(DataSpec own, DataSpec proposed, RunDraft draft) {
    return NetworkFile.backbone(draft).isEmpty()
            || own.target().isPresent()
            || own.classes().containsAll(proposed.classes())
        ? own
        : own.with(proposed.classes(), proposed.shares());
  }

  /**
   * Whether the network is MobileNet. It is the default for photos, unless settings contradict it.
   *
   * @param data as it was read, or {@link #shaped}
   */
  public static boolean takesMobileNet(Dataset data, RunDraft draft) {
    if (Stream.of(FILE, NETWORK, "data.means").anyMatch(key -> draft.text(key).isPresent())) {
      return Pretrained.isMobileNet(draft);
    }
    Optional<Shape> wanted = input(draft);
    Shape size = wanted.orElse(new Shape(3, data.height(), data.width()));
    return data.areResizable()
        && Math.max(size.height(), size.width()) >= PHOTO
        && wanted.map(MobileNet::takes).orElse(true)
        && data.target().or(() -> draft.data("target").target()).isEmpty()
        && draft.trainsNetwork();
  }

  /** Whether the user has chosen a network that takes one input for each number. */
  static boolean hasOtherNetwork(RunDraft draft) {
    return draft.text(FILE).isPresent()
        || !List.of("tabular", NoiseDefaults.SHALLOW)
            .contains(draft.text(NETWORK).orElse("tabular"));
  }

  /** Windows get no ramps, because they would multiply them. */
  private static DataSpec inputs(DataSpec proposed, Dataset data, RunDraft draft) {
    if (data.height() > 1 && data.samples().areImages() && NetworkFile.expectsBytes(draft)) {
      return proposed.scaledBy(PixelScaling.bytes(data.channels()));
    }
    // A network from a file may be trained already, so it gets pixels as they are.
    boolean takesPixels = data.areResizable() && draft.text(FILE).isPresent();
    if (takesPixels || takesMobileNet(data, draft) || NetworkFile.scalesInput(draft)) {
      return proposed.unscaled();
    }
    return hasOtherNetwork(draft) || data.width() > 1 ? proposed.withoutRamps() : proposed;
  }

  /**
   * Raises the shares of classes whose weight a private run would refuse. Probabilities stay
   * calibrated, because they are corrected for the weights that training uses.
   */
  private static DataSpec withAllowedShares(DataSpec spec, RunDraft draft) {
    if (spec.shares().isEmpty() || !draft.isPrivate() || draft.hasDifferentialPrivacy()) {
      return spec;
    }
    // One less leaves room for the rounding.
    double least =
        Moments.rounded(Collections.max(spec.shares()) / (DisclosureLimits.MAX_UNEVEN - 1), 3);
    return spec.with(
        spec.classes(), spec.shares().stream().map(share -> Math.max(share, least)).toList());
  }

  /** Adds how frequent the classes are, in the order that the draft gives, if it does. */
  private static DataSpec described(DataSpec spec, Dataset data, RunDraft draft) {
    List<String> named = draft.data("classes").classes();
    boolean wantsShares = draft.text("training.class-weights").equals(Optional.of("true"));
    if (named.isEmpty() && spec.areNumbered() && spec.columns().isEmpty() && !wantsShares) {
      // Papers' runs on MNIST and the like are repeated without class weights.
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
   * What to ask all agents before training. Nothing for images and arrays, or if the user gives the
   * columns or a network for them. With noise, {@link NoiseDefaults#question} applies instead.
   *
   * @param proposed what the data suggests
   * @param notes is told if one table has to stand for all
   */
  public static Optional<StatisticsQuery> statistics(
      RunDraft draft, Dataset data, DataSpec proposed, Consumer<Diagnostic> notes) {
    if (!needsColumns(draft, proposed) || draft.hasDifferentialPrivacy()) {
      return Optional.empty();
    }
    StatisticsQuery query =
        StatisticsQuery.of(
            data, draft.data("target").target().map(proposed::predicting).orElse(proposed));
    if (query.spec().columns().size() > StatisticsQuery.MAX_COLUMNS) {
      notes.accept(
          Diagnostic.warning(
              "too-many-columns",
              "Statistics take at most %,d columns. %s",
              StatisticsQuery.MAX_COLUMNS,
              WITHOUT_STATISTICS));
    } else {
      return Optional.of(query);
    }
    return Optional.empty();
  }

  static boolean needsColumns(RunDraft draft, DataSpec proposed) {
    return !proposed.columns().isEmpty()
        && draft.text(FILE).or(() -> draft.text("data.columns")).isEmpty()
        && draft.trainsNetwork();
  }

  /** A copy of a draft with the columns and classes of the model that it continues, if any. */
  public static RunDraft ofModel(RunDraft draft) {
    return NetworkFile.preparation(draft).map(draft::preparing).orElse(draft);
  }

  /** The column with the classes, if the user names it, or the model to continue. */
  public static Optional<String> label(RunDraft draft) {
    return draft
        .text("data.label")
        .or(() -> NetworkFile.preparation(draft).flatMap(DataSpec::label));
  }

  /**
   * Refuses to write means of very few samples into a definition, which others will read.
   *
   * @throws UserError with the option that names the data
   */
  public static void checkCanPublish(String option, Dataset data) {
    if (data.height() > 1) {
      return;
    }
    if (data.size() < MIN_PUBLISHED) {
      throw UserError.badInput(
          "%s has %d samples; with fewer than %d, the means in a definition could reveal single"
              + " ones.",
          option, data.size(), MIN_PUBLISHED);
    }
    if (data.records().length < RareValueSuppression.MIN_PEOPLE) {
      throw UserError.badInput(
          "%s has samples of %d people; with fewer than %d, the means in a definition could reveal single ones.",
          option, data.records().length, RareValueSuppression.MIN_PEOPLE);
    }
  }

  /** The samples as the draft's network takes them. */
  public static Dataset shaped(Dataset found, RunDraft draft) {
    boolean wantsClasses = found.target().isPresent() && !draft.data("classes").classes().isEmpty();
    Dataset data = wantsClasses ? found.labelledBy(Optional.empty(), Optional.empty()) : found;
    return UserError.reading(
        "--data",
        () ->
            input(draft)
                .or(() -> usualInput(data, draft))
                .map(input -> data.shaped(input, draft.data("pictures").imageFit()))
                .orElse(data));
  }

  /** With larger images, LeNet-5's first linear layer grows until it learns them by heart. */
  private static Optional<Shape> usualInput(Dataset data, RunDraft draft) {
    if (takesMobileNet(data, draft)) {
      return Optional.of(MobileNet.USUAL_INPUT);
    }
    int side = Math.min(data.height(), data.width());
    return data.areResizable() && side >= PHOTO && draft.text(NETWORK).equals(Optional.of("lenet5"))
        ? Optional.of(
            new Shape(
                data.channels(),
                data.height() * LENET_SIDE / side,
                data.width() * LENET_SIDE / side))
        : Optional.empty();
  }

  /** What the draft's network takes; empty if the data decides it. */
  static Optional<Shape> input(RunDraft draft) {
    return NetworkFile.layers(draft)
        .map(LayerStack::input)
        .or(
            () ->
                draft
                    .data("pictures")
                    .pictures()
                    .filter(format -> !format.size().isEmpty())
                    .map(f -> new Shape(f.channels(), f.size().getFirst(), f.size().getLast())))
        .or(() -> draft.text("model.input").flatMap(DataDefaults::shape));
  }

  /** Empty if the text is wrong, which the draft will say. */
  private static Optional<Shape> shape(String text) {
    List<Integer> numbers =
        Pattern.compile("[1-9][0-9]{0,5}")
            .matcher(text)
            .results()
            .map(number -> Integer.valueOf(number.group()))
            .toList();
    return numbers.size() == 3
        ? Optional.of(new Shape(numbers.get(0), numbers.get(1), numbers.get(2)))
        : Optional.empty();
  }
}
