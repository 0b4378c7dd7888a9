package io.coppice.pruning;

import java.util.ArrayList;
import java.util.Arrays;
import java.util.BitSet;
import java.util.Comparator;
import java.util.List;
import java.util.function.ToDoubleFunction;

/**
 * Decides which units stay. Cuts the units that cost the most for their importance, until the
 * network's cost is below a bound. Cut units never return.
 *
 * <p>All sums are in double and in layout order, so every machine decides the same.
 */
public final class UnitDecision {

  /**
   * The outcome of a decision.
   *
   * @param active the units that stay
   * @param cost of the network with them
   * @param reachesBound whether the cost is low enough; otherwise nothing more could be cut
   */
  public record Result(BitSet active, double cost, boolean reachesBound) {}

  private UnitDecision() {}

  /** Units of a group, the least important first. */
  private static final class Queue {
    final List<Integer> units;
    final int step;
    final int least;
    int cut;

    Queue(List<Integer> units, int step, int minimum, double maxDecrease) {
      this.units = units;
      this.step = step;
      this.least =
          Math.max(minimum, units.size() - Math.max(step, (int) (maxDecrease * units.size())));
    }

    /** The next units to cut. What is left is a multiple of the step. Empty if all must stay. */
    List<Integer> next() {
      int size = units.size() - cut;
      int block = size % step == 0 ? step : size % step;
      return size - block < Math.max(step, least) ? List.of() : units.subList(cut, cut + block);
    }
  }

  /**
   * Cuts blocks of units greedily, the least importance per saved cost first. Within a group, the
   * least important unit goes first; ties go to the higher unit and the later group. No argument is
   * changed.
   *
   * @param active the units that earlier decisions have left
   * @param importance one value per unit, as from {@link UnitMasks#importance}
   * @param cost of the network with some of its units; in any unit
   * @param steps for each of {@link Units#groups}, at least 1: a group that is cut keeps a multiple
   *     of it, and at least one step
   * @param minimums for each group, the number of units below which it is not cut
   * @param maxDecrease largest share of a group's active units that may go, in [0, 1]; one step may
   *     always go
   * @param bound the cost to reach, in the unit of {@code cost}
   * @param enough a cost of at most {@code bound}; a cut gets no credit for lowering the cost below
   *     it
   */
  public static Result decide(
      Units units,
      BitSet active,
      double[] importance,
      ToDoubleFunction<BitSet> cost,
      int[] steps,
      int[] minimums,
      double maxDecrease,
      double bound,
      double enough) {

    List<Queue> queues = new ArrayList<>();
    for (int g = 0; g < steps.length; g++) {
      Units.Group group = units.groups().get(g);
      if (!group.fixed()) {
        List<Integer> ordered =
            Arrays.stream(group.units())
                .filter(active::get)
                .boxed()
                .sorted(
                    Comparator.<Integer>comparingDouble(unit -> importance[unit])
                        .thenComparing(Comparator.reverseOrder()))
                .toList();
        queues.add(new Queue(ordered, steps[g], minimums[g], maxDecrease));
      }
    }
    BitSet left = (BitSet) active.clone();
    double now = cost.applyAsDouble(left);
    while (now > bound) {
      Queue best = null;
      double lowest = Double.POSITIVE_INFINITY;
      for (Queue queue : queues) {
        List<Integer> block = queue.next();
        if (!block.isEmpty()) {
          block.forEach(left::clear);
          double saved = now - Math.max(cost.applyAsDouble(left), enough);
          block.forEach(left::set);
          double ratio = saved > 0 ? sum(importance, block) / saved : Double.POSITIVE_INFINITY;
          if (best == null || ratio <= lowest) {
            best = queue;
            lowest = ratio;
          }
        }
      }
      if (best == null) {
        return new Result(left, now, false);
      }
      List<Integer> block = best.next();
      block.forEach(left::clear);
      best.cut += block.size();
      now = cost.applyAsDouble(left);
    }
    return new Result(left, now, true);
  }

  /**
   * Returns the cost of all weights between the active units. Biases cost nothing.
   *
   * @param costs the cost of one weight, for each of {@link Units#layers}; in any unit
   */
  public static double cost(Units units, BitSet active, double[] costs) {
    double sum = 0;
    for (int l = 0; l < costs.length; l++) {
      Units.Layer layer = units.layers().get(l);
      long columns = layer.read().length == 0 ? 1 : count(layer.read(), active);
      sum += costs[l] * (count(layer.made(), active) * columns * layer.kernel());
    }
    return sum;
  }

  private static long count(int[] units, BitSet active) {
    return Arrays.stream(units).filter(active::get).count();
  }

  private static double sum(double[] byUnit, List<Integer> block) {
    double sum = 0;
    for (int unit : block) {
      sum += byUnit[unit];
    }
    return sum;
  }
}
