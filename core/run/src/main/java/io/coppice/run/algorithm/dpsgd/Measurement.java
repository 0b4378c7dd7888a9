package io.coppice.run.algorithm.dpsgd;

import java.util.EnumMap;
import java.util.Map;

/** The noisy sums of a round that validates or calibrates the model, instead of training it. */
/*
 * All records add to the same few sums, which would soon exceed privacy.range. So each sum is
 * spread over many equal copies. That changes neither a record's norm nor the effect of the noise,
 * and the scatter of the copies shows how large the noise is.
 *
 * All readers must get the same bits, so docs/log-format.md#measuring-rounds fixes the arithmetic.
 */
final class Measurement {

  /**
   * The sums, in the order of the aggregate. {@link MeasuringWork} says what a record adds to each.
   */
  enum Sum {
    ERROR,
    GUESSING_ERROR,
    RESIDUAL,
    OUTPUT,
    BELOW_ZERO,
    RECORDS
  }

  static final int SUMS = Sum.values().length;
  static final int COPIES = 256;
  static final int VALUES = SUMS * COPIES;

  private final Map<Sum, Double> means = new EnumMap<>(Sum.class);
  private final double variance;

  /**
   * @param aggregate the copies of all sums, with the shape {@code [SUMS, COPIES]}
   */
  Measurement(float[] aggregate) {
    double squares = 0;
    int from = 0;
    for (Sum sum : Sum.values()) {
      double total = 0;
      for (int i = from; i < from + COPIES; i++) {
        total += aggregate[i];
      }
      double mean = total / COPIES;
      for (int i = from; i < from + COPIES; i++) {
        squares += (aggregate[i] - mean) * (aggregate[i] - mean);
      }
      means.put(sum, mean);
      from += COPIES;
    }
    variance = squares / (VALUES * (COPIES - 1));
  }

  /** The mean of a sum's copies, in the unit of the aggregate. */
  double of(Sum sum) {
    return means.get(sum);
  }

  /**
   * The variance of the noise in each result of {@link #of}; 0 if the round's sum could not be
   * unblinded, and counts as zero.
   */
  double variance() {
    return variance;
  }
}
