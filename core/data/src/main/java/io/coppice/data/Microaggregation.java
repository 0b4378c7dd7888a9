package io.coppice.data;

import static io.coppice.common.Numbers.floats;

import java.util.Arrays;
import java.util.DoubleSummaryStatistics;
import java.util.HashSet;
import java.util.Set;
import java.util.function.DoubleUnaryOperator;
import java.util.stream.IntStream;

/**
 * Rounds one input to values that at least five people share (microaggregation). Clipping alone is
 * not enough: hidden neurons tell neighbouring values apart, so their summed updates could single
 * out the only person of some age.
 */
public final class Microaggregation {

  /** The highest value of each group, ascending. */
  private final float[] ends;

  private final float[] levels;

  /**
   * Sorts the values into groups of at least five people.
   *
   * @param persons the person that each value belongs to
   */
  public Microaggregation(float[] values, long[] persons) {
    this(
        values, persons, Bounds.of(i -> Bounds.NONE.clamp(values[i]), persons).orElse(Bounds.NONE));
  }

  private Microaggregation(float[] values, long[] persons, Bounds bounds) {
    // Sorts indexes by value in one array, because a column of a series has millions of values.
    long[] sorted = new long[values.length];
    Arrays.setAll(sorted, i -> (long) sortable(bounds.clamp(values[i]) + 0f) << 32 | i);
    Arrays.sort(sorted);
    float[] highest = new float[values.length / RareValueSuppression.MIN_PEOPLE];
    float[] shared = new float[highest.length];
    int groups = 0;
    Set<Long> group = new HashSet<>();
    DoubleSummaryStatistics own = new DoubleSummaryStatistics();
    // People above the last complete group join it, but do not change its value.
    for (int start = 0, end = 0; start < sorted.length; start = end) {
      float value = bounds.clamp(values[(int) sorted[start]]) + 0f;
      Set<Long> people = new HashSet<>();
      for (; end < sorted.length && sorted[end] >> 32 == sorted[start] >> 32; end++) {
        if (people.size() < RareValueSuppression.MIN_PEOPLE) {
          people.add(persons[(int) sorted[end]]);
        }
      }
      group.addAll(people);
      own.accept(value);
      if (group.size() >= RareValueSuppression.MIN_PEOPLE) {
        // A value that five people share stays exact, because the group's mean would reveal the
        // rarer values that were merged with it.
        boolean isFrequent = people.size() == RareValueSuppression.MIN_PEOPLE;
        highest[groups] = value;
        shared[groups++] = isFrequent ? value : (float) own.getAverage();
        group.clear();
        own = new DoubleSummaryStatistics();
      }
    }
    this.ends = Arrays.copyOf(highest, groups);
    this.levels = Arrays.copyOf(shared, groups);
  }

  /** An integer that sorts like the float. */
  private static int sortable(float value) {
    int bits = Float.floatToIntBits(value);
    return bits < 0 ? bits ^ Integer.MAX_VALUE : bits;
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
    IntStream lacking = IntStream.range(0, values.length).filter(i -> Float.isNaN(values[i]));
    float missing =
        RareValueSuppression.areFew(lacking, i -> persons[i])
            ? known.levels[known.levels.length / 2]
            : Float.NaN;
    return value -> Double.isNaN(value) ? missing : known.round((float) value);
  }

  /** Groups all values except missing ones and outliers. */
  private static Microaggregation ofUsual(float[] values, long[] persons) {
    Bounds usual = Bounds.of(i -> values[i], persons).orElse(Bounds.NONE).widened();
    int[] kept =
        IntStream.range(0, values.length)
            .filter(i -> usual.clamp(values[i]) == values[i])
            .toArray();
    float[] own = floats(kept.length, i -> values[kept[i]]);
    return new Microaggregation(
        own, Arrays.stream(kept).mapToLong(i -> persons[i]).toArray(), Bounds.NONE);
  }

  /** Rounds a value to that of its group; 0 if there are fewer than five people in all. */
  float round(float value) {
    int found = Arrays.binarySearch(ends, Bounds.NONE.clamp(value) + 0f); // turns -0 into 0
    return ends.length == 0 ? 0 : levels[Math.min(found < 0 ? -found - 1 : found, ends.length - 1)];
  }
}
