package io.coppice.data.statistics;

import io.coppice.common.Numbers;
import java.util.Arrays;
import java.util.BitSet;
import java.util.List;
import java.util.Map;
import java.util.SortedMap;
import java.util.TreeMap;
import java.util.function.DoubleUnaryOperator;
import java.util.stream.DoubleStream;
import java.util.stream.IntStream;

/**
 * The bins ("cells") of a differentially private histogram, for a column of which only a range is
 * known. It also estimates the distribution from the noisy counts.
 */
/*
 *  The declared range may be far too wide, and the values may have a long tail. So the otherwise
 *  equal cells shrink geometrically near 0. Most cells then hold only noise. A scan statistic finds
 *  the occupied intervals, and a monotone fit of the cumulative counts smooths them. A range taken
 *  from one site may also be too narrow, so ever wider cells may follow on both sides.
 *
 *  Do not change the constants: each site repeats this computation to verify a run's preprocessing,
 *  and must get the same result.
 */
final class RangeGrid {

  private static final int MAX_STEPS = 64;

  /** The edges outside the range, as their distance from it in widths of the range. */
  private static final List<Double> OUTER = List.of(0.1, 0.25, 0.5, 1.0, 2.0, 4.0, 8.0, 16.0, 64.0);

  /** Further edges near 0, as multiples of the regular cell width. */
  private static final List<Double> NEAR_ZERO =
      List.of(0.002, 0.005, 0.01, 0.02, 0.05, 0.1, 0.15, 0.2, 0.3, 0.5, 0.7, 1.5, 2.5);

  /**
   * Thresholds for an interval to count as occupied, in standard deviations of the noise: for the
   * first interval, for a short one beside an occupied one, and for any other.
   */
  private static final double FIRST = 3;

  private static final double BESIDE = 2;
  private static final double APART = 4.5;
  private static final int SHORT = 3;

  /** A cell's count is spread over this many evenly spaced values. */
  private static final int PLACES = 8;

  /**
   * A pseudo-count that is added at each end of the distribution, because noise hides the tails.
   */
  private static final long IN_TAIL = 5;

  /**
   * Cell {@code c} begins at {@code starts[c]}, and its values lie between {@code edges[c]} and the
   * next edge.
   */
  private final float[] starts;

  private final double[] edges;

  /** The first and the last cell inside the range. */
  private final int first;

  private final int last;

  /**
   * Creates the cells for the range from {@code low} to {@code high}.
   *
   * @param scale an increasing function from the range's unit to that of the counted values
   * @param clips whether values outside the range count as its ends
   */
  RangeGrid(double low, double high, DoubleUnaryOperator scale, boolean clips) {
    double least = (high - low) / MAX_STEPS;
    double power = StrictMath.pow(10, Math.floor(StrictMath.log10(least)));
    double step =
        DoubleStream.of(1, 2, 2.5, 5)
            .map(digit -> digit * power)
            .filter(width -> width >= least)
            .findFirst()
            .orElse(10 * power);
    DoubleStream even =
        IntStream.rangeClosed(0, MAX_STEPS + 1)
            .mapToDouble(k -> (Math.floor(low / step) + k) * step);
    DoubleStream fine =
        NEAR_ZERO.stream().flatMapToDouble(part -> DoubleStream.of(-part * step, part * step));

    double width = clips ? 0 : high - low;
    DoubleStream inside = DoubleStream.concat(even, fine).filter(edge -> edge > low && edge < high);
    DoubleStream outside =
        OUTER.stream()
            .flatMapToDouble(part -> DoubleStream.of(low - part * width, high + part * width));
    TreeMap<Float, Double> cells =
        new TreeMap<>(
            Map.of(Float.NEGATIVE_INFINITY, scale.applyAsDouble(low - OUTER.getLast() * width)));
    DoubleStream.concat(inside, outside)
        .map(scale)
        .forEach(edge -> cells.put((float) edge + 0f, edge));
    // The values 0 and 1 and the range's ends are often frequent, so each gets its own cell.
    DoubleStream.of(low, high, 0, 1)
        .filter(edge -> edge >= low && edge <= high)
        .map(scale)
        .forEach(
            edge -> {
              cells.put((float) edge + 0f, edge);
              cells.put(Math.nextUp((float) edge), edge);
            });
    List<Float> keys = List.copyOf(cells.keySet());
    starts = Numbers.floats(keys.size(), keys::get);
    edges =
        DoubleStream.concat(
                cells.values().stream().mapToDouble(edge -> edge),
                DoubleStream.of(cells.lastEntry().getValue()))
            .toArray();
    first = cell((float) scale.applyAsDouble(low));
    last = cell((float) scale.applyAsDouble(high));
  }

