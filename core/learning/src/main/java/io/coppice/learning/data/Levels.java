package io.coppice.learning.data;

import java.util.Arrays;
import java.util.DoubleSummaryStatistics;
import java.util.HashSet;
import java.util.Map;
import java.util.Set;
import java.util.TreeMap;
import java.util.stream.IntStream;

/**
 * Rounds one input to values that at least five people share (microaggregation). Bounds alone are
 * not enough: the neurons of a hidden layer tell neighbouring values apart, so their sums show who
 * is the only one of an age.
 */
public final class Levels {

  /** The highest value of each group, ascending. */
  private final float[] ends;

  private final float[] levels;

  /**
   * @param persons of each value
   */
  public Levels(float[] values, long[] persons) {
    Bounds.Finder finder = new Bounds.Finder();
    IntStream.range(0, values.length).forEach(i -> finder.add(persons[i], values[i]));
    Bounds bounds = finder.find().orElse(Bounds.NONE);
    TreeMap<Float, Set<Long>> people = new TreeMap<>();
    for (int i = 0; i < values.length; i++) {
      Set<Long> found = people.computeIfAbsent(bounds.clamp(values[i]) + 0f, _ -> new HashSet<>());
      if (found.size() < Anonymity.LEAST_PEOPLE) {
        found.add(persons[i]);
      }
    }
    float[] highest = new float[people.size()];
    float[] shared = new float[people.size()];
    int groups = 0;
    Set<Long> group = new HashSet<>();
    DoubleSummaryStatistics own = new DoubleSummaryStatistics();
    // Five people share the upper bound, so the last group is complete.
    for (Map.Entry<Float, Set<Long>> value : people.entrySet()) {
      group.addAll(value.getValue());
      own.accept(value.getKey());
      if (group.size() >= Anonymity.LEAST_PEOPLE) {
        // A frequent value stays exact. Otherwise its shift would show the few who have joined it.
        boolean isFrequent = value.getValue().size() == Anonymity.LEAST_PEOPLE;
        highest[groups] = value.getKey();
        shared[groups++] = isFrequent ? value.getKey() : (float) own.getAverage();
        group.clear();
        own = new DoubleSummaryStatistics();
      }
    }
    this.ends = Arrays.copyOf(highest, groups);
    this.levels = Arrays.copyOf(shared, groups);
  }

  /** 0 if there are fewer than five people. */
  float round(float value) {
    int found = Arrays.binarySearch(ends, Bounds.NONE.clamp(value) + 0f); // not -0
    return ends.length == 0 ? 0 : levels[Math.min(found < 0 ? -found - 1 : found, ends.length - 1)];
  }
}
