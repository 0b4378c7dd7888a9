package io.coppice.pruning;

import static io.coppice.common.Preconditions.checkArgument;

import io.coppice.common.Numbers;
import io.coppice.engine.nn.LayerSpec;
import io.coppice.engine.nn.LayerStack;
import java.util.Arrays;
import java.util.BitSet;
import java.util.Comparator;
import java.util.Iterator;
import java.util.List;
import java.util.Map;
import java.util.PriorityQueue;
import java.util.Queue;
import java.util.function.Predicate;
import java.util.stream.IntStream;

/**
 * Narrows a network that has no trained weights yet. Its <em>widths</em> are the outputs of its
 * convolutions and linear layers, in the order of the layout. The last layer has none, and neither
 * have depthwise and grouped convolutions.
 */
public final class Widths {

  private static final int MIN_CHANNELS = 2;

  /** The scales that are tried between the narrowest and the full network. */
  private static final int STEPS = 1 << 14;

  private final LayerStack full;
  private final Units units;
  private final int features;

  /**
   * @param features the fewest neurons of a layer, and the fewest inputs of the last one
   */
  public Widths(LayerStack full, int features) {
    this.full = full;
    // No mask is involved, so layers that masks must spare can shrink, too.
    this.units = Units.of(full.replaced(spec -> List.of(prunable(spec))));
    this.features = features;
  }

  private static LayerSpec prunable(LayerSpec spec) {
    return spec instanceof LayerSpec.Convolution own
        ? new LayerSpec.Convolution(
            own.name(),
            own.outputs(),
            own.rows(),
            own.columns(),
            own.bias(),
            true,
            own.initialisation())
        : spec;
  }

  /** The widths of a network. */
  public static List<Integer> of(LayerStack network) {
    List<Integer> outputs =
        network.parameterised().stream()
            .filter(
                own ->
                    own.layer() instanceof LayerSpec.Convolution
                        || own.layer() instanceof LayerSpec.Linear)
            .map(own -> own.layer().output(own.input()).channels())
            .toList();
    return outputs.subList(0, Math.max(0, outputs.size() - 1));
  }

  /**
   * Returns a network with other widths.
   *
   * @throws IllegalArgumentException if they do not fit its layers
   */
  public static LayerStack with(LayerStack network, List<Integer> widths) {
    int count = of(network).size();
    checkArgument(
        widths.size() == count, "The network has %d widths, not %d.", count, widths.size());
    Iterator<Integer> next = widths.iterator();
    return network.replaced(
        spec ->
            List.of(
                switch (spec) {
                  case LayerSpec.Convolution own when next.hasNext() ->
                      own.withOutputs(next.next());
                  case LayerSpec.Linear own when next.hasNext() -> own.withOutputs(next.next());
                  default -> spec;
                }));
  }

  /**
   * The widest network that fits; if none does, the narrowest. Each layer keeps units in proportion
   * to the root of its own, so wide layers lose most. Layers that are added together shrink alike.
   *
   * @param hasRoom whether a network leaves much of the limit unused, because one more unit of some
   *     layer costs too much. The other layers then get more
   */
  public LayerStack widest(Predicate<LayerStack> fits, Predicate<LayerStack> hasRoom) {
    double step = Math.sqrt(units.count()) / STEPS;
    int[] counts = counts(step * Numbers.largest(0, STEPS, n -> fits.test(with(counts(step * n)))));
    List<Units.Group> groups = units.groups();
    Queue<Integer> growing =
        new PriorityQueue<>(
            Comparator.<Integer>comparingDouble(
                    g -> counts[g] / Math.sqrt(groups.get(g).units().length))
                .thenComparing(g -> g));
    IntStream.range(0, counts.length).forEach(growing::add);
    while (!growing.isEmpty() && hasRoom.test(with(counts))) {
      int g = growing.remove();
      if (++counts[g] <= groups.get(g).units().length && fits.test(with(counts))) {
        growing.add(g);
      } else {
        counts[g]--;
      }
    }
    return with(counts);
  }

  /** By the name of a layer, why it keeps all its outputs. */
  public Map<String, Obstacle> obstacles() {
    return units.obstacles();
  }

  /** The units that each group keeps at a scale. */
  private int[] counts(double scale) {
    return units.groups().stream()
        .mapToInt(
            group -> {
              int all = group.units().length;
              int wanted = Math.max(least(group), (int) Math.ceil(scale * Math.sqrt(all)));
              return group.fixed() ? all : Math.min(all, wanted);
            })
        .toArray();
  }

  private LayerStack with(int[] counts) {
    BitSet kept = new BitSet();
    for (int g = 0; g < counts.length; g++) {
      int[] all = units.groups().get(g).units();
      // Spreads them evenly, because the units of a group may come from several joined branches.
      for (int i = 0; i < counts[g]; i++) {
        kept.set(all[(int) ((long) i * all.length / counts[g])]);
      }
    }
    return units.only(units.inEachLayer(kept), full);
  }

  private int least(Units.Group group) {
    if (!group.channels()) {
      return features;
    }
    int[] head = units.layers().getLast().read();
    int each = (int) Arrays.stream(head).filter(unit -> unit == group.units()[0]).count();
    return each == 0 ? MIN_CHANNELS : Math.max(MIN_CHANNELS, Math.ceilDiv(features, each));
  }
}
