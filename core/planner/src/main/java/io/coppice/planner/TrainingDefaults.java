package io.coppice.planner;

import static io.coppice.run.settings.Settings.FILE;
import static io.coppice.run.settings.Settings.NETWORK;

import io.coppice.learning.data.Dataset;
import io.coppice.learning.data.Notation;
import io.coppice.learning.nn.Architecture;
import io.coppice.learning.onnx.MobileNet;
import io.coppice.learning.training.WeightDecay;
import io.coppice.run.Choice;
import io.coppice.run.ImportedNetwork;
import io.coppice.run.RunDefinition;
import io.coppice.run.settings.Settings;
import io.coppice.schemas.EvaluationMode;
import io.coppice.schemas.TrainingRun;
import java.io.PrintWriter;
import java.util.List;
import java.util.Optional;
import java.util.stream.Stream;

/** Derives from the size of a table, or of few images, which network to train and for how long. */
public final class TrainingDefaults {

  /** Tables with fewer rows are small: few agents and rounds are enough. */
  private static final int SMALL = 1000;

  /** With fewer images, the agent that prunes first would learn its own by heart. */
  private static final int FEW_IMAGES = 10_000;

  private static final String DECAY = "training.weight-decay";

  private static final double LARGEST_DECAY = 0.03;

  /** Pixels on each side. */
  private static final int SMALL_IMAGE = 32;

  private TrainingDefaults() {}

