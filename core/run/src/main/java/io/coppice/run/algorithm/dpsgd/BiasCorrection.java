package io.coppice.run.algorithm.dpsgd;

import io.coppice.learning.data.Target;
import io.coppice.learning.model.ParameterTensor;
import io.coppice.run.RunDefinition;
import io.coppice.run.algorithm.dpsgd.Measurement.Sum;
import java.util.Map;

/**
 * Makes predicted numbers right on average. Clipped gradients lead to nearly the median, which is
 * far below the mean of costs or claims. All numbers here are in deviations of the target.
 */
/*
 * Each calibration round measures the mean residual that is left, and moves the last layer by the gain of a Kalman filter. So the rounds
 * average their noise, and a coalition whose sums are mostly noise changes little. The correction is part of the weights, so the audit
 * and each partner's own check cover it.
 */
final class BiasCorrection {

  /** A lower limit would miss the largest amounts, and a higher one needs more noise. */
  private static final double MAX_RESIDUAL = 10;

  private static final double MAX_OUTPUT = 3;

  /** How a record's length is shared. The squares add up to less than 1. */
  private static final double OF_OUTPUT = 0.7;

  private static final double OF_OTHERS = 0.5;

  /** The expected square of the bias before the first measurement. */
  private static final double PRIOR_VARIANCE = 0.04;

  /** With the limits of the stretch, this bounds what a lying partner can do. */
  private static final double MAX_BIAS = 0.5;

  private static final double MIN_STRETCH = -0.5;
  private static final double MAX_STRETCH = 2;

  /** The output that means the number 0. */
  private final double zero;

  private final ParameterTensor weights;
  private final int bias;

  /**
   * @param run has a built-in network that predicts a number
   */
  BiasCorrection(RunDefinition run) {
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
   * @param step which calibration round this is, from 1
   */
  void apply(int step, Measurement sums, float[] model) {
    double records = sums.of(Sum.RECORDS) / OF_OTHERS;
    if (records <= 0) {
      return;
    }
    double noise = MAX_RESIDUAL * MAX_RESIDUAL * sums.variance() / (records * records);
    double gain = 1 / (step + noise / PRIOR_VARIANCE);
    double residual =
        Math.clamp(MAX_RESIDUAL * sums.of(Sum.RESIDUAL) / records, -MAX_BIAS, MAX_BIAS);
    double output =
        Math.clamp(MAX_OUTPUT * sums.of(Sum.OUTPUT) / OF_OUTPUT / records, -MAX_BIAS, MAX_BIAS);
    double mean = output - zero;
    double size = mean + 2 * Math.max(0, sums.of(Sum.BELOW_ZERO) / OF_OTHERS / records);
    double stretch =
        mean > 0 ? gain * Math.clamp(residual * mean / (size * size), MIN_STRETCH, MAX_STRETCH) : 0;
    for (int i = weights.offset(); i < weights.end(); i++) {
      model[i] = (float) (model[i] + stretch * model[i]);
    }
    model[bias] = (float) (model[bias] + stretch * (model[bias] - output) + gain * residual);
  }
}
