package io.coppice.run.draft;

import io.coppice.learning.data.Anonymity;
import io.coppice.learning.data.DataSpec;
import io.coppice.learning.data.Dataset;
import io.coppice.learning.data.Moments;
import io.coppice.learning.data.Notation;
import io.coppice.learning.data.PixelScaling;
import io.coppice.learning.nn.Architecture;
import io.coppice.learning.nn.LayerSpec;
import io.coppice.learning.nn.LayerStack;
import io.coppice.learning.nn.Shape;
import io.coppice.learning.onnx.MobileNet;
import io.coppice.learning.onnx.OnnxNetwork;
import io.coppice.learning.statistics.StatisticsQuery;
import io.coppice.run.Algorithm;
import io.coppice.run.Choice;
import io.coppice.run.settings.Consent;
import io.coppice.run.settings.Settings;
import io.coppice.run.user.UserError;
import java.io.PrintWriter;
import java.nio.file.Path;
import java.util.Collections;
import java.util.List;
import java.util.Optional;
import java.util.function.Consumer;
import java.util.regex.Pattern;
import java.util.stream.Stream;

/**
 * Derives settings from data: how agents prepare it, the network's input, and for people's own
 * tables also how long to train.
 */
public final class DataDefaults {

  /** Tables with fewer rows are small: few agents and rounds are enough. */
  private static final int SMALL = 1000;

  private static final int LEAST_PUBLISHED = 20;
  private static final String DECAY = "training.weight-decay";
  private static final String FILE = "model.file";
  private static final String NETWORK = "model.network";

  /** The longer side of a photo has at least so many pixels. Digits and icons have fewer. */
  private static final int PHOTO = 48;

  private static final int LENET_SIDE = 32;

  /** With fewer images, the agent that prunes first would learn its own by heart. */
  private static final int FEW_IMAGES = 10_000;

