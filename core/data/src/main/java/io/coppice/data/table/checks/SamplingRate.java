package io.coppice.data.table.checks;

import io.coppice.data.Moments;
import io.coppice.data.Notation;
import io.coppice.data.Notes;
import io.coppice.data.table.TableSamples;
import java.util.Arrays;
import java.util.Optional;
import java.util.stream.IntStream;

/**
 * Measures the sampling interval of time-series windows. Sites must agree on it, because a model
 * sees no timestamps: at half the sampling rate, every frequency seems twice as high.
 */
public final class SamplingRate {

  public static final String CODE = "other-sampling-rate";

  /** The relative tolerance between intervals, which allows for jitter and for unequal months. */
  private static final double TOLERANCE = 0.1;

  /** This share of the windows may span a pause. */
  private static final double PAUSED = 0.2;

  private SamplingRate() {}

  /** The interval that most windows have; empty for single rows, or for irregular events. */
  public static Optional<Double> usual(TableSamples samples) {
    double[] all = intervals(samples);
    return Optional.of(all)
        .filter(known -> known.length > 0)
        .map(known -> Moments.rounded(known[known.length / 2], 3))
        .filter(median -> 2 * others(all, median).length < all.length);
  }

  /** Whether the windows' intervals are known, but most of them differ. */
  public static boolean isIrregular(TableSamples samples) {
    return intervals(samples).length > 0 && usual(samples).isEmpty();
  }

  public static boolean differs(TableSamples samples, int sample, double expected) {
    return differs(interval(samples, sample), expected);
  }

  public static void compare(TableSamples samples, double expected, Notes notes) {
    double[] all = intervals(samples);
    double[] others = others(all, expected);
    if (others.length > PAUSED * all.length) {
      notes.warn(
          CODE,
          "In %,d of %,d windows, the rows are about %s apart, but the model expects %s (in seconds, or the unit of your time column). Resample them, or its answers are wrong.",
          others.length,
          all.length,
          Notation.plain(others[others.length / 2], 3),
          Notation.plain(expected, 3));
    }
  }

  private static boolean differs(double interval, double expected) {
    return Math.abs(interval / expected - 1) > TOLERANCE;
  }

  private static double[] others(double[] intervals, double expected) {
    return Arrays.stream(intervals).filter(interval -> differs(interval, expected)).toArray();
  }

  /** The sampling interval of each window that has one, in ascending order. */
  private static double[] intervals(TableSamples samples) {
    return IntStream.range(0, samples.starts().length)
        .mapToDouble(sample -> interval(samples, sample))
        .filter(Double::isFinite)
        .sorted()
        .toArray();
  }

  /** A window's sampling interval; NaN if it is unknown. */
  private static double interval(TableSamples samples, int sample) {
    if (samples.length() == 1) {
      return Double.NaN;
    }
    if (samples.table().time().isEmpty()) {
      return samples.table().options().schema().interval().orElse(Double.NaN);
    }
    double[] times = samples.table().time().get().times();
    int first = samples.starts()[sample];
    int last = samples.lastRow(sample);
    return IntStream.range(first, last).allMatch(row -> times[row] < times[row + 1])
        ? (times[last] - times[first]) / (last - first)
        : samples.table().coarseInterval(last);
  }
}
