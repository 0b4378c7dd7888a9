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
 * Finds the channels that {@link ChannelSurgeon} can prune, and what a network costs without them.
 * Such a channel must be the input of exactly one layer: a pointwise convolution, or the head.
 */
public final class CuttableChannels {

  /**
   * The most input channels of a layer that is pruned. Its Gram matrix grows with their square, and
   * has 4 MB at this width.
   */
  public static final int WIDEST = 1024;

  /** Channels are pruned in blocks of this size, because runtimes compute them in such blocks. */
  static final int BLOCK = 8;

  /**
   * No channel is pruned if any layer is wider than this, because every reader of the log would
   * hold a matrix with the square of that width.
   */
  private static final int WIDEST_OF_ALL = 4096;

  /**
   * By default, only layers with at least this many inputs are pruned. Narrower ones have few
   * weights, and no channel to spare.
   */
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

  /**
   * The groups of channels that are entirely inputs of a layer. There are several after a
   * concatenation.
   */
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
   * The target size if the user sets no limit: the network's size if each wide convolution lost a
   * quarter of its inputs.
   */
  public NetworkSize defaultLimit() {
    BitSet active = units.all();
    readers.stream()
        .filter(layer -> !isHead(layer) && layer.read().length >= WIDE)
        .forEach(layer -> keep(layer, group -> group.length * 3 / 4 / BLOCK * BLOCK, active));
    return cost(active);
  }

  /**
   * Whether the network is larger than the {@link #defaultLimit}, so that something is pruned by
   * default.
   */
  public boolean hasWideLayers() {
    return NetworkSize.of(stack).exceeds(defaultLimit());
  }

  /** For each layer whose outputs cannot be pruned, by name, the reason. The head is left out. */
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
   * The smallest network that a size limit may ask for. It keeps a third of the prunable channels.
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