  /** What happens instead of federated statistics. */
  public static final String WITHOUT_STATISTICS =
      "Columns, words and knots come from --data alone.";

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
        preparation(draft)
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
    if (counted.hasNewHead() && input.isLike(layers(draft).orElseThrow().input())) {
      boolean isScalingUnknown =
          preparation(draft).isEmpty() && !scalesInput(draft) && data.samples().areImages();
      return isScalingUnknown && channels == 3
          ? counted.preparing(withAllowedShares(described, draft).scaledBy(PixelScaling.IMAGENET))
          : counted;
    }
    if (draft.text(FILE).isPresent()) { // the file defines the input
      checkFits(input, classes, spec.areNumbered(), Path.of(draft.text(FILE).get()));
      return suited;
    }
    return spec.columns().isEmpty() || data.width() > 1
        ? counted.orElse("model.input", List.of(channels, data.height(), data.width()).toString())
        : counted;
  }

  /** An exported model for images gets the data's classes if it lacks one of them. */
  private static DataSpec withClasses(DataSpec own, DataSpec proposed, RunDraft draft) {
    return Pretrained.file(draft).isEmpty()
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
        && trainsNetwork(draft);
  }

  private static boolean trainsNetwork(RunDraft draft) {
    return draft
        .text(Settings.ALGORITHM)
        .flatMap(Algorithm::find)
        .map(Algorithm::trainsNetwork)
        .orElse(true);
  }

  /** Whether the user has chosen a network that takes one input for each number. */
  private static boolean hasOtherNetwork(RunDraft draft) {
    return draft.text(FILE).isPresent() || !draft.text(NETWORK).orElse("tabular").equals("tabular");
  }

  /** Windows get no ramps, because they would multiply them. */
  private static DataSpec inputs(DataSpec proposed, Dataset data, RunDraft draft) {
    // A network from a file may be trained already, so it gets pixels as they are.
    boolean takesPixels = data.areResizable() && draft.text(FILE).isPresent();
    if (takesPixels || takesMobileNet(data, draft) || scalesInput(draft)) {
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
    double least = Moments.rounded(Collections.max(spec.shares()) / (Consent.MOST_UNEVEN - 1), 3);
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
   * columns or a network for them.
   *
   * @param proposed what the data suggests
   * @param notes is told if one table has to stand for all
   */
  public static Optional<StatisticsQuery> statistics(
      RunDraft draft, Dataset data, DataSpec proposed, Consumer<String> notes) {
    if (proposed.columns().isEmpty()
        || draft.text(FILE).or(() -> draft.text("data.columns")).isPresent()
        || !trainsNetwork(draft)) {
      return Optional.empty();
    }
    StatisticsQuery query =
        StatisticsQuery.of(
            data, draft.data("target").target().map(proposed::predicting).orElse(proposed));
    if (draft.hasDifferentialPrivacy()) {
      notes.accept(
          "With privacy.epsilon, agents send no statistics. "
              + WITHOUT_STATISTICS
              + " They have no noise, so use public data there.");
    } else if (query.spec().columns().size() > StatisticsQuery.MOST_COLUMNS) {
      notes.accept(
          "Statistics take at most %,d columns. %s"
              .formatted(StatisticsQuery.MOST_COLUMNS, WITHOUT_STATISTICS));
    } else {
      return Optional.of(query);
    }
    return Optional.empty();
  }

  /** A copy of a draft with the columns and classes of the model that it continues, if any. */
  public static RunDraft ofModel(RunDraft draft) {
    return preparation(draft).map(draft::preparing).orElse(draft);
  }

  /** The column with the classes, if the user names it, or the model to continue. */
  public static Optional<String> label(RunDraft draft) {
    return draft.text("data.label").or(() -> preparation(draft).flatMap(DataSpec::label));
  }

  /** A model that was exported from a run knows its columns and classes. */
  static Optional<DataSpec> preparation(RunDraft draft) {
    try {
      return onnxFile(draft).flatMap(OnnxNetwork::preparation);
    } catch (IllegalArgumentException e) {
      return Optional.empty(); // the draft says what is wrong with the file
    }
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
    if (data.size() < LEAST_PUBLISHED) {
      throw UserError.badInput(
          "%s has %d samples; with fewer than %d, the means in a definition could reveal single"
              + " ones.",
          option, data.size(), LEAST_PUBLISHED);
    }
    if (data.records().length < Anonymity.LEAST_PEOPLE) {
      throw UserError.badInput(
          "%s has samples of %d people; with fewer than %d, the means in a definition could reveal single ones.",
          option, data.records().length, Anonymity.LEAST_PEOPLE);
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
    return layers(draft)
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

  /** Whether the draft's network scales its input itself, as pipelines of scikit-learn do. */
  private static boolean scalesInput(RunDraft draft) {
    return layers(draft).filter(stack -> stack.scalesInput() || scalesPixels(stack)).isPresent();
  }

  /** The same factor for all channels is read as an activation. */
  private static boolean scalesPixels(LayerStack stack) {
    return stack.input().height() > 1 && stack.layers().getFirst() instanceof LayerSpec.Activation;
  }

  /** The layers of the user's file, to ask about its input. It may lack a head. */
  static Optional<LayerStack> layers(RunDraft draft) {
    return Pretrained.file(draft)
        .map(own -> UserError.reading("--model", () -> own.withHead(2).architecture()))
        .or(() -> onnxFile(draft).map(DataDefaults::network))
        .map(Architecture::stack);
  }

  static Optional<Path> onnxFile(RunDraft draft) {
    return draft.text(FILE).filter(file -> file.matches("(?i).*\\.onnx")).map(Path::of);
  }

  private static Architecture network(Path file) {
    return UserError.reading("--model", () -> OnnxNetwork.read(file).architecture());
  }

  /**
   * Whether {@link #training} has defaults for these data: tables, and few images. The others suit
   * large sets of images.
   *
   * @param samples of all agents
   */
  public static boolean exist(Dataset data, int samples) {
    return areSharedEvenly(data, samples) || (data.areResizable() && samples < FEW_IMAGES);
  }

  /** Whether agents in one process get the same mix of classes: tables, and very few images. */
  public static boolean areSharedEvenly(Dataset data, int samples) {
    return data.height() == 1 || samples < SMALL;
  }

  /**
   * Number of agents that share a table in one process.
   *
   * @param groups of samples that stay together; each agent needs one
   */
  public static Choice agents(int rows, int groups) {
    int usual = rows < SMALL ? 3 : 10;
    String reason = rows < SMALL ? "fewer than 1,000 rows" : "at least 1,000 rows";
    return new Choice(
        "agents.expected",
        String.valueOf(Math.min(usual, groups)),
        groups < usual ? "one for each group of samples" : reason);
  }

  /**
   * How to train on a table, or on few images.
   *
   * @param draft from {@link #of}
   * @param data gives the network
   * @param rows of all agents
   * @param ofAgent rows of each agent
   */
  public static List<Choice> training(RunDraft draft, Dataset data, int rows, int ofAgent) {
    if (draft.solves()) {
      return List.of();
    }
    int batch =
        ofAgent < 100
            ? Math.clamp(data.size(), 1, 10)
            : ofAgent < SMALL ? 20 : ofAgent < 20_000 ? 50 : 100;
    // A number to predict allows only half the step size.
    int epochs = areRows(data) && data.target().isPresent() ? 2 : 1;
    int steps = Math.clamp((long) epochs * (ofAgent / batch), 20, 50 * epochs);
    String size = String.format("%,d samples per agent", ofAgent);
    List<Choice> choices =
        List.of(
            takesMobileNet(data, draft)
                ? new Choice(NETWORK, MobileNet.NAME, "these are photos")
                : network(data),
            new Choice("training.batch", String.valueOf(batch), size),
            new Choice("training.local-steps", String.valueOf(steps), size),
            rounds(data, rows),
            new Choice("pruning.initial", "false", "the network is small"));
    if (data.areResizable() && input(draft).isEmpty() && !takesMobileNet(data, draft)) {
      String shape = List.of(data.channels(), data.height(), data.width()).toString();
      return Stream.concat(
              choices.stream(),
              Stream.of(new Choice("model.input", shape, "channels, height, width")))
          .toList();
    }
    return areRows(data)
        ? Stream.concat(choices.stream(), Stream.of(weightDecay(rows, data.classes()))).toList()
        : choices;
  }

  /** Whether each sample is one row of a table. */
  private static boolean areRows(Dataset data) {
    return !data.features().isEmpty() && data.width() == 1;
  }

  /**
   * A Gaussian prior on the weights counts less with each row. With many classes, each has a weak
   * gradient, which the same decay would erase.
   */
  private static Choice weightDecay(int rows, int classes) {
    double ofClass = 2.0 / Math.max(2, classes);
    double decay = Moments.rounded(Math.min(0.03, 15.0 / rows) * ofClass * ofClass, 2);
    return new Choice(DECAY, Notation.plain(decay), String.format("%,d rows in all", rows));
  }

  private static Choice rounds(Dataset data, int rows) {
    if (rows >= SMALL) {
      return new Choice("rounds", "50", data.height() == 1 ? "a table" : "few images");
    }
    return new Choice("rounds", "30", data.height() == 1 ? "a small table" : "few images");
  }

  private static Choice network(Dataset data) {
    if (data.height() == 1) {
      return new Choice(NETWORK, areRows(data) ? "tabular" : "mlp", "it is a table");
    }
    return fitsLenet(data)
        ? new Choice(NETWORK, "lenet5", "these are images")
        : new Choice(NETWORK, "mlp", "the images are too small for others");
  }

  /** Whether images are large enough for the usual network. */
  public static boolean fitsLenet(Dataset data) {
    try {
      new Architecture("lenet5", data.channels(), data.height(), data.width(), 2);
      return true;
    } catch (IllegalArgumentException e) {
      return false;
    }
  }

  /** Whether a choice counts, because nobody has made another one. */
  public static boolean isOpen(Choice choice, RunDraft draft) {
    boolean isInFile = choice.key().startsWith("model.") && draft.text(FILE).isPresent();
    boolean isFixed = choice.key().startsWith("training.") && draft.hasDifferentialPrivacy();
    boolean isForeign = choice.key().equals(DECAY) && hasOtherNetwork(draft);
    return !isInFile && !isForeign && !isFixed && draft.text(choice.key()).isEmpty();
  }

  /** Says which settings follow from the data or from {@code privacy.epsilon}, and why. */
  public static void explain(List<Choice> choices, RunDraft draft, PrintWriter out) {
    explain("Chosen for this data; options change it", choices, 21, out);
    explain(
        "Follows from " + draft.algorithm().orElse(Settings.EPSILON),
        draft.algorithmChoices(),
        29,
        out);
  }

  private static void explain(String title, List<Choice> choices, int width, PrintWriter out) {
    if (!choices.isEmpty()) {
      out.printf("%n%s:%n", title);
      choices.forEach(
          c -> out.printf("  %-" + width + "s %-7s %s%n", c.key(), c.value(), c.reason()));
      out.println();
      out.flush();
    }
  }

  private static void checkFits(Shape found, int classes, boolean isNumbered, Path file) {
    Architecture network = network(file);
    Shape taken = network.stack().input();
    if (!found.isLike(taken) || classes > network.classes()) {
      throw UserError.badInput(
          "--data has samples of %s in %d classes; %s takes %s and knows %d classes.",
          found, classes, file.getFileName(), taken, network.classes());
    }
    if (classes < network.classes() && !isNumbered) {
      throw UserError.badInput(
          "--data has %d classes; %s knows %d; name all of them, in its order: --set"
              + " data.classes=[a, b, ...].",
          classes, file.getFileName(), network.classes());
    }
  }
}
