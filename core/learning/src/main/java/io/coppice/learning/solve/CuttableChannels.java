package io.coppice.learning.solve;

import io.coppice.engine.nn.LayerSpec;
import io.coppice.engine.nn.LayerStack;
import io.coppice.engine.nn.NetworkSize;
import io.coppice.pruning.Obstacle;
import io.coppice.pruning.Units;
import java.util.Arrays;
import java.util.BitSet;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.function.ToIntFunction;
import java.util.stream.Collectors;

/**
 * The channels that {@link ChannelSurgeon} can cut, and what a network costs without them. Only one
 * layer may read them: a pointwise convolution, or the head.
 */
public final class CuttableChannels {

  /** The sums of a layer grow with the square of its channels: 4 MB for so many. */
  public static final int WIDEST = 1024;

  /** Runtimes compute channels in blocks of this size. */
  static final int BLOCK = 8;

  /** Every reader of the log holds matrices with the square of each layer's channels. */
  private static final int WIDEST_OF_ALL = 4096;

  /** Narrower layers have few weights, and no channel to spare. */
  private static final int WIDE = 64;

  private final LayerStack stack;
  private final Units units;
  private final List<Units.Layer> readers;

  public CuttableChannels(LayerStack stack) {
    this.stack = stack;
    this.units = Units.of(stack);
    int[] reads = new int[units.count()];
    units.layers().stream().flatMapToInt(l -> Arrays.stream(l.read())).forEach(u -> reads[u]++);
    for (Units.Group group : units.groups()) {
      if (group.fixed() || group.block() < BLOCK) {
        Arrays.stream(group.units()).forEach(unit -> reads[unit]++);
      }
    }
    Set<String> pointwise =
        stack.parameterised().stream()
            .map(LayerStack.Placed::layer)
            .filter(layer -> layer instanceof LayerSpec.Convolution own && own.isPointwise())
            .map(LayerSpec.Parameterised::name)
            .collect(Collectors.toSet());
    boolean isTooWide =
        units.layers().stream()
            .anyMatch(layer -> Math.max(layer.made().length, layer.read().length) > WIDEST_OF_ALL);
    this.readers =
        units.layers().stream()
            .filter(layer -> !isTooWide && (pointwise.contains(layer.name()) || isHead(layer)))
            .filter(layer -> layer.read().length <= WIDEST)
            .filter(layer -> Arrays.stream(layer.read()).allMatch(unit -> reads[unit] == 1))
            .toList();
  }

  private boolean isHead(Units.Layer layer) {
    return stack.layers().getLast() instanceof LayerSpec.Linear head
        && head.name().equals(layer.name());
  }

  Units units() {
    return units;
  }

  /** The layers whose input channels can be cut. */
  public List<Units.Layer> readers() {
    return readers;
  }

  /** The groups that a layer reads in full. A concatenation has several. */
  List<Units.Group> groups(Units.Layer reader) {
    BitSet read = new BitSet();
    Arrays.stream(reader.read()).forEach(read::set);
    return units.groups().stream()
        .filter(group -> Arrays.stream(group.units()).allMatch(read::get))
        .toList();
  }

  NetworkSize cost(BitSet active) {
    return NetworkSize.of(units.compact(active, stack));
  }

  /**
   * The target without a size limit: the cost if each wide convolution lost a quarter of its
   * inputs.
   */
  public NetworkSize defaultLimit() {
    BitSet active = units.all();
    readers.stream()
        .filter(layer -> !isHead(layer) && layer.read().length >= WIDE)
        .forEach(layer -> keep(layer, group -> group.length * 3 / 4 / BLOCK * BLOCK, active));
    return cost(active);
  }

  /** Whether the {@link #defaultLimit} needs a cut. */
  public boolean hasWideLayers() {
    return NetworkSize.of(stack).exceeds(defaultLimit());
  }

  /** Why the outputs of a layer cannot be cut, by its name. The head is left out. */
  public Map<String, Obstacle> obstacles() {
    Map<String, Obstacle> obstacles = new LinkedHashMap<>(units.obstacles());
    BitSet cuttable = new BitSet();
    readers.forEach(reader -> Arrays.stream(reader.read()).forEach(cuttable::set));
    for (Units.Layer layer : units.layers()) {
      if (!isHead(layer) && !cuttable.get(layer.made()[0])) {
        obstacles.putIfAbsent(layer.name(), Obstacle.PRETRAINED);
      }
    }
    return obstacles;
  }

  /**
   * The smallest network that a size limit may ask for: a third of the channels that can be cut.
   */
  public LayerStack smallest() {
    BitSet active = units.all();
    readers.forEach(layer -> keep(layer, group -> Math.max(BLOCK, group.length / 3), active));
    return units.compact(active, stack);
  }

  private void keep(Units.Layer reader, ToIntFunction<int[]> count, BitSet active) {
    for (Units.Group group : groups(reader)) {
      Arrays.stream(group.units()).skip(count.applyAsInt(group.units())).forEach(active::clear);
    }
  }
}
