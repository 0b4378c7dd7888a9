package io.coppice.learning.training;

import java.util.OptionalDouble;

/**
 * Errors of predicted numbers, as means over the samples, in the unit of the target.
 *
 * @param error distance of the answer from the right number
 * @param distance of the run's mean from the right number: the error of always saying the mean
 * @param squaredError square of the error
 * @param offset the right number minus the run's mean
 * @param squaredOffset square of the offset
 */
public record NumberMetrics(
    double error, double distance, double squaredError, double offset, double squaredOffset)
    implements Metrics {

  /**
   * The explained share of the variance; empty if all right numbers are the same. Below 0, always
   * saying the test set's mean would be better.
   */
  public OptionalDouble r2() {
    double variance = squaredOffset - offset * offset;
    return variance > 1e-12 * squaredOffset // less is only rounding
        ? OptionalDouble.of(1 - squaredError / variance)
        : OptionalDouble.empty();
  }

  /**
   * The answers on both test sets.
   *
   * @param share of the other one in all samples, in [0, 1]
   */
  public NumberMetrics plus(NumberMetrics other, double share) {
    return new NumberMetrics(
        mean(error, other.error, share),
        mean(distance, other.distance, share),
        mean(squaredError, other.squaredError, share),
        mean(offset, other.offset, share),
        mean(squaredOffset, other.squaredOffset, share));
  }

  private static double mean(double one, double other, double share) {
    return one + share * (other - one);
  }
}
