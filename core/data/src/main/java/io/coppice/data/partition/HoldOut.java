package io.coppice.data.partition;

import io.coppice.common.random.SplitMix64;
import io.coppice.data.Dataset;
import java.util.Arrays;
import java.util.BitSet;
import java.util.Comparator;
import java.util.List;
import java.util.Optional;
import java.util.function.IntToDoubleFunction;
import java.util.stream.IntStream;

/**
 * Chooses test samples deterministically. Related samples, such as those of one person, form a
 * group, which stays on one side of the split.
 */
public final class HoldOut {

  private HoldOut() {}

  /**
   * A stratified random split, so that the test data have the rare classes, too.
   *
   * @param share the fraction of the groups to hold out, between 0 and 1
   * @return indices into {@code data}; none if each class has only one group
   */
  public static BitSet random(Dataset data, double share) {
    BitSet heldOut = new BitSet();
    List<List<int[]>> classes = Partitioners.byClass(data);
    for (int c = 0; c < classes.size(); c++) {
      List<int[]> groups = classes.get(c);
      int[] order = new SplitMix64(c).permutation(groups.size());
      Partitioners.samples(groups, order, 0, count(groups, share)).forEach(heldOut::set);
    }
    return heldOut;
  }

  /**
   * A chronological split that holds out the latest groups. A random split would leak, because
   * samples that are close in time are similar.
   *
   * @param share the fraction of the groups to hold out, between 0 and 1
   * @return indices into {@code data}; empty without a {@link
   *     io.coppice.data.SampleGroups#timeline}
   */
  public static Optional<BitSet> latest(Dataset data, double share) {
    return data.grouping()
        .timeline()
        .map(_ -> latestOf(data, List.of(List.of(data.groups())), share));
  }

  /**
   * Holds out the latest groups of each class, for classes that were recorded one after another.
   * The data must have a timeline.
   */
  public static BitSet latestOfEachClass(Dataset data, double share) {
    return latestOf(data, Partitioners.byClass(data), share);
  }

  /**
   * Selects the second half of each class in file order. It does not shuffle, because neighbouring
   * samples often come from the same person.
   */
  public static BitSet secondHalf(Dataset data) {
    BitSet half = new BitSet();
    for (List<int[]> groups : Partitioners.byClass(data)) {
      groups.stream().skip(groups.size() / 2).flatMapToInt(Arrays::stream).forEach(half::set);
    }
    return half;
  }

  private static BitSet latestOf(Dataset data, List<List<int[]>> strata, double share) {
    IntToDoubleFunction times = data.grouping().timeline().orElseThrow().times();
    Comparator<int[]> byTime =
        Comparator.comparingDouble(
            group ->
                Arrays.stream(group).map(data::position).mapToDouble(times).min().orElseThrow());
    BitSet heldOut = new BitSet();
    for (List<int[]> groups : strata) {
      List<int[]> newest = groups.stream().sorted(byTime).toList().reversed();
      int count = count(groups, share);
      // Samples with the same timestamp stay together, unless that doubles the test data.
      int end =
          IntStream.range(count, Math.min(2 * count, groups.size()))
              .filter(i -> byTime.compare(newest.get(i - 1), newest.get(i)) != 0)
              .findFirst()
              .orElse(count);
      newest.stream().limit(end).flatMapToInt(Arrays::stream).forEach(heldOut::set);
    }
    return heldOut;
  }

  private static int count(List<int[]> groups, double share) {
    return groups.size() < 2
        ? 0
        : Math.clamp(Math.round(share * groups.size()), 1, groups.size() - 1);
  }
}
