package io.coppice.run.algorithm.dpsgd;

import io.coppice.common.model.Mask;
import io.coppice.common.model.ParameterTensor;
import io.coppice.common.model.Weights;
import io.coppice.data.Target;
import io.coppice.run.TrainingPlan;
import io.coppice.run.algorithm.dpsgd.Measurement.Sum;
import java.util.Map;

/**
 * Removes the bias of a regression model that was trained with DP-SGD. Clipped gradients make it
 * predict nearly the median, which for costs or claims is far below the mean. All numbers here are
 * in standard deviations of the target.
 */
/*
 * Each calibration round measures the remaining mean residual, and corrects the last layer by that
 * residual times the gain of a Kalman filter. So the noise averages out over the rounds, and the
 * model changes little if the sums are mostly noise. The correction is part of the weights, so the
 * audit and each partner's own check cover it.
 */
final class BiasCorrection {

  /**
   * Residuals are clipped to this. A lower limit would miss the largest targets, and a higher one
   * would amplify the noise.
   */
  private static final double MAX_RESIDUAL = 20;

  private static final double MAX_OUTPUT = 3;

  /**
   * Weights of the sums other than the residual. The squares of all three add up to less than 1, so
   * that a record's vector has a norm of at most 1.
   */
  private static final double OF_OUTPUT = 0.7;

  private static final double OF_OTHERS = 0.5;

  /** The Kalman filter's prior: the expected squared bias before the first measurement. */
  private static final double PRIOR_VARIANCE = 0.25;

  /**
   * Limits on the accumulated factor and offset of all rounds, so that a hostile partner cannot
   * distort the model without bound.
   */
  private static final double MIN_FACTOR = 0.5;

  private static final double MAX_FACTOR = 3;
  private static final double MAX_OFFSET = 1.5;

  /**
   * The length of the state in a checkpoint: the number of calibration rounds so far, the
   * accumulated factor minus 1, and the accumulated offset.
   */
  static final int STATE = 3;

  /** The standardised output that stands for a prediction of 0 in the target's own unit. */
  private final double zero;

  private final ParameterTensor weights;
  private final ParameterTensor biases;

  /**
   * @param run has a built-in network that predicts a number
   */
  BiasCorrection(TrainingPlan run) {
    Target target = run.dataSpec().target().orElseThrow();
    String head = run.layout().tensors().getLast().layer();
    zero = -target.mean() / target.deviation();
    weights = run.layout().find(head, ParameterTensor.Role.WEIGHT).orElseThrow();
    biases = run.layout().find(head, ParameterTensor.Role.BIAS).orElseThrow();
  }

  /**
   * What one record adds to each sum, as a vector with a norm of at most 1. Most residuals are
   * small, and leave nearly all of that norm to the other sums.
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
   * Corrects a model's last layer in place. Positive predictions are scaled by a factor, so that
   * small ones stay small. The more predictions are negative, the more the correction becomes an
   * offset instead.
   *
   * @param state {@link #STATE} values, zeros at first; they are updated
   */
  void apply(Measurement sums, float[] state, Weights model) {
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
    float[] values = model.values();
    Mask.Span span = model.mask().span(weights);
    for (int i = span.from(); i < span.to(); i++) {
      values[i] = (float) (factor * values[i]);
    }
    int bias = model.mask().span(biases).from();
    values[bias] = (float) (factor * ((double) values[bias] - state[2]) + offset);
    state[1] = (float) (factor * before - 1);
    state[2] = (float) offset;
  }
}
