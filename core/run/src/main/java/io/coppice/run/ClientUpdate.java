package io.coppice.run;

import io.coppice.common.model.Mask;
import io.coppice.protocol.DeltaOrder;
import java.util.Optional;

/**
 * What an agent has computed for a round.
 *
 * @param maskVersion the version of the pruning mask that the round trained with
 * @param weight how much the update counts in the mean
 * @param trainLoss mean loss over the local steps
 * @param trainSeconds seconds of local training
 * @param values the vector that the aggregator combines, such as the changes of the active
 *     parameters, in layout order
 * @param upload the importance that the mask decision needs, one value per parameter in layout
 *     order; empty if the round does not ask for it
 */
public record ClientUpdate(
    int round,
    int maskVersion,
    long weight,
    double trainLoss,
    double trainSeconds,
    Values values,
    Optional<float[]> upload) {

  /**
   * An update of weight 1 for the round that starts from {@code model}. It has no loss or upload.
   */
  public static ClientUpdate of(RunModel model, Values values, double seconds) {
    return new ClientUpdate(
        model.nextRound(), model.maskVersion(), 1, 0, seconds, values, Optional.empty());
  }

  /** Seconds since a value of {@link System#nanoTime}. */
  public static double secondsSince(long nanos) {
    return (System.nanoTime() - nanos) / 1e9;
  }

  /** This update with its values in {@link DeltaOrder}, ready to be cut into shards. */
  public ClientUpdate inLogOrder(TrainingPlan run, Mask mask) {
    Values sorted =
        values instanceof Values.Mean mean
            ? new Values.Mean(DeltaOrder.toLog(run, mask, mean.floats()))
            : values;
    return new ClientUpdate(round, maskVersion, weight, trainLoss, trainSeconds, sorted, upload);
  }
}
