package io.coppice.run.view;

import io.coppice.learning.export.TrainedModel;
import io.coppice.run.RunDefinition;
import io.coppice.run.RunModel;
import io.coppice.run.log.EventLog;
import io.coppice.run.model.RunModels;

/** Turns the models in a log into ones that predict. */
public final class TrainedModels {

  private TrainedModels() {}

  /**
   * A model with its run's network and data settings.
   *
   * @throws IllegalArgumentException if Coppice has no layers for the network
   */
  public static TrainedModel of(EventLog log, RunDefinition run, RunModel model) {
    return new TrainedModel(
        run.id(),
        model.round(),
        model.maskVersion(),
        run.architecture(),
        run.loss(),
        run.dataSpec(),
        model.mask(),
        model.parameters(),
        String.join(" ", PrivacyGuarantee.of(run, log::runs).ofModel()),
        run.logitOffsets());
  }

  /** The model that {@code coppice result} takes, of a run with a closed round. */
  public static RunModel best(EventLog log, RunView view) {
    return RunModels.after(view.resultRound(), log, view.run()).orElseThrow();
  }
}
