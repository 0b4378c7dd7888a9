package io.coppice.run.view;

import io.coppice.data.DataSpec;
import io.coppice.learning.export.FoldedModel;
import io.coppice.learning.export.TrainedModel;
import io.coppice.protocol.log.EventLog;
import io.coppice.run.RunModel;
import io.coppice.run.TrainingPlan;
import io.coppice.run.model.RunModels;
import io.coppice.run.plans.TrainingPlans;
import java.util.List;

/**
 * Combines the parameters from a log with their run's network and preprocessing, so that they can
 * predict.
 */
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

  /** A model with explicit data settings and privacy guarantee, for a run that has no log. */
  public static TrainedModel of(TrainingPlan run, RunModel model, DataSpec data, String guarantee) {
    return new TrainedModel(
        run.id(),
        model.round(),
        model.maskVersion(),
        FoldedModel.network(run.architecture()),
        run.loss(),
        data,
        FoldedModel.weights(run.architecture().stack(), model.weights()),
        guarantee,
        run.logitOffsets());
  }

  /**
   * Whether the class shares were counted over all partners by a statistics run. Otherwise they
   * describe only the operator's own samples.
   */
  private static boolean hasCountedShares(EventLog log, TrainingPlan run) {
    if (run.dataSpec().columns().isEmpty() || run.dataSpec().shares().isEmpty()) {
      return false;
    }
    List<TrainingPlan> all = TrainingPlans.all(log);
    String first = run.lineage(all).getLast();
    return all.stream()
        .anyMatch(plan -> plan.precedes(first) && log.state(plan).closedRounds() > 0);
  }

  /** The model that {@code coppice result} uses. The run must have a closed round. */
  public static RunModel best(EventLog log, RunView view) {
    return RunModels.after(ResultChoice.of(view).round(), log, view.run()).orElseThrow();
  }
}
