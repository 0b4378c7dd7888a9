package io.coppice.planner;

import static io.coppice.run.settings.Settings.ALGORITHM;
import static io.coppice.run.settings.Settings.COST;
import static io.coppice.run.settings.Settings.EVALUATION_MODE;
import static io.coppice.run.settings.Settings.FILE;
import static io.coppice.run.settings.Settings.IMPORTANCE_ENCODING;
import static io.coppice.run.settings.Settings.INPUT;
import static io.coppice.run.settings.Settings.MAX_WIDTH;
import static io.coppice.run.settings.Settings.NETWORK;
import static io.coppice.run.settings.Settings.PARTICIPANTS;
import static io.coppice.run.settings.Settings.POLICY;
import static io.coppice.run.settings.Settings.ROUNDS;
import static io.coppice.run.settings.Settings.SERVER_OPTIMISER;
import static io.coppice.run.settings.Settings.WEIGHT_DECAY;
import static io.coppice.run.settings.Settings.WIDTH;

import io.coppice.data.DataSpec;
import io.coppice.data.Moments;
import io.coppice.learning.training.WeightDecay;
import io.coppice.run.RunDefinition;
import io.coppice.run.model.ContinuedModel;
import io.coppice.run.policy.WidthPolicy;
import io.coppice.run.settings.DataSettings;
import io.coppice.run.validation.Steering;
import io.coppice.schemas.EvaluationMode;
import io.coppice.schemas.TrainingRun;
import java.util.List;

/**
 * Chooses {@code fedavg-table} for a table without noise, unless the user asks for something that
 * it cannot do.
 */
final class TableDefaults {

  private TableDefaults() {}

  static void choose(RunDraft draft) {
    Overrides given = draft.given();
    boolean isTable =
        draft
            .facts()
            .data()
            .map(data -> TrainingDefaults.areRows(data.own()))
            .orElseGet(() -> draft.isPrivate() && hasRamps(given));
    boolean isWanted =
        isTable || draft.is(POLICY, WidthPolicy.NAME) || draft.is(NETWORK, Steering.NETWORK);
    // The runs of a comparison must differ only in their policy.
    boolean isFree =
        !draft.continues()
            && !given.has(ALGORITHM)
            && draft.facts().purpose() != Purpose.COMPARISON;
    if (isFree && isWanted && suit(draft)) {
      draft.choose(
          ALGORITHM, RunDefinition.TABLE_ALGORITHM, "the partners validate the model of a table");
    }
    if (draft.isSteered() && !draft.continues() && !given.has(DataSettings.COLUMNS)) {
      draft.propose(draft.proposed().withLinearInputs());
    }
  }

  /**
   * Large steps overfit sooner, so the decay falls more slowly with the classes than {@link
   * WeightDecay#ofClasses}.
   */
  static double decayOfClasses(int classes) {
    return 2.0 / Math.max(2, classes);
  }

  /** As in the settings that {@code data check --definition} prints for single rows. */
  private static boolean hasRamps(Overrides given) {
    DataSpec columns = given.data("columns");
    return !given.has(INPUT) && !columns.equals(columns.withoutRamps());
  }

  private static boolean suit(RunDraft draft) {
    Overrides given = draft.given();
    return !draft.hasDifferentialPrivacy()
        && !given.has(FILE, PARTICIPANTS, SERVER_OPTIMISER, IMPORTANCE_ENCODING, COST)
        && !draft.is(EVALUATION_MODE, EvaluationMode.FEDERATED)
        && given.get(ALGORITHM).stream().allMatch(RunDefinition.TABLE_ALGORITHM::equals)
        && given.get(NETWORK).stream().allMatch(Steering.NETWORK::equals)
        && given.get(POLICY).stream()
            .allMatch(List.of(WidthPolicy.NAME, RunDefinition.NO_PRUNING)::contains)
        && given
            .enabled()
            .filter(setting -> setting.isIn("pruning"))
            .allMatch(List.of(POLICY, WIDTH, MAX_WIDTH)::contains);
  }

  /**
   * Whether a draft continues a steered series as one. Any other run has trained on the held-out
   * rows.
   */
  static boolean continues(RunDraft draft) {
    Facts.Previous previous = draft.facts().previous().orElseThrow();
    return previous.latest().isSteered() && previous.source().isSteered() && suit(draft);
  }

  /**
   * Starts such a draft with the width that its series has reached.
   *
   * @param outputs of the new network
   */
  static void continuing(RunDraft draft, int outputs) {
    Facts.Previous previous = draft.facts().previous().orElseThrow();
    TrainingRun earlier = previous.latest().definition();
    int reached = ContinuedModel.width(previous.mask());
    int ceiling = draft.get(MAX_WIDTH).orElse(earlier.getPruning().getMaxWidth());
    draft.choose(WIDTH, Math.min(reached, ceiling), "that of the earlier model");
    int before = earlier.getArchitecture().getClasses();
    if (outputs >= 2 * before) {
      // No statistics precede it, so the new classes are taken to be as large as the old ones.
      String why = "there are many new classes";
      int ofAgent =
          Math.clamp(
              (long) previous.latest().samplesPerRound() * outputs / before, 1, Integer.MAX_VALUE);
      TrainingDefaults.chooseSteps(draft, TrainingDefaults.batch(ofAgent), ofAgent, 1, why);
      draft.choose(ROUNDS, Math.max(earlier.getRounds(), Steering.MAX_ROUNDS), why);
      double decay =
          earlier.getTraining().getWeightDecay() * decayOfClasses(outputs) / decayOfClasses(before);
      draft.choose(WEIGHT_DECAY, Moments.rounded(decay, 2), why);
    }
  }
}
