package io.coppice.planner;

import static io.coppice.engine.nn.Architecture.SHALLOW;
import static io.coppice.run.settings.Settings.ALGORITHM;
import static io.coppice.run.settings.Settings.CALIBRATION_ROUNDS;
import static io.coppice.run.settings.Settings.EPSILON;
import static io.coppice.run.settings.Settings.FILE;
import static io.coppice.run.settings.Settings.LEARNING_RATE;
import static io.coppice.run.settings.Settings.NETWORK;
import static io.coppice.run.settings.Settings.RANGE;
import static io.coppice.run.settings.Settings.ROUNDS;
import static io.coppice.run.settings.Settings.SERVER_LEARNING_RATE;
import static io.coppice.run.settings.Settings.STATISTICS_EPSILON;
import static io.coppice.run.settings.Settings.VALIDATION_ROUNDS;
import static io.coppice.run.settings.Settings.WEIGHT_DECAY;

import io.coppice.common.Diagnostic;
import io.coppice.common.Figures;
import io.coppice.common.user.UserError;
import io.coppice.data.DataKind;
import io.coppice.data.Dataset;
import io.coppice.data.Moments;
import io.coppice.data.statistics.TableHistograms;
import io.coppice.engine.nn.Architecture;
import io.coppice.protocol.privacy.GaussianAccountant;
import io.coppice.run.Choice;
import io.coppice.run.ImportedNetwork;
import io.coppice.run.TrainingPlan;
import io.coppice.run.algorithm.dpsgd.TableDpSgd;
import io.coppice.run.algorithm.statistics.Histograms;
import io.coppice.schemas.Loss;
import io.coppice.schemas.TrainingRun;
import java.util.Optional;
import java.util.Set;

/**
 * Chooses the defaults for tabular data under differential privacy. One run collects noisy
 * histograms for the preprocessing, and a second one trains a small network. The user's epsilon
 * covers both together.
 */
public final class NoiseDefaults {

  /** The networks that these defaults suit. Wider ones need the smaller steps of plain DP-SGD. */
  private static final Set<String> SMALL = Set.of("logistic", SHALLOW, Architecture.TABULAR);

  /**
   * A hidden layer is used only if the number of people is at least this multiple of the
   * histograms' noise level. Otherwise the model is a logistic regression.
   */
  private static final int FOR_HIDDEN_LAYER = 1000;

  private static final double MIN_EPSILON = 0.1;

  private static final int MIN_ROUNDS = 15;

  private static final Choice<String> TABLE_DP_SGD =
      new Choice<>(ALGORITHM, TableDpSgd.NAME, "the data are a table, and the run has noise");

  private NoiseDefaults() {}

  /**
   * Whether the run has differential privacy, and the user's network and algorithm allow {@link
   * TableDpSgd}.
   */
  static boolean suit(RunDraft draft) {
    return draft.hasDifferentialPrivacy()
        && !draft.given().has(FILE)
        && SMALL.contains(draft.given().get(NETWORK).orElse(SHALLOW))
        && draft.given().get(ALGORITHM).orElse(TableDpSgd.NAME).equals(TableDpSgd.NAME);
  }

  /** Whether a run trains with {@link TableDpSgd}. */
  static boolean areIn(TrainingRun run) {
    return TableDpSgd.isOf(run);
  }

  /** Chooses the algorithm and the network. Call it only if {@link #suit} is true. */
  static void chooseTraining(RunDraft draft) {
    draft.choose(TABLE_DP_SGD);
    draft.choose(NETWORK, SHALLOW, "each weight gets noise, so fewer are better");
    TableHistograms.Result found = draft.facts().histograms().orElse(null);
    if (found != null && found.people() < FOR_HIDDEN_LAYER * found.noise()) {
      String why = "about %,d people are too few for a hidden layer".formatted(found.people());
      draft.choose(NETWORK, "logistic", why);
    }
  }

  /**
   * Whether noisy histograms can be collected: each sample is one table row, and their part of
   * epsilon reaches {@link #MIN_EPSILON}.
   */
  static boolean allowHistograms(RunDraft draft, Dataset table) {
    return table.kind() == DataKind.TABLE && epsilonOfHistograms(draft) >= MIN_EPSILON;
  }

  private static double epsilonOfHistograms(RunDraft draft) {
    return roundedDown(
        Histograms.SHARE * GaussianAccountant.muSquared(draft.get(EPSILON).orElseThrow()));
  }

