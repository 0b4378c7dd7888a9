package io.coppice.planner;

import static io.coppice.run.settings.Settings.AGENTS;
import static io.coppice.run.settings.Settings.BATCH;
import static io.coppice.run.settings.Settings.DEFAULT_AGENTS;
import static io.coppice.run.settings.Settings.EVALUATION_PATIENCE;
import static io.coppice.run.settings.Settings.FILE;
import static io.coppice.run.settings.Settings.LOCAL_STEPS;
import static io.coppice.run.settings.Settings.NETWORK;
import static io.coppice.run.settings.Settings.ROUNDS;
import static io.coppice.run.settings.Settings.WEIGHT_DECAY;
import static io.coppice.run.settings.Settings.WIDTH;

import io.coppice.common.Diagnostic;
import io.coppice.data.DataKind;
import io.coppice.data.Dataset;
import io.coppice.data.Moments;
import io.coppice.engine.nn.Architecture;
import io.coppice.learning.training.WeightDecay;
import io.coppice.protocol.RunDefinition;
import io.coppice.run.ImportedNetwork;
import io.coppice.run.policy.MaskPolicy;
import io.coppice.run.settings.Settings;
import io.coppice.schemas.EvaluationMode;
import io.coppice.schemas.TensorDefinition;
import io.coppice.schemas.TrainingRun;
import java.util.Map;
import java.util.NavigableMap;
import java.util.TreeMap;

/**
 * Chooses the default network, rounds, batch size, local steps and weight decay for tables and
 * small sets of images, mostly by the number of samples.
 */
public final class TrainingDefaults {

  /** Tables with fewer rows are small: few agents and rounds are enough. */
  static final int SMALL = 1000;

  /** Image sets below this size get the defaults of small data. */
  private static final int FEW_IMAGES = 10_000;

  /** The batch size, by the minimum number of samples per agent. */
  private static final NavigableMap<Integer, Integer> BATCH_SIZES =
      new TreeMap<>(Map.of(0, 10, 100, 20, SMALL, 50, 20_000, 100));

  private static final int MANY_CLASSES = 10;

  private static final int MIN_STEPS = 20;
  private static final int MAX_STEPS_PER_EPOCH = 50;
  private static final int SHORT_RUN = 30;
  static final int DEFAULT_ROUNDS = 50;
  private static final double LARGEST_DECAY = 0.03;

  /**
   * The steps of a whole run with long rounds: about as many as in 150 rounds of five. With 2,000,
   * the sums showed clearly better which images were used (docs/privacy.md).
   */
  private static final int TOTAL_STEPS = 800;

  private static final int FEW_ROUNDS = 8;

  private TrainingDefaults() {}

  /**
   * Whether this class has defaults for these data: tables, and few images. The general defaults
   * suit large sets of images.
   *
   * @param samples the total number of samples over all agents
   */
  public static boolean areFew(Dataset data, int samples) {
    return areSharedEvenly(data, samples) || (data.areResizable() && samples < FEW_IMAGES);
  }

  /** Whether a simulation partitions these data IID by default: tables, and very few images. */
  public static boolean areSharedEvenly(Dataset data, int samples) {
    return data.kind() != DataKind.IMAGES || samples < SMALL;
  }

  /** Chooses how to train on a table, or on few images. */
  static void choose(RunDraft draft) {
    Facts facts = draft.facts();
    if (facts.data().isEmpty()
        || draft.continues()
        || draft.solves()
        || !draft.given().trainsNetwork()) {
      return;
    }
    Dataset own = facts.data().get().own();
    int agents = draft.get(AGENTS).orElse(DEFAULT_AGENTS);
    if (own.kind().isOneRow() && NoiseDefaults.suit(draft)) {
      NoiseDefaults.chooseTraining(draft);
    } else if (facts.simulation().isPresent() && !draft.isPrivate()) {
      choose(draft, own, facts.simulation().get().samples(), own.size() / agents);
    } else if (facts.histograms().isPresent()) {
      // The histograms count rows, but a time-series sample is a window of several rows.
      int samples =
          Math.clamp(facts.histograms().get().rows() / own.width(), agents, Integer.MAX_VALUE);
      choose(draft, own, samples, samples / agents);
    } else {
      int samples = own.size() == 0 ? SMALL : own.size(); // a schema has no rows
      choose(draft, own, samples, samples);
    }
  }

