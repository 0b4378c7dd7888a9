package io.coppice.data.table;

import java.util.Arrays;
import java.util.stream.IntStream;

/**
 * Measures the sampling interval where several rows share a time, as with times that are rounded to
 * seconds. It counts the rows between the nearby ticks of the clock.
 */
final class CoarseClock {

  /** How many ticks count on each side of a row. */
  private static final int REACH = 15;

  /** A count may be off by one, which is 5 % of this many rows. */
  private static final int MIN_ROWS = 20;

  private CoarseClock() {}

  /** The interval around each of these sorted times; NaN where too few ticks are known. */
  static double[] intervals(double[] times) {
    int[] ticks =
        IntStream.range(0, times.length)
            .filter(row -> row == 0 || times[row] != times[row - 1])
            .toArray();
    double[] steps = new double[ticks.length - 1];
    Arrays.setAll(steps, tick -> times[ticks[tick + 1]] - times[ticks[tick]]);
    double[] rising = Arrays.stream(steps).filter(step -> step > 0).sorted().toArray();
    double usual = rising.length == 0 ? Double.NaN : rising[rising.length / 2];
    double[] intervals = new double[times.length];
    int start = 0;
    for (int end = 0; end < ticks.length; end++) {
      if (end < steps.length && Math.abs(steps[end] / usual - 1) < 0.5) {
        continue;
      }
      // A recording or a pause ends here. The rows of its first and last tick may be incomplete.
      for (int tick = start; tick <= end; tick++) {
        int from = ticks[Math.min(end, Math.max(start + 1, tick - REACH))];
        int to = ticks[Math.min(end, tick + REACH)];
        Arrays.fill(
            intervals,
            ticks[tick],
            tick < steps.length ? ticks[tick + 1] : times.length,
            to - from < MIN_ROWS ? Double.NaN : (times[to] - times[from]) / (to - from));
      }
      start = end + 1;
    }
    return intervals;
  }
}