  /**
   * Whether {@link #of} has defaults for these data: tables, and few images. The others suit large
   * sets of images.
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
    String reason = rows < SMALL ? "fewer than 1,000 samples" : "at least 1,000 samples";
    return new Choice(
        "agents.expected",
        String.valueOf(Math.min(usual, groups)),
        groups < usual ? "one for each group of samples" : reason);
  }

  /**
   * How to train on a table, or on few images.
   *
   * @param draft from {@link DataDefaults#of}
   * @param data gives the network
   * @param rows of all agents
   * @param ofAgent rows of each agent
   */
  public static List<Choice> of(RunDraft draft, Dataset data, int rows, int ofAgent) {
    if (draft.solves() || !draft.trainsNetwork()) {
      return List.of();
    }
    if (areRows(data) && NoiseDefaults.suit(draft)) {
      return NoiseDefaults.choices();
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
            DataDefaults.takesMobileNet(data, draft)
                ? new Choice(NETWORK, MobileNet.NAME, "these are photos")
                : network(data),
            new Choice("training.batch", String.valueOf(batch), size),
            new Choice("training.local-steps", String.valueOf(steps), size),
            rounds(data, rows),
            new Choice("pruning.initial", "false", "the network is small"));
    if (data.areResizable()
        && DataDefaults.input(draft).isEmpty()
        && !DataDefaults.takesMobileNet(data, draft)) {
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

  /**
   * Whether {@link #of} may choose a value for a run's kind of data. A partner does not know how
   * many rows the others have, so it accepts the choices for all sizes.
   *
   * @param isFallback whether the value is the default where this class chooses none
   */
  static boolean mayChoose(RunDefinition run, String key, String value, boolean isFallback) {
    List<Integer> input = run.definition().getArchitecture().getInputShape();
    boolean areImages = input.get(1) > 1;
    boolean areRows = !run.dataSpec().columns().isEmpty() && input.get(2) == 1;
    // The operator chooses the size of photos, and could avoid convolutions by a very flat one.
    boolean isStrip =
        areImages && value.equals("mlp") && Math.max(input.get(1), input.get(2)) > SMALL_IMAGE;
    boolean isChosen =
        switch (key) {
          case "rounds" -> value.matches("30|50");
          case "training.batch" -> value.matches("10|20|50|100");
          case "training.local-steps" -> isWithin(value, 20, areRows ? 100 : 50);
          case DECAY -> isWithin(value, 0, areRows ? LARGEST_DECAY : 0);
          case NETWORK ->
              !isStrip
                  && value.equals(
                      areRows
                          ? "tabular"
                          : fitsLenet(input.get(0), input.get(1), input.get(2)) ? "lenet5" : "mlp");
          default -> isFallback;
        };
    return isChosen || (isFallback && areImages); // large sets of images keep the fallbacks
  }

  private static boolean isWithin(String number, double least, double most) {
    return Double.parseDouble(number) >= least && Double.parseDouble(number) <= most;
  }

  /** Whether each sample is one row of a table. */
  private static boolean areRows(Dataset data) {
    return !data.features().isEmpty() && data.width() == 1;
  }

  private static Choice weightDecay(int rows, int classes) {
    double decay =
        Math.min(LARGEST_DECAY, WeightDecay.ofSamples(rows)) * WeightDecay.ofClasses(classes);
    return new Choice(DECAY, Notation.plain(decay, 2), String.format("%,d rows in all", rows));
  }

  private static Choice rounds(Dataset data, int rows) {
    if (rows >= SMALL) {
      return new Choice("rounds", "50", data.height() == 1 ? "a table" : "few images");
    }
    return new Choice("rounds", "30", data.height() == 1 ? "a small table" : "few images");
  }

  private static Choice network(Dataset data) {
    if (data.height() == 1) {
      return new Choice(NETWORK, areRows(data) ? "tabular" : "mlp", "the data are a table");
    }
    return fitsLenet(data)
        ? new Choice(NETWORK, "lenet5", "these are images")
        : new Choice(NETWORK, "mlp", "the images are too small for others");
  }

  /** Three evaluations, or a fifth of a long run, because late gains come slowly. */
  static Optional<Choice> patience(TrainingRun run) {
    if (!ImportedNetwork.isComputable(run)
        || run.getEvaluation().getMode() != EvaluationMode.CENTRAL) {
      return Optional.empty();
    }
    int rounds =
        Math.clamp(3L * run.getEvaluation().getEvery(), run.getRounds() / 5, run.getRounds());
    return Optional.of(
        new Choice(
            RunDraft.PATIENCE,
            String.valueOf(rounds),
            "rounds without progress on test data end the run, unless you give --rounds"));
  }

  /** Whether images are large enough for the usual network. */
  public static boolean fitsLenet(Dataset data) {
    return fitsLenet(data.channels(), data.height(), data.width());
  }

  private static boolean fitsLenet(int channels, int height, int width) {
    try {
      new Architecture("lenet5", channels, height, width, 2);
      return true;
    } catch (IllegalArgumentException e) {
      return false;
    }
  }

  /** Whether a choice counts, because nobody has made another one. */
  public static boolean isOpen(Choice choice, RunDraft draft) {
    boolean isInFile = choice.key().startsWith("model.") && draft.text(FILE).isPresent();
    boolean isFixed = choice.key().startsWith("training.") && draft.hasDifferentialPrivacy();
    boolean isForeign = choice.key().equals(DECAY) && DataDefaults.hasOtherNetwork(draft);
    return !isInFile && !isForeign && !isFixed && draft.text(choice.key()).isEmpty();
  }

  /**
   * Says which settings follow from the data or from {@code privacy.epsilon}, and why.
   *
   * @param out gets only warnings
   */
  public static void explain(
      List<Choice> choices, RunDraft draft, TrainingRun run, PrintWriter out, PrintWriter details) {
    List<Choice> all = Stream.concat(choices.stream(), draft.lateChoices(run).stream()).toList();
    explain("Settings chosen for these data (change them with --set)", all, 25, details);
    explain(
        "Settings that follow from "
            + draft
                .algorithm()
                .filter(_ -> !draft.hasDifferentialPrivacy())
                .orElse(Settings.EPSILON),
        draft.algorithmChoices(),
        29,
        details);
    PruningDefaults.tooShort(RunDefinition.of(run, 0)).ifPresent(out::println);
  }

  private static void explain(String title, List<Choice> choices, int width, PrintWriter out) {
    if (!choices.isEmpty()) {
      out.printf("%n%s:%n", title);
      choices.forEach(
          c -> out.printf("  %-" + width + "s %-9s (%s)%n", c.key(), c.value(), c.reason()));
      out.println();
      out.flush();
    }
  }
}
