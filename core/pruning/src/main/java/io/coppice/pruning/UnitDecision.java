package io.coppice.pruning;

import java.util.ArrayList;
import java.util.Arrays;
import java.util.BitSet;
import java.util.Comparator;
import java.util.List;

/**
 * Decides which units stay. Cuts the units that cost the most for their importance, until the
 * network's cost is below a bound. Cut units never return.
 *
 * <p>All sums are in double and in layout order, so every machine decides the same.
 */
public final class UnitDecision {

  /**
   * What is left.
   *
   * @param active the units that stay
   * @param cost of the network with them
   * @param reachesBound whether the cost is low enough; otherwise nothing more could be cut
   */
  public record Result(BitSet active, double cost, boolean reachesBound) {}

  private final Units units;
  private final double[] costs;

  /** By layer and unit, the rows that make the unit, and the columns that read it. */
  private final int[][] rows;

  private final int[][] columns;

  /** By layer, the rows and columns that are left. */
  private final int[] rowsLeft;

  private final int[] columnsLeft;

  private UnitDecision(Units units, double[] costs, BitSet active) {
    this.units = units;
    this.costs = costs;
    int count = units.layers().size();
    this.rows = new int[count][units.count()];
    this.columns = new int[count][units.count()];
    this.rowsLeft = new int[count];
    this.columnsLeft = new int[count];
    for (int l = 0; l < count; l++) {
      Units.Layer layer = units.layers().get(l);
      for (int unit : layer.made()) {
        rows[l][unit]++;
        rowsLeft[l] += active.get(unit) ? 1 : 0;
      }
      for (int unit : layer.read()) {
        columns[l][unit]++;
        columnsLeft[l] += active.get(unit) ? 1 : 0;
      }
      columnsLeft[l] = layer.read().length == 0 ? 1 : columnsLeft[l];
    }
  }

  /** Units of a group, the least important first. */
  private static final class Queue {
    final List<Integer> units;
    final int step;
    final int least;
    int cut;

    Queue(List<Integer> units, int step, double maxDecrease) {
      this.units = units;
      this.step = step;
      this.least = units.size() - Math.max(step, (int) (maxDecrease * units.size()));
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
   * @param costs the cost of one weight, for each of {@link Units#layers}; in any unit
   * @param steps for each of {@link Units#groups}, at least 1: a group that is cut keeps a multiple
   *     of it, and at least one step
   * @param maxDecrease largest share of a group's active units that may go, in [0, 1]; one step may
   *     always go
   * @param bound the cost to reach, in the unit of {@code costs}
   * @param enough at most the bound; savings below this cost count for nothing
   */
  public static Result decide(
      Units units,
      BitSet active,
      double[] importance,
      double[] costs,
      int[] steps,
      double maxDecrease,
      double bound,
      double enough) {
    UnitDecision network = new UnitDecision(units, costs, active);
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
        queues.add(new Queue(ordered, steps[g], maxDecrease));
      }
    }
    BitSet left = (BitSet) active.clone();
    while (network.cost() > bound) {
      Queue best = null;
      double lowest = Double.POSITIVE_INFINITY;
      for (Queue queue : queues) {
        List<Integer> block = queue.next();
        if (!block.isEmpty()) {
          double ratio =
              sum(importance, block) / Math.min(network.saved(block), network.cost() - enough);
          if (best == null || ratio <= lowest) {
            best = queue;
            lowest = ratio;
          }
        }
      }
      if (best == null) {
        return new Result(left, network.cost(), false);
      }
      List<Integer> block = best.next();
      block.forEach(left::clear);
      network.cut(block);
      best.cut += block.size();
    }
    return new Result(left, network.cost(), true);
  }

  /**
   * Returns the cost of all weights between the active units. Biases cost nothing.
   *
   * @param costs the cost of one weight, for each of {@link Units#layers}; in any unit
   */
  public static double cost(Units units, BitSet active, double[] costs) {
    return new UnitDecision(units, costs, active).cost();
  }

  private double cost() {
    double sum = 0;
    for (int l = 0; l < costs.length; l++) {
      sum += costs[l] * weights(l, rowsLeft[l], columnsLeft[l]);
    }
    return sum;
  }

  private double saved(List<Integer> block) {
    double sum = 0;
    for (int l = 0; l < costs.length; l++) {
      int fewerRows = rowsLeft[l] - sum(rows[l], block);
      int fewerColumns = columnsLeft[l] - sum(columns[l], block);
      sum +=
          costs[l]
              * (weights(l, rowsLeft[l], columnsLeft[l]) - weights(l, fewerRows, fewerColumns));
    }
    return sum;
  }

  private void cut(List<Integer> block) {
    for (int l = 0; l < costs.length; l++) {
      rowsLeft[l] -= sum(rows[l], block);
      columnsLeft[l] -= sum(columns[l], block);
    }
  }

  private long weights(int layer, int rowCount, int columnCount) {
    return (long) rowCount * columnCount * units.layers().get(layer).kernel();
  }

  private static double sum(double[] byUnit, List<Integer> block) {
    double sum = 0;
    for (int unit : block) {
      sum += byUnit[unit];
    }
    return sum;
  }

  private static int sum(int[] byUnit, List<Integer> block) {
    int sum = 0;
    for (int unit : block) {
      sum += byUnit[unit];
    }
    return sum;
  }
}