  int length() {
    return starts.length;
  }

  int cell(float value) {
    int found = Arrays.binarySearch(starts, value + 0f); // turns -0 into 0
    return found >= 0 ? found : -found - 2;
  }

  /**
   * Estimates how many people lie outside the range, from the cells that stand out from the noise.
   */
  double outside(double[] counts, double spread) {
    return IntStream.range(0, length())
        .filter(cell -> isOutside(cell) && counts[cell] > FIRST * spread)
        .mapToDouble(cell -> counts[cell])
        .sum();
  }

  private boolean isOutside(int cell) {
    return cell < first || cell > last;
  }

  /**
   * Estimates how many people have each value, from the noisy counts and the noise's standard
   * deviation.
   *
   * @param atLeast the number of people to account for, even if that takes cells that hardly stand
   *     out from the noise
   */
  SortedMap<Double, Long> values(double[] counts, double spread, double atLeast) {
    SortedMap<Double, Long> values = new TreeMap<>();
    double[] below = cumulative(counts, occupied(counts, spread, atLeast));
    long given = 0;
    for (int cell = 0; cell < length(); cell++) {
      double width = holdsOneNumber(cell, counts, spread) ? 0 : edges[cell + 1] - edges[cell];
      for (int place = 0; place < PLACES; place++) {
        long due = Math.round(below[cell] + (below[cell + 1] - below[cell]) * (place + 1) / PLACES);
        if (due > given) {
          values.merge(edges[cell] + width * (place + 0.5) / PLACES, due - given, Long::sum);
          given = due;
        }
      }
    }
    double low = edges[first];
    double high = edges[last];
    if (values.size() > 1) {
      double tail = (values.lastKey() - values.firstKey()) / 2;
      low = Math.clamp(low, values.firstKey() - tail, values.firstKey());
      high = Math.clamp(high, values.lastKey(), values.lastKey() + tail);
    }
    values.merge(low, IN_TAIL, Long::sum);
    values.merge(high, IN_TAIL, Long::sum);
    return values;
  }

  /**
   * Whether all values in a cell seem to be the integer at its start. Spreading them over the cell
   * would create redundant network inputs.
   */
  private boolean holdsOneNumber(int cell, double[] counts, double spread) {
    return !isOutside(cell)
        && edges[cell] == Math.rint(edges[cell])
        && edges[cell + 1] < edges[cell] + 1
        && counts[cell] > APART * Math.max(spread, counts[cell + 1]);
  }

  /**
   * Finds the cells that hold more than noise, by repeatedly taking the most significant interval.
   */
  private BitSet occupied(double[] counts, double spread, double atLeast) {
    BitSet found = new BitSet();
    while (true) {
      boolean lacksPeople = found.stream().mapToDouble(cell -> counts[cell]).sum() < atLeast;
      double best = 0;
      int bestFrom = 0;
      int bestTo = 0;
      for (int from = 0; from < length(); from++) {
        double sum = 0;
        for (int to = from + 1;
            to <= length() && !found.get(to - 1) && isOutside(to - 1) == isOutside(from);
            to++) {
          sum += counts[to - 1];
          double score = sum / Math.sqrt(to - from);
          // No lower threshold outside the range, where a false count would inflate the variance.
          boolean isBeside =
              !isOutside(from)
                  && to - from <= SHORT
                  && (found.get(to) || (from > 0 && found.get(from - 1)));
          double needed = spread * (found.isEmpty() ? FIRST : isBeside ? BESIDE : APART);
          if (score > best && (score > needed || (lacksPeople && !isOutside(from)))) {
            best = score;
            bestFrom = from;
            bestTo = to;
          }
        }
      }
      if (best == 0) {

        return found;
      }
      found.set(bestFrom, bestTo);
    }
  }

  /**
   * Estimates the cumulative count at each edge. Noisy sums can decrease, so it averages their
   * running maximum from the left and their running minimum from the right.
   */
  private double[] cumulative(double[] counts, BitSet occupied) {
    double[] upper = new double[length() + 1];
    double[] lower = new double[length() + 1];
    for (int cell = 0; cell < length(); cell++) {
      lower[cell + 1] = lower[cell] + (occupied.get(cell) ? counts[cell] : 0);
      upper[cell + 1] = Math.max(upper[cell], lower[cell + 1]);
    }
    for (int cell = length() - 1; cell >= 0; cell--) {
      lower[cell] = Math.min(lower[cell], lower[cell + 1]);
    }
    return IntStream.rangeClosed(0, length())
        .mapToDouble(edge -> (upper[edge] + lower[edge]) / 2)
        .toArray();
  }
}
