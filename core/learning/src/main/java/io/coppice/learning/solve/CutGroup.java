package io.coppice.learning.solve;

import static io.coppice.learning.solve.CuttableChannels.BLOCK;

import io.coppice.pruning.Units;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.BitSet;
import java.util.Collections;
import java.util.Comparator;
import java.util.List;
import java.util.Optional;
import java.util.stream.IntStream;

/**
 * Finds the block of a group's channels whose removal causes the least error. A channel's error is
 * the sum over all layers that read it.
 */
final class CutGroup {

  /**
   * A block of channels to remove together, and the mean squared error that this causes in the
   * logits.
   */
  record Offer(List<Integer> units, double error) {}

  private final int[] units;
  private final List<CutLayer> readers;
  private final int shortlist;

  /** The outputs of each layer that makes only some of the units, as in {@code x + cat(a, b)}. */
  private final List<int[]> parts;

  /**
   * @param layers those whose inputs can be cut
   * @param shortlist so many channels with the least error are the candidates for a block
   */
  CutGroup(Units.Group group, Units network, List<CutLayer> layers, int shortlist) {
    this.units = group.units();
    this.readers = layers.stream().filter(layer -> layer.reads(units[0])).toList();
    this.shortlist = shortlist;
    this.parts = network.parts(group);
  }

  boolean isAmong(BitSet others) {
    return Arrays.stream(units).anyMatch(others::get);
  }

  /** The best block; empty if the group has only one left. */
  Optional<Offer> offer(BitSet active) {
    int[] left = Arrays.stream(units).filter(active::get).toArray();
    if (left.length <= BLOCK) {
      return Optional.empty();
    }
    int[] candidates = left.length <= shortlist ? left : cheapest(left);
    List<CutLayer.Inputs> trials = readers.stream().map(one -> one.trial(candidates)).toList();
    List<Integer> free = new ArrayList<>(IntStream.range(0, candidates.length).boxed().toList());
    List<Integer> chosen = new ArrayList<>();
    BitSet after = (BitSet) active.clone();
    double error = 0;
    while (chosen.isEmpty() || (left.length - chosen.size()) % BLOCK != 0) {
      free.removeIf(c -> isLastOfLayer(candidates[c], after));
      if (free.isEmpty()) {
        return Optional.empty();
      }
      Integer cheapest = Collections.min(free, Comparator.comparingDouble(c -> error(trials, c)));
      error += error(trials, cheapest);
      trials.forEach(trial -> trial.remove(cheapest));
      free.remove(cheapest);
      chosen.add(candidates[cheapest]);
      after.clear(candidates[cheapest]);
    }
    return Optional.of(new Offer(chosen, error));
  }

  private static double error(List<CutLayer.Inputs> trials, int channel) {
    return trials.stream().mapToDouble(one -> one.error(channel)).reduce(Double::sum).orElseThrow();
  }

  private int[] cheapest(int[] left) {
    double[] errors = new double[left.length];
    readers.forEach(reader -> Arrays.setAll(errors, c -> errors[c] + reader.error(left[c])));
    return IntStream.range(0, left.length)
        .boxed()
        .sorted(Comparator.comparingDouble(c -> errors[c]))
        .limit(shortlist)
        .mapToInt(c -> left[c])
        .toArray();
  }

  private boolean isLastOfLayer(int unit, BitSet active) {
    return parts.stream()
        .anyMatch(made -> Arrays.stream(made).filter(active::get).allMatch(one -> one == unit));
  }
}