  /**
   * Chooses the training settings for a known or estimated amount of data.
   *
   * @param samples the total number of samples over all agents
   * @param ofAgent the number of samples per agent
   */
  static void choose(RunDraft draft, Dataset data, int samples, int ofAgent) {
    if (!areFew(data, samples)) {
      return;
    }
    boolean areImages = data.kind() == DataKind.IMAGES;
    boolean isTable = data.kind() == DataKind.TABLE;
    if (!draft.given().has(FILE) && !draft.isDecided(NETWORK) && !draft.validatesEachRound()) {
      draft.choose(
          NETWORK,
          // Under noise, the MLP was as good as conv1d on one series, and better on another.
          draft.hasDifferentialPrivacy() && !areImages && !isTable
              ? "mlp"
              : network(isTable, data.channels(), data.height(), data.width()),
          !areImages
              ? data.kind().isOneRow() ? "the data are a table" : "these are time series"
              : fitsLenet(data) ? "these are images" : "the images are too small for others");
    }
    draft.choose(
        ROUNDS,
        samples < SMALL ? SHORT_RUN : DEFAULT_ROUNDS,
        areImages ? "few images" : samples < SMALL ? "a small table" : "a table");
    if (draft.validatesEachRound() && samples < SMALL) {
      draft.choose(WIDTH, 32, "the sums of a wider network show more of a small table");
    }
    if (draft.hasDifferentialPrivacy()) {
      return; // DP-SGD fixes batch and steps itself
    }
    int batch = batch(ofAgent);
    if (ofAgent < batch) {
      batch = Math.clamp(data.size() == 0 ? samples : data.size(), 1, batch);
    }
    // Train longer for regression, which uses half the learning rate, and for many classes, which
    // have few samples each.
    boolean learnsSlowly = data.target().isPresent() || data.classes() > MANY_CLASSES;
    int epochs = isTable && learnsSlowly ? 2 : 1;
    String size = String.format("%,d samples per agent", ofAgent);
    chooseSteps(draft, batch, ofAgent, epochs, size);
    boolean isWarmTabular =
        NetworkFile.isWarmStart(draft.given()) && !draft.data().equals(draft.data().withoutRamps());
    if (isTable && (!DataDefaults.hasOtherNetwork(draft) || isWarmTabular)) {
      // Regression takes smaller steps, so it needs a stronger weight decay to avoid overfitting.
      int strength = draft.validatesEachRound() && data.target().isPresent() ? 3 : 1;
      double decay =
          Math.min(LARGEST_DECAY, strength * WeightDecay.ofSamples(samples))
              * (draft.validatesEachRound()
                  ? TableDefaults.decayOfClasses(data.classes())
                  : WeightDecay.ofClasses(data.classes()));
      draft.choose(
          WEIGHT_DECAY, Moments.rounded(decay, 2), String.format("%,d rows in all", samples));
    }
  }

  /** Divides the training into few and long rounds, because each round sends the whole model. */
  static void chooseLongRounds(RunDraft draft) {
    if ((!draft.given().has(FILE) && !draft.continues())
        || !suitsLongRounds(new DefinitionBuilder(draft).before(LOCAL_STEPS))) {
      return;
    }
    String why = "about %d steps in all".formatted(TOTAL_STEPS);
    if (!draft.continues() && draft.policy().filter(MaskPolicy::prunesSlowly).isEmpty()) {
      int rounds =
          draft.given().get(LOCAL_STEPS).map(steps -> TOTAL_STEPS / steps).orElse(FEW_ROUNDS);
      draft.choose(ROUNDS, Math.clamp(rounds, FEW_ROUNDS, Settings.DEFAULT_ROUNDS), why);
    }
    // A series keeps steps that the user has set.
    if (draft.facts().previous().stream()
        .allMatch(previous -> hasDefaultSteps(previous.latest().definition()))) {
      draft.choose(
          LOCAL_STEPS, stepsPerRound(new DefinitionBuilder(draft).before(LOCAL_STEPS)), why);
    }
    tellOfSteps(draft, new DefinitionBuilder(draft).before(BATCH));
  }

