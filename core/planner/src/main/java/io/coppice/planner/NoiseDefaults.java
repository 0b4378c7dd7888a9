package io.coppice.planner;

import static io.coppice.run.settings.Settings.ALGORITHM;
import static io.coppice.run.settings.Settings.EPSILON;
import static io.coppice.run.settings.Settings.FILE;
import static io.coppice.run.settings.Settings.NETWORK;
import static io.coppice.run.settings.Settings.STATISTICS_EPSILON;

import io.coppice.common.Diagnostic;
import io.coppice.learning.data.DataSpec;
import io.coppice.learning.data.Dataset;
import io.coppice.learning.data.Notation;
import io.coppice.learning.statistics.NoisyHistograms;
import io.coppice.learning.statistics.StatisticsQuery;
import io.coppice.run.Choice;
import io.coppice.run.ImportedNetwork;
import io.coppice.run.RunDefinition;
import io.coppice.run.algorithm.dpsgd.TableDpSgd;
import io.coppice.run.algorithm.statistics.Histograms;
import io.coppice.run.privacy.GaussianAccountant;
import io.coppice.run.user.UserError;
import io.coppice.schemas.Loss;
import io.coppice.schemas.TrainingRun;
import java.util.ArrayList;
import java.util.List;
import java.util.Optional;
import java.util.Set;
import java.util.function.Consumer;

/**
 * How a table is learnt under differential privacy: noisy histograms first, and then a small
 * network. Both runs share the epsilon of the operator's draft.
 */
public final class NoiseDefaults {

  static final String SHALLOW = "shallow";

  /** Wider networks need the smaller steps of plain DP-SGD. */
  private static final Set<String> SMALL = Set.of("logistic", SHALLOW, "tabular");

  /** With fewer people, times the noise, a hidden layer learns more noise than signal. */
  private static final int FOR_HIDDEN_LAYER = 1000;

  private static final double MIN_EPSILON = 0.1;

  private NoiseDefaults() {}

  /** Whether {@link TableDpSgd} suits a draft for the rows of a table. */
  static boolean suit(RunDraft draft) {
    return draft.hasDifferentialPrivacy()
        && draft.text(FILE).isEmpty()
        && SMALL.contains(draft.text(NETWORK).orElse(SHALLOW))
        && draft.text(ALGORITHM).orElse(TableDpSgd.NAME).equals(TableDpSgd.NAME)
        && draft.text("training.server-optimiser").isEmpty()
        && !draft.text("model.loss").equals(Optional.of("bce"));
  }

  /** Whether a definition trains as these defaults do. */
  static boolean areIn(TrainingRun run) {
    return TableDpSgd.isOf(run);
  }

  /** For a draft that they {@link #suit}, while nobody has counted the people. */
  static List<Choice> choices() {
    return List.of(
        new Choice(ALGORITHM, TableDpSgd.NAME, "the data are a table, and the run has noise"),
        new Choice(NETWORK, SHALLOW, "each weight gets noise, so fewer are better"));
  }

  /** Earlier choices for a draft, corrected by what the histograms have counted. */
  public static List<Choice> counted(
      List<Choice> earlier, RunDraft draft, NoisyHistograms.Result found) {
    List<Choice> choices = new ArrayList<>(earlier);
    String people = "about %,d people".formatted(found.people());
    if (found.people() < FOR_HIDDEN_LAYER * found.noise()) {
      Choice linear = new Choice(NETWORK, "logistic", people + " are too few for a hidden layer");
      choices.replaceAll(choice -> choice.value().equals(SHALLOW) ? linear : choice);
    }
    if (found.people() > 20_000
        && draft.text("privacy.range").or(() -> draft.text("training.learning-rate")).isEmpty()) {
      double range = Math.min(found.people() / 200.0, 1000);
      choices.add(new Choice("privacy.range", Notation.plain(range, 2), people));
    }
    return choices;
  }

