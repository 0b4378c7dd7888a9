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
    return new TrainedModel(
        run.id(),
        model.round(),
        model.maskVersion(),
        run.architecture(),
        run.loss(),
        hasCountedShares(log, run) ? data : data.with(data.classes(), List.of()),
        model.mask(),
        model.parameters(),
        String.join(" ", PrivacyGuarantee.of(run, () -> TrainingPlans.all(log)).ofModel()),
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
