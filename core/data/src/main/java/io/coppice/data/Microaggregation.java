package io.coppice.data;

import static io.coppice.common.Numbers.floats;

import java.util.Arrays;
import java.util.DoubleSummaryStatistics;
import java.util.Optional;
import java.util.function.DoubleUnaryOperator;

/**
 * Rounds one input to values that at least five people share (microaggregation). Clipping alone is
 * not enough: hidden neurons tell neighbouring values apart, so their summed updates could single
 * out the only person of some age.
 */
public final class Microaggregation {

  /** The highest value of each group, ascending. */
  private final float[] ends;

  private final float[] levels;

  /** The number of values in each group. */
  private final long[] sizes;

  /**
   * Sorts the values into groups of at least five people.
   *
   * @param persons the person that each value belongs to
   */
  public Microaggregation(float[] values, long[] persons) {
    this(clipped(values, persons), persons, Bounds.NONE);
  }

  private static float[] clipped(float[] values, long[] persons) {
    float[] known = floats(values.length, i -> Bounds.NONE.clamp(values[i]));
    Bounds bounds = Bounds.of(known, persons).orElse(Bounds.NONE);
    return floats(known.length, i -> bounds.clamp(known[i]));
  }

  /** Groups only the values within the bounds. */
  private Microaggregation(float[] values, long[] persons, Bounds kept) {
    SortedValues sorted = SortedValues.of(values, kept);
    float[] highest = new float[sorted.size() / RareValueSuppression.MIN_PEOPLE];
    float[] shared = new float[highest.length];
    long[] counts = new long[highest.length + 1];
    int groups = 0;
    FewPeople group = new FewPeople();
    FewPeople ofValue = new FewPeople();
    DoubleSummaryStatistics own = new DoubleSummaryStatistics();
    for (int start = 0, end = 0; start < sorted.size(); start = end) {
      float value = sorted.value(start);
      ofValue.clear();
      for (; end < sorted.size() && sorted.value(end) == value; end++) {
        if (ofValue.areFew()) {
          ofValue.add(persons[sorted.index(end)]);
          group.add(persons[sorted.index(end)]);
        }
      }
      counts[groups] += end - start;
      own.accept(value);
      if (!group.areFew()) {
        // A value that five people share stays exact, because the group's mean would reveal the
        // rarer values that were merged with it.
        highest[groups] = value;
        shared[groups++] = ofValue.areFew() ? (float) own.getAverage() : value;
        group.clear();
        own = new DoubleSummaryStatistics();
      }
    }
    if (groups > 0) { // people above the last complete group join it, but do not change its value
      counts[groups - 1] += counts[groups];
    }
    this.ends = Arrays.copyOf(highest, groups);
    this.levels = Arrays.copyOf(shared, groups);
    this.sizes = Arrays.copyOf(counts, groups);
  }

  /**
   * Returns a function that rounds a column's cells, so that at least five people share each
   * result, including NaN for a missing value. If fewer than five lack a value, they get the median
   * group's. If fewer than five have one, all become missing.
   *
   * @param persons the person that each value belongs to
   */
  public static DoubleUnaryOperator ofCells(float[] values, long[] persons) {
    Microaggregation known = ofUsual(values, persons);
    if (known.levels.length == 0) {
      return _ -> Double.NaN;
    }
    float missing = lackFew(values, persons) ? known.levels[known.levels.length / 2] : Float.NaN;
    return value -> Double.isNaN(value) ? missing : known.round((float) value);
  }

  /**
   * The piecewise-linear encoding of a column's cells, after they are rounded as in {@link
   * #ofCells}.
   *
   * @param columns the table's number of features
   */
  public static Optional<PiecewiseLinearEncoding> ramps(
      float[] values, long[] persons, int columns) {
    Microaggregation known = ofUsual(values, persons);
    double[] levels = new double[known.levels.length];
    Arrays.setAll(levels, i -> known.levels[i]);
    int most = PiecewiseLinearEncoding.mostRamps(Arrays.stream(known.sizes).sum(), columns);
    return PiecewiseLinearEncoding.withAtMost(most, levels, known.sizes, !lackFew(values, persons));
  }

  /** Whether fewer than five people have a missing value. */
  private static boolean lackFew(float[] values, long[] persons) {
    FewPeople lacking = new FewPeople();
    for (int i = 0; i < values.length && lacking.areFew(); i++) {
      if (Float.isNaN(values[i])) {
        lacking.add(persons[i]);
      }
    }
    return lacking.areFew();
  }

  /** Groups all values except missing ones and outliers. */
  private static Microaggregation ofUsual(float[] values, long[] persons) {
    return new Microaggregation(
        values, persons, Bounds.of(values, persons).orElse(Bounds.NONE).widened());
  }

  /** Rounds a value to that of its group; 0 if there are fewer than five people in all. */
  float round(float value) {
    int found = Arrays.binarySearch(ends, Bounds.NONE.clamp(value) + 0f); // turns -0 into 0
    return ends.length == 0 ? 0 : levels[Math.min(found < 0 ? -found - 1 : found, ends.length - 1)];
  }
}
