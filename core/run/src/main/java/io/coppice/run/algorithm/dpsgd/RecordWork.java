package io.coppice.run.algorithm.dpsgd;

import io.coppice.learning.data.Dataset;
import io.coppice.learning.training.ClippedGradientSum;
import io.coppice.learning.training.LocalTrainer;
import io.coppice.run.ClientUpdate;
import io.coppice.run.RunDefinition;
import io.coppice.run.RunModel;
import io.coppice.run.Values;
import io.coppice.run.privacy.FixedPoint;
import io.coppice.run.privacy.GaussianAccountant;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * The update of a run with differential privacy. It has nothing but the sum that the noise
 * protects.
 */
final class RecordWork {

  private static final Logger LOG = LoggerFactory.getLogger(RecordWork.class);

  private RecordWork() {}

  static ClientUpdate train(RunDefinition run, RunModel model, Dataset data, LocalTrainer trainer) {
    long start = System.nanoTime();
    int round = model.nextRound();
    ClippedGradientSum sum =
        ClippedGradientSum.of(
            trainer,
            data,
            model.parameters(),
            model.mask(),
            GaussianAccountant.sensitivity(run, round));
    double unit = FixedPoint.deltaUnit(run);
    long most = (long) (run.definition().getPrivacy().getRange() / unit);
    float[] delta = new float[sum.numbers().length];
    int clipped = 0;
    for (int i = 0; i < delta.length; i++) {
      clipped += Math.abs(sum.numbers()[i]) > most ? 1 : 0;
      delta[i] = (float) (Math.clamp(sum.numbers()[i], -most, most) * unit); // exact
    }
    if (clipped + sum.leftOut() > 0) {
      LOG.warn(
          "{} records had no finite gradient, and {} values were above privacy.range",
          sum.leftOut(),
          clipped);
    }
    return ClientUpdate.of(model, new Values.Mean(delta), ClientUpdate.secondsSince(start));
  }
}
