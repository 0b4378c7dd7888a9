package io.coppice.run.view;

import io.coppice.data.DataSpec;
import io.coppice.learning.export.TrainedModel;
import io.coppice.protocol.log.EventLog;
import io.coppice.run.RunModel;
import io.coppice.run.TrainingPlan;
import io.coppice.run.model.RunModels;
import io.coppice.run.settings.TrainingPlans;
import java.util.List;

/** Turns the models in a log into ones that predict. */
public final class TrainedModels {

  private TrainedModels() {}

  /**
   * A model with its run's network and data settings.
   *
   * @throws IllegalArgumentException if Coppice has no layers for the network
   */
  public static TrainedModel of(EventLog log, TrainingPlan run, RunModel model) {
    DataSpec data = run.dataSpec();
    DataSpec known = hasCountedShares(log, run) ? data : data.with(data.classes(), List.of());
    List<String> guarantee = PrivacyGuarantee.of(run, () -> TrainingPlans.all(log)).ofModel();
    return of(run, model, known, String.join(" ", guarantee));
  }

  /** Like the other method, for a run without a log. */
  public static TrainedModel of(TrainingPlan run, RunModel model, DataSpec data, String guarantee) {
    return new TrainedModel(
        run.id(),
        model.round(),
        model.maskVersion(),
        run.architecture(),
        run.loss(),
        data,
        model.mask(),
        model.parameters(),
        guarantee,
        run.logitOffsets());
  }

  /** Without statistics, the class shares are only those of the operator's own samples. */
  private static boolean hasCountedShares(EventLog log, TrainingPlan run) {
    if (run.dataSpec().columns().isEmpty() || run.dataSpec().shares().isEmpty()) {
      return false;
    }
    List<TrainingPlan> all = TrainingPlans.all(log);
    String first = run.lineage(all).getLast();
    return all.stream()
        .anyMatch(plan -> plan.precedes(first) && log.state(plan).closedRounds() > 0);
  }

  /** The model that {@code coppice result} takes, of a run with a closed round. */
  public static RunModel best(EventLog log, RunView view) {
    return RunModels.after(view.resultRound(), log, view.run()).orElseThrow();
  }
}
