package io.coppice.pruning;

import static io.coppice.common.Preconditions.checkArgument;

import io.coppice.engine.nn.LayerSpec;
import io.coppice.engine.nn.LayerStack;
import java.util.Arrays;
import java.util.BitSet;
import java.util.Iterator;
import java.util.List;

/**
 * Narrows a network that has no trained weights yet. Its <em>widths</em> are the outputs of its
 * convolutions and linear layers, in the order of the layout. The last layer has none, and neither
 * have depthwise and grouped convolutions.
 */
public final class Widths {

  private static final int MIN_CHANNELS = 2;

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

  /** The scale at which {@link #at} keeps all units. */
  public double fullScale() {
    return Math.sqrt(units.count());
  }

  /**
   * The network in which a layer of U units keeps {@code scale} times the root of U, rounded up. So
   * wide layers lose most. Layers that are added together shrink alike.
   */
  public LayerStack at(double scale) {
    BitSet kept = new BitSet();
    for (Units.Group group : units.groups()) {
      int all = group.units().length;
      int wanted = Math.max(least(group), (int) Math.ceil(scale * Math.sqrt(all)));
      int count = group.fixed() ? all : Math.min(all, wanted);
      // Spreads them evenly, because the units of a group may come from several joined branches.
      for (int i = 0; i < count; i++) {
        kept.set(group.units()[(int) ((long) i * all / count)]);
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
