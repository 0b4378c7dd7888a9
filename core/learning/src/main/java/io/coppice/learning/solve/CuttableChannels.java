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
import java.util.stream.Collectors;

/**
 * Finds the channels that {@link ChannelSurgeon} can prune, and what a network costs without them.
 * They are the groups of {@link Units} that lie within a {@link Scope}.
 */
public final class CuttableChannels {

  /** Which groups of channels may be cut. Audits repeat the cut, so neither may ever change. */
  public enum Scope {
    /** Those with exactly one reader, which is a pointwise convolution or the head. */
    POINTWISE,

    /** Those of any convolution or linear layer, and also those that several layers read. */
    ALL
  }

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
  private final Scope scope;
  private final List<Units.Layer> readers;
  private final List<Units.Group> groups;

  public CuttableChannels(LayerStack stack, Scope scope) {
    this.stack = stack;
    this.scope = scope;
    this.units = Units.of(stack);
    boolean isTooWide =
        units.layers().stream()
            .anyMatch(layer -> Math.max(layer.made().length, layer.read().length) > WIDEST_OF_ALL);
    Map<Units.Layer, BitSet> read = new LinkedHashMap<>();
    units.layers().forEach(layer -> read.put(layer, set(layer.read())));
    List<Units.Group> free =
        units.groups().stream()
            .filter(g -> !isTooWide && !g.fixed() && g.block() >= BLOCK)
            .toList();
    Set<Units.Layer> able = scope == Scope.ALL ? anyReaders() : onlyReaders(free);
    this.groups =
        units.layers().stream()
            .filter(able::contains)
            .flatMap(layer -> free.stream().filter(g -> read.get(layer).get(g.units()[0])))
            .distinct()
            .filter(group -> isReadWholeBy(able, group, read))
            .toList();
    BitSet cuttable = cuttable();
    this.readers =
        units.layers().stream()
            .filter(able::contains)
            .filter(layer -> scope == Scope.POINTWISE || read.get(layer).intersects(cuttable))
            .toList();
  }

  private static BitSet set(int[] units) {
    BitSet set = new BitSet();
    Arrays.stream(units).forEach(set::set);
    return set;
  }

  private BitSet cuttable() {
    return set(groups.stream().flatMapToInt(group -> Arrays.stream(group.units())).toArray());
  }

  /** Whether each layer that reads some of a group reads all of it, and can make up for a cut. */
  private static boolean isReadWholeBy(
      Set<Units.Layer> able, Units.Group group, Map<Units.Layer, BitSet> read) {
    BitSet own = set(group.units());
    return read.entrySet().stream()
        .filter(entry -> entry.getValue().intersects(own))
        .allMatch(
            entry -> able.contains(entry.getKey()) && own.stream().allMatch(entry.getValue()::get));
  }

  /**
   * The layers that read each channel once, unlike one behind a flattening of whole maps. They must
   * come after all grouped convolutions, because {@link ErrorWeights} cannot pass through those.
   */
  private Set<Units.Layer> anyReaders() {
    Set<String> late =
        stack.parameterised().reversed().stream()
            .map(LayerStack.Placed::layer)
            .takeWhile(layer -> !(layer instanceof LayerSpec.GroupedConvolution))
            .map(LayerSpec.Parameterised::name)
            .collect(Collectors.toSet());
    return units.layers().stream()
        .filter(layer -> late.contains(layer.name()))
        .filter(layer -> layer.read().length <= WIDEST)
        .filter(layer -> set(layer.read()).cardinality() == layer.read().length)
        .collect(Collectors.toSet());
  }

  /** The pointwise convolutions and the head, if they read only free groups that no other reads. */
  private Set<Units.Layer> onlyReaders(List<Units.Group> free) {
    int[] reads = new int[units.count()];
    units.layers().stream().flatMapToInt(l -> Arrays.stream(l.read())).forEach(u -> reads[u]++);
    BitSet isFree = set(free.stream().flatMapToInt(g -> Arrays.stream(g.units())).toArray());
    Set<String> pointwise =
        stack.parameterised().stream()
            .map(LayerStack.Placed::layer)
            .filter(layer -> layer instanceof LayerSpec.Convolution own && own.isPointwise())
            .map(LayerSpec.Parameterised::name)
            .collect(Collectors.toSet());
    return anyReaders().stream()
        .filter(layer -> pointwise.contains(layer.name()) || isHead(layer))
        .filter(layer -> Arrays.stream(layer.read()).allMatch(u -> reads[u] == 1 && isFree.get(u)))
        .collect(Collectors.toSet());
  }

  private boolean isHead(Units.Layer layer) {
    return stack.layers().getLast() instanceof LayerSpec.Linear head
        && head.name().equals(layer.name());
  }

  LayerStack stack() {
    return stack;
  }

  public Scope scope() {
    return scope;
  }

  Units units() {
    return units;
  }

  /** The layers whose input channels can be cut. */
  public List<Units.Layer> readers() {
    return readers;
  }

  /** The groups that can be cut, in the order of their first readers. */
  List<Units.Group> groups() {
    return groups;
  }

  /**
   * Whether the cut needs sums that one within {@link Scope#POINTWISE} would not need, because more
   * layers make up for it.
   */
  public boolean exceedsPointwise() {
    return !names(readers).equals(names(new CuttableChannels(stack, Scope.POINTWISE).readers));
  }

  private static List<String> names(List<Units.Layer> layers) {
    return layers.stream().map(Units.Layer::name).toList();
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
    for (Units.Layer layer : readers) {
      if (!isHead(layer) && layer.read().length >= WIDE) {
        BitSet read = set(layer.read());
        groups.stream()
            .filter(group -> read.get(group.units()[0]))
            .forEach(group -> keep(group, group.units().length * 3 / 4 / BLOCK * BLOCK, active));
      }
    }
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
    BitSet cuttable = cuttable();
    for (Units.Layer layer : units.layers()) {
      if (!isHead(layer) && !cuttable.get(layer.made()[0])) {
        obstacles.putIfAbsent(
            layer.name(), scope == Scope.ALL ? Obstacle.PRETRAINED : Obstacle.POINTWISE);
      }
    }
    return obstacles;
  }

  /**
   * The smallest network that a size limit may ask for. It keeps a third of the prunable channels.
   */
  public LayerStack smallest() {
    BitSet active = units.all();
    groups.forEach(group -> keep(group, Math.max(BLOCK, group.units().length / 3), active));
    return units.compact(active, stack);
  }

  private static void keep(Units.Group group, int count, BitSet active) {
    Arrays.stream(group.units()).skip(count).forEach(active::clear);
  }
}
