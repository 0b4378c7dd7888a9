package io.coppice.planner;

import static io.coppice.run.settings.Settings.EPSILON;
import static io.coppice.run.settings.Settings.PRIVACY;

import io.coppice.common.user.UserError;
import io.coppice.run.TrainingPlan;
import io.coppice.run.settings.Settings;
import io.coppice.schemas.TrainingRun;
import java.util.List;
import java.util.Optional;
import java.util.function.Consumer;

/**
 * Completes the user's settings with defaults that suit the data and the participants. {@code run
 * start}, {@code demo}, {@code compare} and {@code data check} all plan their runs here.
 *
 * <p>The same input gives the same plan. The planner does not use Kafka, the clock or the terminal.
 * It reads only the files of the network and of the pruning cost model.
 */
public final class RunPlanner {

  /** The planning steps, in order. Each may read and replace what earlier ones have chosen. */
  private static final List<Consumer<RunDraft>> STEPS =
      List.of(
          NoiseChoice::choose,
          RunPlanner::choosePrivacy,
          Purpose::choose,
          Continuation::inherit,
          Simulation::chooseAgents,
          CoalitionDefaults::choosePartners,
          DataDefaults::choose,
          Pretrained::choose,
          CoalitionDefaults::chooseQuorum,
          TableDefaults::choose,
          TrainingDefaults::choose,
          ImageDefaults::choose,
          TrainingDefaults::chooseLongRounds,
          Narrowing::choose,
          NetworkFile::checkInitialisation,
          SizeLimitDefaults::choose,
          PolicyChoice::choose,
          CutDefaults::choose,
          DensityDefaults::choose,
          FineTuning::choose,
          Simulation::chooseCost,
          NoiseDefaults::chooseMeasuring,
          TrainingDefaults::choosePatience,
          CoalitionDefaults::chooseDeadlines,
          ShardDefaults::choose);

  private RunPlanner() {}

  /**
   * Plans a run. Neither argument changes.
   *
   * @throws UserError with one line per mistake, or if the partners or their privacy budgets allow
   *     no useful run
   */
  public static Plan plan(Overrides given, Facts facts) {
    try {
      return planned(given, facts);
    } catch (UserError e) {
      throw NoiseChoice.explain(e, given, facts, other -> canPlan(other, facts));
    }
  }

  /** Whether these settings give a plan. */
  public static boolean canPlan(Overrides given, Facts facts) {
    try {
      var _ = planned(given, facts);
      return true;
    } catch (UserError _) {
      return false;
    }
  }

  private static Plan planned(Overrides given, Facts facts) {
    RunDraft draft = new RunDraft(given, facts);
    STEPS.forEach(step -> step.accept(draft));
    TrainingRun run = new DefinitionBuilder(draft).build();
    OpenQuestions.check(draft); // no answer about people helps a training that cannot have noise
    SizeLimitDefaults.check(draft, run);
    TrafficLimit.check(draft, run);
    CoalitionDefaults.explainQuorum(draft, TrainingPlan.of(run, 0));
    PruningWarnings.aboutWholeTensors(run).ifPresent(draft::tell);
    PruningWarnings.aboutFrozenTensors(run).ifPresent(draft::tell);
    PruningWarnings.aboutOldOperatorSet(run).ifPresent(draft::tell);
    NoiseChoice.checkCountedPeople(draft, run, given.has(EPSILON));
    ImageDefaults.aboutLargeNetwork(draft, run).ifPresent(draft::tell);
    NetworkFile.aboutZeros(draft, run).ifPresent(draft::tell);
    TableDefaults.leftRecipe(draft).ifPresent(draft::tell);
    PruningWarnings.unusedSettings(draft, run).forEach(draft::tell);
    PruningWarnings.sparserAlready(draft, run).ifPresent(draft::tell);
    // Warn of too few rounds only once their number is final. It can depend on the row count from
    // histograms that are still to be collected.
    if (draft.statistics().isEmpty()
        || facts.histograms().isPresent()
        || given.has(Settings.ROUNDS)
        || draft.hasDifferentialPrivacy()) {
      PruningWarnings.tooShort(TrainingPlan.of(run, 0)).ifPresent(draft::tell);
    }

    return new Plan(
        run,
        draft.facts().histograms().isPresent()
            ? Optional.empty()
            : draft.statistics().map(first -> new DefinitionBuilder(first).build()),
        Settings.ALL.stream().flatMap(setting -> draft.reason(setting, run).stream()).toList(),
        draft.diagnostics(),
        CutDefaults.describe(draft, run)
            .or(() -> Narrowing.describe(draft, run))
            .or(() -> PolicyChoice.hint(draft, run)),
        draft::weights);
  }

  private static void choosePrivacy(RunDraft draft) {
    Facts facts = draft.facts();
    if (draft.hasDifferentialPrivacy()) {
      draft.choose(PRIVACY, true, "noise needs secure aggregation");
    } else if (facts.previous().isPresent()) {
      draft.choose(PRIVACY, facts.previous().get().latest().isPrivate(), "as in the earlier run");
    } else if (facts.purpose() == Purpose.OPERATOR) {
      draft.choose(PRIVACY, true, "nobody should read a single agent's update");
    }
  }
}
