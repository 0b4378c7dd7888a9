package io.coppice.data;

import static io.coppice.common.Preconditions.checkArgument;

import com.fasterxml.jackson.annotation.JsonInclude;
import com.fasterxml.jackson.annotation.JsonProperty;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.List;
import java.util.Optional;
import java.util.SortedMap;
import java.util.stream.IntStream;

/**
 * The piecewise-linear encoding of a column of numbers (Gorishniy et al., "On Embeddings for
 * Numerical Features in Tabular Deep Learning", 2022). The bin edges are called knots. Each bin has
 * a "ramp", which rises from 0 to 1 across the bin, and becomes the network input {@code (ramp -
 * mean) / deviation}. A missing value gives zeros.
 *
 * @param knots the bin edges in ascending order, in the column's unit
 * @param means the mean of each ramp, in [0, 1]
 * @param deviation the root of the ramps' summed variances, so that each column has variance 1
 * @param marksMissing whether one more input is 1 for a missing value, and otherwise 0
 * @param linear whether the standardised value is an input, too. It helps with a long tail, whose
 *     single ramp is learned slowly under differential privacy
 */
public record PiecewiseLinearEncoding(
    List<Double> knots,
    List<Double> means,
    double deviation,
    @JsonProperty("marks-missing") boolean marksMissing,
    @JsonInclude(JsonInclude.Include.NON_DEFAULT) boolean linear) {

  private static final int MAX_RAMPS = 32;
  private static final int MAX_OF_A_TABLE = 1024;
  private static final int MIN_ROWS = 20;

  /** Limits a table to about one ramp per this many rows, because networks overfit with more. */
  private static final int ROWS_PER_INPUT = 16;

  /** The largest Euclidean norm of a column's inputs, so that no row dominates a gradient step. */
  private static final double MAX_NORM = 5;

  /**
   * Validates the components.
   *
   * @throws IllegalArgumentException if the lists do not match, or inputs could be large
   */
  public PiecewiseLinearEncoding {
    knots = knots == null ? List.of() : List.copyOf(knots);
    means = means == null ? List.of() : List.copyOf(means);
    checkArgument(
        !means.isEmpty() && knots.size() == means.size() + 1,
        "Ramps have %d knots and %d means; they need a mean between each two knots.",
        knots.size(),
        means.size());
    checkArgument(
        means.stream().allMatch(mean -> mean >= 0 && mean <= 1),
        "The means of ramps are %s; each must be from 0 to 1.",
        means);
    checkArgument(
        deviation >= leastDeviation(means) && deviation <= means.size(),
        "The deviation of ramps is %s; it must be from %.3g to %d.",
        deviation,
        leastDeviation(means),
        means.size());
    for (int i = 0; i < means.size(); i++) {
      checkArgument(
          areApart(knots.get(i), knots.get(i + 1)),
          "Knot %s follows %s; knots must ascend, also as float32.",
          knots.get(i + 1),
          knots.get(i));
    }
  }

  /** Ramps without a linear input. */
  public PiecewiseLinearEncoding(
      List<Double> knots, List<Double> means, double deviation, boolean marksMissing) {
    this(knots, means, deviation, marksMissing, false);
  }

  /** Returns a copy with or without a linear input. */
  public PiecewiseLinearEncoding withLinear(boolean wanted) {
    return new PiecewiseLinearEncoding(knots, means, deviation, marksMissing, wanted);
  }

  /**
   * Whether two knots have a distance that keeps the ramp's divisor finite and above 0 in float32.
   */
  private static boolean areApart(double low, double high) {
    float width = (float) high - (float) low;
    return width > 1e-30 && width < 1e30;
  }

  /**
   * The smallest deviation that keeps the inputs' norm within {@link #MAX_NORM}. The norm peaks at
   * a knot, where the earlier ramps are 1 and the others 0.
   */
  private static double leastDeviation(List<Double> means) {
    double squares = means.stream().mapToDouble(mean -> mean * mean).sum();
    double most = squares;
    for (double mean : means) {
      squares += 1 - 2 * mean;
      most = Math.max(most, squares);
    }
    return Math.sqrt(most) / MAX_NORM;
  }

  /**
   * Derives the encoding from a histogram, deterministically. Knots are quantiles, and at least
   * five rows lie at or beyond each outer knot.
   *
   * @param histogram the number of rows with each value. Some values are published as knots, so at
   *     least five people must share each
   * @param missing the number of rows without a value
   * @param ramps the most ramps, as {@link #mostRamps} gives them
   * @return empty if fewer than five rows differ from the others
   */
  public static Optional<PiecewiseLinearEncoding> withAtMost(
      int ramps, SortedMap<Double, Long> histogram, long missing) {
    double[] values = histogram.keySet().stream().mapToDouble(value -> value).toArray();
    long[] counts = histogram.values().stream().mapToLong(count -> count).toArray();
    return withAtMost(ramps, values, counts, missing >= RareValueSuppression.MIN_PEOPLE);
  }

  /** How many ramps each column of a table may have. Wide tables get fewer. */
  public static int mostRamps(long rows, int columns) {
    long share = Math.ceilDiv(Math.min(rows / ROWS_PER_INPUT, MAX_OF_A_TABLE), columns);
    return Math.clamp(share, 2, MAX_RAMPS);
  }

  static Optional<PiecewiseLinearEncoding> withAtMost(
      int ramps, double[] values, long[] counts, boolean marksMissing) {
    long rows = Arrays.stream(counts).sum();
    if (rows < 2 * RareValueSuppression.MIN_PEOPLE) {
      return Optional.empty();
    }
    List<Double> knots = knots(values, counts, ramps);
    if (knots.size() < 2) {
      return Optional.empty();
    }
    List<Double> means = new ArrayList<>();
    double variance = 0;
    for (int k = 1; k < knots.size(); k++) {
      double low = knots.get(k - 1);
      double sum = 0;
      double squares = 0;
      for (int i = 0; i < values.length; i++) {
        double ramp = Math.clamp((values[i] - low) / (knots.get(k) - low), 0, 1);
        sum += counts[i] * ramp;
        squares += counts[i] * ramp * ramp;
      }
      means.add(Math.round(100 * sum / rows) / 100.0);
      variance += (squares - sum * sum / rows) / rows;
    }
    // The 10 % margin keeps the deviation above its minimum after rounding.
    double deviation = Math.max(Math.sqrt(variance), 1.1 * leastDeviation(means));
    return Optional.of(
        new PiecewiseLinearEncoding(knots, means, Moments.rounded(deviation, 2), marksMissing));
  }

  /** Eight equal ramps, for values that are spread evenly over a range. */
  static PiecewiseLinearEncoding even(double low, double high) {
    return new PiecewiseLinearEncoding(
        IntStream.rangeClosed(0, 8).mapToObj(k -> (low * (8 - k) + high * k) / 8).toList(),
        IntStream.range(0, 8).mapToObj(k -> (7.5 - k) / 8).toList(),
        1.1,
        false);
  }

  /** One ramp with the input {@code (value - mean) / deviation}, from about -3 to 3. */
  static Optional<PiecewiseLinearEncoding> around(double mean, double deviation) {
    double[] ends = {mean - 3 * deviation, mean + 3 * deviation};
    return Optional.of(areApart(ends[0], ends[1]) ? rounded(ends) : List.<Double>of())
        .filter(knots -> knots.size() == 2)
        .map(knots -> new PiecewiseLinearEncoding(knots, List.of(0.5), 0.167, false));
  }

  private static List<Double> knots(double[] values, long[] counts, int most) {
    long rows = Arrays.stream(counts).sum();
    int first = indexOf(RareValueSuppression.MIN_PEOPLE, counts);
    int last = indexOf(rows + 1 - RareValueSuppression.MIN_PEOPLE, counts);
    // Cap the count of a frequent value, such as 0, so that it does not take up several quantiles.
    long[] capped = counts;
    long total = rows;
    for (long before = 0; total != before; total = Arrays.stream(capped).sum()) {
      before = total;
      long step = Math.max(MIN_ROWS, Math.ceilDiv(total, most));
      capped = Arrays.stream(counts).map(count -> Math.min(count, step)).toArray();
    }
    int ramps = Math.clamp(total / MIN_ROWS, 1, most);
    int[] chosen = new int[ramps + 1];
    for (int k = 0; k <= ramps; k++) {
      chosen[k] = Math.clamp(indexOf(total * k / ramps, capped), first, last);
    }
    return rounded(Arrays.stream(chosen).distinct().mapToDouble(i -> values[i]).toArray());
  }

  /** The index of the histogram bin that holds the row of this rank, counted from 1. */
  private static int indexOf(long rank, long[] counts) {
    int index = 0;
    for (long seen = counts[0]; seen < rank; seen += counts[index]) {
      index++;
    }
    return index;
  }

  /**
   * Rounds each knot to within 1 % of the distance to its neighbour, because users read and copy
   * them.
   */
  private static List<Double> rounded(double[] exact) {
    List<Double> knots = new ArrayList<>();
    for (int k = 0; k < exact.length; k++) {
      double below = k == 0 ? Double.MAX_VALUE : exact[k] - exact[k - 1];
      double above = k == exact.length - 1 ? Double.MAX_VALUE : exact[k + 1] - exact[k];
      int digits = 1;
      while (Math.abs(Moments.rounded(exact[k], digits) - exact[k])
          > Math.min(below, above) / 100) {
        digits++;
      }
      double knot = Moments.rounded(exact[k], digits);
      if (knots.isEmpty() || areApart(knots.getLast(), knot)) {
        knots.add(knot);
      }
    }
    return knots;
  }

  List<Feature.Input> encoding() {
    List<Feature.Input> inputs = new ArrayList<>();
    for (int i = 0; i < means.size(); i++) {
      float low = knots.get(i).floatValue();
      float high = knots.get(i + 1).floatValue();
      float divisor = (float) ((high - low) * deviation);
      inputs.add(new Feature.Input(low, high, low, divisor, (float) (means.get(i) / deviation), 0));
    }
    if (marksMissing) {
      inputs.add(new Feature.Input(0, 0, 0, 1, 0, 1));
    }
    return inputs;
  }
}