  /**
   * What the histograms before a run ask. Nothing without noise, for other data than the rows of a
   * table, or if the user gives the columns or a network for them.
   *
   * @param proposed what the operator's table suggests
   * @param notes is told if that table has to stand for all
   */
  public static Optional<DataSpec> question(
      RunDraft draft, Dataset table, DataSpec proposed, Consumer<Diagnostic> notes) {
    if (epsilon(draft) == 0 || !DataDefaults.needsColumns(draft, proposed)) {
      return Optional.empty();
    }
    if (table.width() > 1
        || proposed.columns().size() > StatisticsQuery.MAX_COLUMNS
        || ofHistograms(draft) < MIN_EPSILON) {
      notes.accept(
          Diagnostic.warning(
              "no-noisy-statistics",
              "Noisy statistics need single rows, at most 1,000 columns, and an epsilon of about 0.4. "
                  + DataDefaults.WITHOUT_STATISTICS
                  + " It is published without noise, so use public data there."));
      return Optional.empty();
    }
    notes.accept(
        Diagnostic.info(
            "Categories, classes and value ranges of --data are published without noise."));
    DataSpec wanted = draft.data("target").target().map(proposed::predicting).orElse(proposed);
    return Optional.of(UserError.reading("--data", () -> NoisyHistograms.question(table, wanted)));
  }

  /** The run of histograms for a draft that has a {@link #question}. */
  public static RunDraft histograms(RunDraft draft, DataSpec question) {
    return draft.summing(Histograms.NAME, question).set(EPSILON + "=" + ofHistograms(draft));
  }

  /** A copy of a draft with the epsilon that its {@link #histograms} leave for training. */
  public static RunDraft afterHistograms(RunDraft draft) {
    double spent = ofHistograms(draft);
    double left = Histograms.ofTraining(GaussianAccountant.muSquared(spent));
    return draft.orElse(STATISTICS_EPSILON, "" + spent).set(EPSILON + "=" + roundedDown(left));
  }

  private static double ofHistograms(RunDraft draft) {
    return roundedDown(Histograms.SHARE * GaussianAccountant.muSquared(epsilon(draft)));
  }

  private static double roundedDown(double muSquared) {
    return Math.floor(1000 * GaussianAccountant.epsilon(muSquared, GaussianAccountant.DELTA))
        / 1000;
  }

  /** 0 if there is none, or if it is wrong, which the draft will say. */
  private static double epsilon(RunDraft draft) {
    try {
      double epsilon = Double.parseDouble(draft.chosen(EPSILON).orElse("0"));
      return epsilon >= MIN_EPSILON && epsilon <= 10 ? epsilon : 0;
    } catch (NumberFormatException e) {
      return 0;
    }
  }

  /**
   * Defaults for a run with noise that continues an earlier one. Budgets may leave only few people,
   * so its steps are so small that a sum of pure noise does little harm.
   */
  static RunDraft continuing(RunDraft draft, RunDefinition earlier) {
    TrainingRun run = earlier.definition();
    boolean wasTable = areIn(run);
    boolean isTable =
        !earlier.hasDifferentialPrivacy()
            && ImportedNetwork.isBuiltIn(run)
            && SMALL.contains(run.getArchitecture().getNetwork())
            && run.getLoss() != Loss.BCE_WITH_LOGITS
            && !earlier.dataSpec().columns().isEmpty()
            && suit(draft);
    RunDraft next = draft;
    if (isTable || (wasTable && earlier.continuesFrom().isEmpty())) { // later runs inherit these
      next =
          next.orValue(ALGORITHM, TableDpSgd.NAME)
              .orElse("rounds", "25")
              .orElse("training.server-learning-rate", "0.005");
    }
    if (isTable || (wasTable && draft.text(ALGORITHM).isEmpty())) {
      next = next.orElse("training.weight-decay", "0");
    }
    if (earlier.hasDifferentialPrivacy() && run.getPrivacy().getStatisticsEpsilon() != null) {
      next = next.orValue(EPSILON, totalEpsilon(run));
    }
    return next;
  }

  /**
   * The epsilon that the operator chose for a run with noise, before histograms took their part.
   */
  public static double totalEpsilon(TrainingRun run) {
    double total =
        GaussianAccountant.epsilon(GaussianAccountant.muSquared(run), GaussianAccountant.DELTA);
    return Math.round(100 * total) / 100.0;
  }
}
