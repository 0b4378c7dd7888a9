package io.coppice.planner;

import static io.coppice.run.settings.Settings.ALGORITHM;
import static io.coppice.run.settings.Settings.FILE;
import static io.coppice.run.settings.Settings.INPUT;
import static io.coppice.run.settings.Settings.MAX_GRADIENT_NORM;
import static io.coppice.run.settings.Settings.NETWORK;
import static io.coppice.run.settings.Settings.ROUNDS;
import static io.coppice.run.settings.Settings.WEIGHT_DECAY;

import io.coppice.common.Diagnostic;
import io.coppice.data.DataKind;
import io.coppice.data.DataSpec;
import io.coppice.data.Moments;
import io.coppice.engine.nn.Architecture;
import io.coppice.learning.training.WeightDecay;
import io.coppice.run.Algorithm;
import io.coppice.run.TrainingPlan;
import io.coppice.run.algorithm.dpsgd.TableDpSgd;
import io.coppice.run.settings.DataSettings;
import io.coppice.schemas.TrainingRun;
import java.util.Optional;

/**
 * Chooses {@code fedavg-table}, the variant of FedAvg with held-out validation rows, for tabular
 * data without differential privacy. It does not apply if the user names another model or
 * algorithm.
 */
final class TableDefaults {

  private TableDefaults() {}

  static void choose(RunDraft draft) {
    Overrides given = draft.given();
    if (!draft.continues() && isTable(draft) && suit(draft)) {
      draft.choose(
          ALGORITHM, TrainingPlan.TABLE_ALGORITHM, "the partners validate the model of a table");
    }
    if (draft.validatesEachRound()) {
      draft.forget(MAX_GRADIENT_NORM); // its large steps need clipping, even in a comparison
    }
    if (draft.validatesEachRound() && !draft.continues() && !given.has(DataSettings.COLUMNS)) {
      draft.propose(draft.proposed().withLinearInputs());
    }
  }

  /**
   * The factor on weight decay for this many classes. It falls more slowly than {@link
   * WeightDecay#ofClasses}, because this algorithm's large steps overfit sooner.
   */
  static double decayOfClasses(int classes) {
    return 2.0 / Math.max(2, classes);
  }

  /** Whether each sample is one row of a table. */
  private static boolean isTable(RunDraft draft) {
    return draft
        .facts()
        .data()
        .map(data -> data.own().kind() == DataKind.TABLE)
        .orElseGet(() -> draft.isPrivate() && hasRamps(draft.given()));
  }

  /**
   * Whether the user's settings describe single rows with piecewise-linear encoding, as {@code data
   * check --definition} prints them.
   */
  private static boolean hasRamps(Overrides given) {
    DataSpec columns = given.data("columns");
    return given.get(INPUT).stream().allMatch(shape -> shape.getLast() == 1)
        && !columns.equals(columns.withoutRamps());
  }

  private static boolean suit(RunDraft draft) {
    Overrides given = draft.given();
    return !draft.hasDifferentialPrivacy()
        && !given.has(FILE)
        && draft.facts().purpose() != Purpose.WARM_START
        && given.get(ALGORITHM).stream().allMatch(TrainingPlan.TABLE_ALGORITHM::equals)
        && given.get(NETWORK).stream().allMatch(Architecture.TABULAR::equals);
  }

  /** Warns if the user's settings replace the algorithm tuned for tables by a general one. */
  static Optional<Diagnostic> leftRecipe(RunDraft draft) {
    boolean hasNoise = draft.hasDifferentialPrivacy();
    String own = hasNoise ? TableDpSgd.NAME : TrainingPlan.TABLE_ALGORITHM;
    String general = Algorithm.byDefault(hasNoise).name();
    boolean hadRecipe =
        draft
            .facts()
            .previous()
            .map(series -> series.latest().algorithm().name().equals(own))
            .orElseGet(() -> draft.facts().data().isPresent() && isTable(draft));
    if (!hadRecipe
        || draft.facts().purpose() == Purpose.WARM_START
        || !draft.algorithm().name().equals(general)) {
      return Optional.empty();
    }
    return Optional.of(
        Diagnostic.warning(
            "not-the-table-recipe",
            "Because you chose another model or algorithm, this table is trained with %s instead of %s, so it may lose accuracy if it is hard.",
            general,
            own));
  }

  /**
   * Whether retraining can use {@code fedavg-table}. The earlier run must have used it too, because
   * its model might otherwise have been trained on the validation rows.
   */
  static boolean continues(RunDraft draft) {
    Facts.Previous previous = draft.facts().previous().orElseThrow();
    return previous.latest().validatesEachRound()
        && previous.source().validatesEachRound()
        && suit(draft);
  }

  /**
   * Lets retraining run longer if it at least doubles the number of classes.
   *
   * @param outputs the number of outputs of the new network
   */
  static void continuing(RunDraft draft, int outputs) {
    Facts.Previous previous = draft.facts().previous().orElseThrow();
    TrainingRun earlier = previous.latest().definition();

    int before = earlier.getArchitecture().getClasses();
    if (outputs >= 2 * before) {
      // Retraining collects no statistics, so assume that new classes are as large as the old ones.
      String why = "there are many new classes";
      int ofAgent =
          Math.clamp(
              (long) previous.latest().samplesPerRound() * outputs / before, 1, Integer.MAX_VALUE);
      TrainingDefaults.chooseSteps(draft, TrainingDefaults.batch(ofAgent), ofAgent, 1, why);
      draft.choose(ROUNDS, Math.max(earlier.getRounds(), TrainingDefaults.DEFAULT_ROUNDS), why);
      double decay =
          earlier.getTraining().getWeightDecay() * decayOfClasses(outputs) / decayOfClasses(before);
      draft.choose(WEIGHT_DECAY, Moments.rounded(decay, 2), why);
    }
  }
}