  private static void tellOfSteps(RunDraft draft, TrainingRun run) {
    long total = (long) run.getRounds() * run.getTraining().getLocalSteps();
    if (total > TOTAL_STEPS) {
      draft.tell(
          Diagnostic.info(
              "This run has %,d steps in all, instead of the default %d. Longer training reveals more about which samples were used.",
              total, TOTAL_STEPS));
    } else if (run.getRounds() > FEW_ROUNDS && hasDefaultSteps(run)) {
      draft.tell(
          Diagnostic.info(
              "With loss=, the rounds share up to %d steps. To train longer, give both --rounds and --local-steps.",
              TOTAL_STEPS));
    }
  }

  private static boolean hasDefaultSteps(TrainingRun run) {
    return LOCAL_STEPS.is(run, stepsPerRound(run));
  }

  private static int stepsPerRound(TrainingRun run) {
    return Math.max(
        Defaults.of(LOCAL_STEPS, run), TOTAL_STEPS / Math.max(FEW_ROUNDS, run.getRounds()));
  }

  /**
   * Whether the run is private without noise, and its .npz network begins with a convolution. The
   * shapes cannot tell whether that covers the whole input, so the attacks in docs/privacy.md
   * include this case.
   */
  private static boolean suitsLongRounds(TrainingRun run) {
    return run.getPrivacy() != null
        && RunDefinition.allowsOwnLoops(run)
        && run.getModel().getTensors().stream()
            .map(TensorDefinition::getShape)
            // A class token or a position embedding may come first, with a leading dimension of 1.
            .filter(shape -> shape.size() > 1 && shape.getFirst() > 1)
            .limit(1)
            .anyMatch(shape -> shape.size() > 2);
  }

  static int batch(int samplesOfAgent) {
    return BATCH_SIZES.floorEntry(samplesOfAgent).getValue();
  }

  static void chooseSteps(RunDraft draft, int batch, int samplesOfAgent, int epochs, String why) {
    draft.choose(BATCH, batch, why);
    draft.choose(
        LOCAL_STEPS,
        Math.clamp(
            (long) epochs * (samplesOfAgent / batch), MIN_STEPS, MAX_STEPS_PER_EPOCH * epochs),
        why);
  }

  private static String network(boolean isTable, int channels, int height, int width) {
    if (height == 1 && width > 1) {
      return Architecture.CONV1D;
    }
    return isTable ? Architecture.TABULAR : fitsLenet(channels, height, width) ? "lenet5" : "mlp";
  }

  /**
   * Sets the patience of early stopping to three evaluations, but at least a fifth of the rounds,
   * because a long run improves slowly near its end.
   */
  static void choosePatience(RunDraft draft) {
    if (draft.chosen(EVALUATION_PATIENCE).isPresent()
        || draft.validatesEachRound()
        || draft.continues()
        || draft.hasDifferentialPrivacy()
        || draft.solves()
        || !draft.given().trainsNetwork()) {
      return;
    }
    TrainingRun run = new DefinitionBuilder(draft).before(EVALUATION_PATIENCE);
    if (!draft.isChanged(ROUNDS, run)
        && ImportedNetwork.hasLayers(run)
        && run.getEvaluation().getMode() == EvaluationMode.CENTRAL) {
      draft.choose(
          EVALUATION_PATIENCE,
          Math.clamp(3L * run.getEvaluation().getEvery(), run.getRounds() / 5, run.getRounds()),
          "rounds without progress on test data end the run, unless you change --rounds");
    }
  }

  /** Whether images are large enough for LeNet-5. */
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
}
