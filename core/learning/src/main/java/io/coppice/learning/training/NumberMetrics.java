package io.coppice.learning.training;

import java.util.OptionalDouble;

/**
 * The errors of a regression, as means over the samples, in the unit of the target.
 *
 * @param error the mean absolute error
 * @param distance the mean absolute error of always predicting the run's mean
 * @param squaredError the mean squared error
 * @param offset the mean of the true value minus the run's mean
 * @param squaredOffset the mean square of that difference
 */
public record NumberMetrics(
    double error, double distance, double squaredError, double offset, double squaredOffset)
    implements Metrics {

  /**
   * R², the explained share of the variance; empty if all true values are the same. Below 0, always
   * predicting the test set's mean would be better.
   */
  public OptionalDouble r2() {
    double variance = squaredOffset - offset * offset;
    return variance > 1e-12 * squaredOffset // a smaller variance is only a rounding error
        ? OptionalDouble.of(1 - squaredError / variance)
        : OptionalDouble.empty();
  }

  /**
   * Merges the metrics of two test sets.
   *
   * @param share the other set's share of all samples, in [0, 1]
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
