package io.coppice.run.algorithm.dpsgd;

import io.coppice.common.model.ParameterTensor;
import io.coppice.data.Target;
import io.coppice.run.TrainingPlan;
import io.coppice.run.algorithm.dpsgd.Measurement.Sum;
import java.util.Map;

/**
 * Makes predicted numbers right on average. Clipped gradients lead to nearly the median, which is
 * far below the mean of costs or claims. All numbers here are in deviations of the target.
 */
/*
 * Each calibration round measures the mean residual that is left, and moves the last layer by the
 * gain of a Kalman filter. So the rounds average their noise, and a coalition whose sums are mostly
 * noise changes little. The correction is part of the weights, so the audit and each partner's own
 * check cover it.
 */
final class BiasCorrection {

  /** A lower limit would miss the largest amounts, and a higher one needs more noise. */
  private static final double MAX_RESIDUAL = 20;

  private static final double MAX_OUTPUT = 3;

  /** How a record's length is shared. The squares add up to less than 1. */
  private static final double OF_OUTPUT = 0.7;

  private static final double OF_OTHERS = 0.5;

  /** The expected square of the bias before the first measurement. */
  private static final double PRIOR_VARIANCE = 0.25;

  /** All rounds together stay within these limits, whatever a partner sends. */
  private static final double MIN_FACTOR = 0.5;

  private static final double MAX_FACTOR = 3;
  private static final double MAX_OFFSET = 1.5;

  /**
   * The values that a checkpoint holds: the rounds so far, their factor minus 1, and their offset.
   */
  static final int STATE = 3;

  /** The output that means the number 0. */
  private final double zero;

  private final ParameterTensor weights;
  private final int bias;

  /**
   * @param run has a built-in network that predicts a number
   */
  BiasCorrection(TrainingPlan run) {
    Target target = run.dataSpec().target().orElseThrow();
    String head = run.layout().tensors().getLast().layer();
    zero = -target.mean() / target.deviation();
    weights = run.layout().find(head, ParameterTensor.Role.WEIGHT).orElseThrow();
    bias = run.layout().find(head, ParameterTensor.Role.BIAS).orElseThrow().offset();
  }

  /**
   * What a record adds. Most residuals are small, and leave nearly all of length 1 to the other
   * sums.
   */
  Map<Sum, Double> ofRecord(double output, double target) {
    double residual = Math.clamp((target - output) / MAX_RESIDUAL, -1, 1);
    double rest = Math.sqrt(1 - residual * residual);
    return Map.of(
        Sum.RESIDUAL,
        residual,
        Sum.OUTPUT,
        rest * OF_OUTPUT * Math.clamp(output / MAX_OUTPUT, -1, 1),
        Sum.BELOW_ZERO,
        rest * OF_OTHERS * Math.clamp(zero - output, 0, 1),
        Sum.RECORDS,
        rest * OF_OTHERS);
  }

  /**
   * Corrects a model in place. Amounts are multiplied, so that small ones stay small. The more
   * predictions are negative, the more of the correction is added instead.
   *
   * @param state {@link #STATE} values, zeros at first; they are updated
   */
  void apply(Measurement sums, float[] state, float[] model) {
    double records = sums.of(Sum.RECORDS) / OF_OTHERS;
    if (records <= 0) {
      return;
    }
    double noise = MAX_RESIDUAL * MAX_RESIDUAL * sums.variance() / (records * records);
    state[0]++;
    double gain = 1 / (state[0] + noise / PRIOR_VARIANCE);
    double residual = MAX_RESIDUAL * sums.of(Sum.RESIDUAL) / records;
    double output = MAX_OUTPUT * sums.of(Sum.OUTPUT) / OF_OUTPUT / records;
    double mean = output - zero;
    double size = mean + 2 * Math.max(0, sums.of(Sum.BELOW_ZERO) / OF_OTHERS / records);
    double wanted = mean > 0 ? 1 + gain * residual * mean / (size * size) : 1;
    double before = 1.0 + state[1];
    double factor = Math.clamp(wanted, MIN_FACTOR / before, MAX_FACTOR / before);
    double offset =
        Math.clamp(
            factor * state[2] + (1 - factor) * output + gain * residual, -MAX_OFFSET, MAX_OFFSET);
    for (int i = weights.offset(); i < weights.end(); i++) {
      model[i] = (float) (factor * model[i]);
    }
    model[bias] = (float) (factor * ((double) model[bias] - state[2]) + offset);
    state[1] = (float) (factor * before - 1);
    state[2] = (float) offset;
  }
}