  /** Gives the histograms their part of a run's epsilon, and leaves the rest for training. */
  static void shareEpsilon(RunDraft draft, RunDraft histograms) {
    double spent = epsilonOfHistograms(draft);
    String share = "the histograms' share of epsilon";
    histograms.derive(EPSILON, spent, share);
    draft.choose(STATISTICS_EPSILON, spent, share);
    draft.derive(
        EPSILON,
        roundedDown(Histograms.ofTraining(GaussianAccountant.muSquared(spent))),
        "what the histograms leave for training");
    long people = draft.facts().histograms().map(TableHistograms.Result::people).orElse(0L);
    if (people > 20_000) {
      double rate = draft.get(LEARNING_RATE).orElse(TableDpSgd.LEARNING_RATE);
      draft.choose(
          RANGE,
          Moments.rounded(Math.min(people / 200.0, 1000), 2) * (rate / TableDpSgd.LEARNING_RATE),
          "about %,d people".formatted(people));
    }
  }

  /**
   * Reserves the last rounds for validation and calibration. Retraining gets no validation if the
   * earlier run had none, because its model has seen all rows.
   */
  static void chooseMeasuring(RunDraft draft) {
    if (!draft.hasDifferentialPrivacy()) {
      return;
    }
    TrainingPlan run = TrainingPlan.of(new DefinitionBuilder(draft).build(), 0);
    Optional<TrainingPlan> earlier = draft.facts().previous().map(Facts.Previous::source);
    boolean mayValidate = earlier.map(TrainingPlan::holdsOut).orElse(true);
    if (run.holdsOut() && !mayValidate) {
      throw UserError.badInput(
          "Run %s has trained on all rows, so none can validate its model; leave %s out, or start without --from.",
          earlier.orElseThrow().id(), VALIDATION_ROUNDS);
    }
    if (!TableDpSgd.canMeasure(run)) {
      return;
    }
    int rounds = run.definition().getRounds();
    int most = TableDpSgd.maxMeasuringRounds(run);
    if (mayValidate && run.dataKind().hasColumnNames()) {
      draft.choose(
          VALIDATION_ROUNDS,
          Math.min(most, Math.ceilDiv(rounds, 10)),
          "the partners score the model on held-out records");
    }
    if (run.dataSpec().target().isPresent()
        && (mayValidate
            || earlier.filter(plan -> plan.trainingRounds() <= plan.lastRound()).isPresent())) {
      draft.choose(
          CALIBRATION_ROUNDS,
          Math.min(most, Math.ceilDiv(rounds, 6)),
          "clipped gradients learn the median instead of the mean");
    }
    if (earlier.isEmpty() && rounds < MIN_ROUNDS) {
      draft.tell(
          Diagnostic.warning(
              "few-noisy-rounds",
              "With noise, a round is a single gradient step, so the model may learn little in %s. Leave --rounds out; more rounds cost the same epsilon.",
              Figures.count(rounds, "round")));
    }
  }

  private static double roundedDown(double muSquared) {
    return Math.floor(1000 * GaussianAccountant.epsilon(muSquared, GaussianAccountant.DELTA))
        / 1000;
  }

  /**
   * Defaults for retraining with differential privacy. Few people may have privacy budget left, so
   * the steps are small enough that pure noise does little harm.
   */
  static void continuing(RunDraft draft, TrainingPlan earlier) {
    TrainingRun run = earlier.definition();
    boolean wasTable = areIn(run);
    boolean isTable =
        !earlier.hasDifferentialPrivacy()
            && ImportedNetwork.isBuiltIn(run)
            && SMALL.contains(run.getArchitecture().getNetwork())
            && run.getLoss() != Loss.BCE_WITH_LOGITS
            && earlier.dataKind().hasColumnNames()
            && suit(draft);

    // Choose these values only once, because further retraining inherits them.
    if (isTable || (wasTable && earlier.continuesFrom().isEmpty())) {
      String gentle = "few people may have privacy budget left";
      draft.choose(TABLE_DP_SGD);
      draft.choose(ROUNDS, 25, gentle);
      draft.choose(SERVER_LEARNING_RATE, 0.005, gentle);
    }
    if (isTable || (wasTable && suit(draft))) {
      draft.choose(WEIGHT_DECAY, 0.0, "the model must not forget earlier data");
    }
  }

  /**
   * The epsilon that the operator chose for a run with differential privacy, before histograms took
   * their part.
   */
  public static double totalEpsilon(TrainingRun run) {
    double total =
        GaussianAccountant.epsilon(GaussianAccountant.muSquared(run), GaussianAccountant.DELTA);
    return Math.round(100 * total) / 100.0;
  }
}
