package io.coppice.console.common;

import io.coppice.common.Diagnostic;
import io.coppice.common.Figures;
import io.coppice.common.user.UserError;
import io.coppice.console.common.LogOption.OpenLog;
import io.coppice.learning.export.TrainedModel;
import io.coppice.partner.card.ModelCard;
import io.coppice.run.RunModel;
import io.coppice.run.TrainingPlan;
import io.coppice.run.model.RunModels;
import io.coppice.run.settings.TrainingPlans;
import io.coppice.run.view.RoundProgress;
import io.coppice.run.view.RunView;
import io.coppice.run.view.TrainedModels;
import java.io.PrintWriter;
import java.util.Optional;

/** Reads a model from a log. */
public final class LoggedModel {

  private LoggedModel() {}

  /**
   * Folds a run's model, and makes its card.
   *
   * @param runId the run; the newest if it is empty
   * @param round the round after which to take the model; empty for the best model of a finished
   *     run, or else the newest
   * @throws UserError if the run or the model does not exist
   */
  public static ModelCard find(OpenLog open, Optional<String> runId, Optional<Integer> round)
      throws InterruptedException {
    String name = runId.map(id -> " " + id).orElse("");
    TrainingPlan run =
        TrainingPlans.all(open.log()).reversed().stream()
            .filter(plan -> runId.map(plan.id()::equals).orElseGet(plan.algorithm()::trainsNetwork))
            .findFirst()
            .orElseThrow(() -> UserError.badInput("The log has no run%s.", name));
    RunView view = RunView.of(open.log(), run).settled(open.log());
    boolean hasBest = view.finished().isPresent() && !view.isArchived();
    Optional<Integer> best =
        hasBest ? view.bestRound().map(RoundProgress::round) : Optional.empty();
    return ModelCard.of(find(open, run, round.or(() -> best)), open.log(), view);
  }

  /** Folds the model of a run. */
  public static TrainedModel find(OpenLog open, TrainingPlan run, Optional<Integer> round) {
    round.ifPresent(wanted -> checkRound(run, wanted));
    RunModel model =
        (round.isEmpty()
                ? RunModels.newest(open.log(), run)
                : RunModels.after(round.get(), open.log(), run))
            .orElseThrow(
                () ->
                    UserError.failed(
                        "Run " + run.id() + " has no model yet: the first checkpoint is missing."));
    if (round.isPresent() && model.round() != round.get()) {
      throw UserError.failed(
          "The log of run %s ends with round %d, before round %d.",
          run.id(), model.round(), round.get());
    }
    return TrainedModels.of(open.log(), run, model);
  }

  private static void checkRound(TrainingPlan run, int round) {
    int first = run.firstRound() - 1;
    if (round < first || round > run.lastRound()) {
      throw UserError.badInput(
          "--round is %d; run %s has models for %d (the initial model) to %d.",
          round, run.id(), first, run.lastRound());
    }
  }

  /** Prints the origin and the density of a model, and whether it computes anything. */
  public static void describe(TrainedModel model, PrintWriter out) {
    int broken = 0;
    for (float parameter : model.parameters()) {
      broken += Float.isFinite(parameter) ? 0 : 1;
    }
    out.printf(
        "Run %s, after round %d: %s, mask %d, density %s, %s of %s parameters active.%n",
        model.run(),
        model.round(),
        model.architecture().network(),
        model.maskVersion(),
        Figures.decimals(model.mask().density(), 4),
        Figures.count(model.mask().activeParameters()),
        Figures.count(model.parameters().length));
    if (broken > 0) {
      out.println(
          Diagnostic.warning(
              "non-finite-parameters",
              "%s of its parameters are not numbers, so it predicts nothing: its"
                  + " training diverged, or the file is broken.",
              Figures.count(broken)));
    }
  }
}
