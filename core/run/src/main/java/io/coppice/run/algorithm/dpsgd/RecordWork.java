package io.coppice.run.algorithm.dpsgd;

import io.coppice.data.Dataset;
import io.coppice.learning.training.ClippedGradientSum;
import io.coppice.learning.training.LocalTrainer;
import io.coppice.protocol.privacy.FixedPoint;
import io.coppice.protocol.privacy.GaussianAccountant;
import io.coppice.run.ClientUpdate;
import io.coppice.run.RunModel;
import io.coppice.run.TrainingPlan;
import io.coppice.run.Values;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Computes an agent's update for DP-SGD. The update holds only the sum of clipped gradients,
 * because the noise would not protect other figures, such as the loss.
 */
final class RecordWork {

  private static final Logger LOG = LoggerFactory.getLogger(RecordWork.class);

  private RecordWork() {}

  static ClientUpdate train(TrainingPlan run, RunModel model, Dataset data, LocalTrainer trainer) {
    long start = System.nanoTime();
    int round = model.nextRound();
    double sensitivity = GaussianAccountant.sensitivity(run, round);
    ClippedGradientSum sum =
        TableDpSgd.isOf(run.definition())
            ? ClippedGradientSum.byError(
                trainer, data, model.weights(), sensitivity, run.classWeights())
            : ClippedGradientSum.of(trainer, data, model.weights(), sensitivity);
    if (sum.leftOut() > 0) {
      LOG.warn("{} records had no finite gradient", sum.leftOut());
    }
    float[] delta =
        FixedPoint.withinRange(
            run, sum.numbers(), count -> LOG.warn("{} values were above privacy.range", count));
    return ClientUpdate.of(model, new Values.Mean(delta), ClientUpdate.secondsSince(start));
  }
}
