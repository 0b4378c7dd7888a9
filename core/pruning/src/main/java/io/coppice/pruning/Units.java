package io.coppice.pruning;

import io.coppice.engine.nn.LayerSpec;
import io.coppice.engine.nn.LayerStack;
import io.coppice.engine.nn.Shape;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.BitSet;
import java.util.HashMap;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.TreeMap;
import java.util.stream.IntStream;

/**
 * The units of a network: the channels of its convolutions and the neurons of its linear layers.
 * Cutting a unit really shrinks the tensors of the layers that make or read it. A layer
 * <em>makes</em> its output units, and <em>reads</em> its input units.
 *
 * <p>Some units can only be cut together with others. A residual block adds two values, so the same
 * units must remain in both: they are one unit with two makers. A <em>group</em> is a set of units
 * that are made and read by the same layers, so a decision chooses among them.
 *
 * @param rows by the name of a layer, the unit of every row of its tensors
 * @param obstacles by the name of a layer, why its outputs cannot be cut; without the last layer
 */
public record Units(
    int count,
    List<Layer> layers,
    List<Group> groups,
    Map<String, int[]> rows,
    Map<String, Obstacle> obstacles) {

  /**
   * A layer with weights.
   *
   * @param made the unit of every row of its weight
   * @param read the unit of every column; empty for a depthwise or grouped convolution, whose
   *     kernels belong to the units that they make
   * @param kernel number of weights for each row and column
   */
  @SuppressWarnings("ArrayRecordComponent") // never compared
  public record Layer(String name, int[] made, int[] read, int kernel) {

    /** Number of columns of the weight, at least 1. */
    int columns() {
      return Math.max(1, read.length);
    }

    /**
     * Whether a weight reads one of these units.
     *
     * @param index of the weight in its row
     */
    boolean isRead(int index, BitSet units) {
      return read.length == 0 || units.get(read[index / kernel]);
    }
  }

  /**
   * Units that the same layers make and read, and among which a decision chooses.
   *
   * @param fixed whether all must stay
   * @param channels whether a convolution makes them
   */
  @SuppressWarnings("ArrayRecordComponent") // never compared
  public record Group(int[] units, boolean fixed, boolean channels) {

    /** Runtimes compute channels in blocks of this size. */
    private static final int BLOCK = 8;

    /**
     * Returns the number of units that should stay or go together: 8 for at least 16 channels,
     * otherwise 1.
     */
    public int block() {
      return channels && units.length >= 2 * BLOCK ? BLOCK : 1;
    }
  }

  /**
   * Finds the units of a network, and numbers them from 0, starting at the input. Inputs and
   * outputs are in fixed groups.
   */
  public static Units of(LayerStack stack) {
    Builder builder = new Builder();
    int[] output = builder.chain(stack, builder.input(stack.input().channels()));
    builder.fix(output, Obstacle.INPUT_OR_OUTPUT);
    return builder.build();
  }

  /**
   * Whether the layer with this name is a convolution or a linear layer, and so one of {@link
   * #layers}.
   */
  public boolean hasWeights(String name) {
    return layers.stream().anyMatch(layer -> layer.name.equals(name));
  }

  /**
   * Returns the unit of every row of a layer's tensors; null if no layer with parameters has this
   * name. Do not change the array.
   */
  public int[] rows(String layer) {
    return rows.get(layer);
  }

  /** Returns a new set with every unit. */
  public BitSet all() {
    BitSet all = new BitSet();
    all.set(0, count);
    return all;
  }

  /** The network that an export has if only these units are active. */
  public LayerStack compact(BitSet active, LayerStack full) {
    return only(filled(active), full);
  }

  /**
   * The outputs of each layer that makes only some units of a group. In {@code x + cat(a(x),
   * b(x))}, the sum merges the outputs of a and b into one group, and neither may lose all its own.
   */
  public List<int[]> parts(Group group) {
    return layers.stream()
        .map(Layer::made)
        .filter(made -> made.length < group.units.length)
        .filter(made -> Arrays.binarySearch(group.units, made[0]) >= 0)
        .toList();
  }

  /** The {@link #parts(Group)} of all groups that can be cut. */
  public List<int[]> parts() {
    return groups.stream().filter(g -> !g.fixed).flatMap(group -> parts(group).stream()).toList();
  }

  /** All inputs and outputs of the layers that read or make one of these units. */
  public BitSet neighbours(List<Integer> units) {
    BitSet given = new BitSet();
    units.forEach(given::set);
    BitSet found = new BitSet();
    for (Layer layer : layers) {
      int[] own = IntStream.concat(Arrays.stream(layer.made), Arrays.stream(layer.read)).toArray();
      if (Arrays.stream(own).anyMatch(given::get)) {
        Arrays.stream(own).forEach(found::set);
      }
    }
    return found;
  }

  /** Adds units, so that every layer has at least one, and every group whole blocks of channels. */
  BitSet filled(BitSet needed) {
    return inEachLayer(inBlocks(needed));
  }

  /** Adds units, so that every layer has at least one. */
  BitSet inEachLayer(BitSet needed) {
    BitSet filled = (BitSet) needed.clone();
    for (Layer layer : layers) {
      if (Arrays.stream(layer.made).noneMatch(filled::get)) {
        filled.set(layer.made[0]);
      }
    }
    return filled;
  }

  private BitSet inBlocks(BitSet needed) {
    BitSet filled = (BitSet) needed.clone();
    for (Group group : groups) {
      int present = (int) Arrays.stream(group.units).filter(filled::get).count();
      int wanted = Math.max(1, Math.ceilDiv(present, group.block())) * group.block();
      Arrays.stream(group.units)
          .filter(unit -> !filled.get(unit))
          .limit(Math.max(0, wanted - present))
          .forEach(filled::set);
    }
    return filled;
  }

  /** The network with only these units, at least one of every group. */
  LayerStack only(BitSet kept, LayerStack full) {
    return full.replaced(spec -> List.of(only(kept, spec)));
  }

  private LayerSpec only(BitSet kept, LayerSpec spec) {
    return switch (spec) {
      case LayerSpec.Convolution own -> own.withOutputs(rows(kept, own.name()));
      case LayerSpec.Linear own -> own.withOutputs(rows(kept, own.name()));

      default -> spec;
    };
  }

  private int rows(BitSet kept, String layer) {
    return (int) Arrays.stream(rows(layer)).filter(kept::get).count();
  }

  /**
   * Collects units from the input to the output. A value is an array with the unit of each of its
   * channels or features.
   */
  static final class Builder {

    /** Each unit's parent in a union-find forest of merged units. A root is its own parent. */
    private final List<Integer> same = new ArrayList<>();

    /** The group in which each unit was created, before any merging. */
    private final List<Integer> groupOf = new ArrayList<>();

    private final List<Integer> sameGroup = new ArrayList<>();

    /** Why the units of a group must stay, by its root. */
    private final Map<Integer, Obstacle> fixed = new HashMap<>();

    private final List<Boolean> channels = new ArrayList<>();
    private final List<Layer> layers = new ArrayList<>();
    private final Map<String, int[]> rows = new HashMap<>();

    int[] input(int size) {
      return fixed(size, Obstacle.INPUT_OR_OUTPUT);
    }

    private int[] fixed(int size, Obstacle why) {
      int[] value = added(size, false);
      fix(value, why);
      return value;
    }

    private int[] added(int size, boolean areChannels) {
      int group = sameGroup.size();
      sameGroup.add(group);
      channels.add(areChannels);
      int[] value = new int[size];
      for (int i = 0; i < size; i++) {
        value[i] = same.size();
        same.add(value[i]);
        groupOf.add(group);
      }
      return value;
    }

    /**
     * Adds a convolution or linear layer, and returns its output units.
     *
     * @param prunable if not, masks cannot cut the units that it makes and reads
     */
    int[] weights(
        String name, int[] read, int outputs, int kernel, boolean convolution, boolean prunable) {
      int[] made = added(outputs, convolution);
      layers.add(new Layer(name, made, read, kernel));
      rows.put(name, made);
      if (!prunable) {
        fix(read, Obstacle.UNPRUNABLE);
        fix(made, Obstacle.UNPRUNABLE);
      }
      return made;
    }

    int[] depthwise(String name, int[] value, int kernel) {
      layers.add(new Layer(name, value, new int[0], kernel));
      rows.put(name, value);
      return value;
    }

    /**
     * Returns the units of a flattened value: each channel's unit, repeated {@code positions}
     * times.
     */
    int[] flattened(int[] value, int positions) {
      int[] flat = new int[value.length * positions];
      Arrays.setAll(flat, i -> value[i / positions]);
      return flat;
    }

    /**
     * Merges the units of two values that are combined element by element, as in a residual
     * addition.
     */
    int[] joined(int[] a, int[] b) {
      for (int i = 0; i < a.length; i++) {
        int first = root(same, a[i]);
        int second = root(same, b[i]);
        same.set(Math.max(first, second), Math.min(first, second));
        int group = root(sameGroup, groupOf.get(a[i]));
        int other = root(sameGroup, groupOf.get(b[i]));
        boolean areChannels = channels.get(group) || channels.get(other);
        int left = Math.min(group, other);
        sameGroup.set(Math.max(group, other), left);
        fixed.computeIfAbsent(left, _ -> fixed.get(Math.max(group, other)));
        channels.set(left, areChannels);
      }
      return a;
    }

    void fix(int[] value, Obstacle why) {
      for (int unit : value) {
        fixed.putIfAbsent(root(sameGroup, groupOf.get(unit)), why);
      }
    }

    private static int root(List<Integer> parents, int member) {
      int root = member;
      while (parents.get(root) != root) {
        root = parents.get(root);
      }
      return root;
    }

    int[] chain(LayerStack stack, int[] input) {
      int[] value = input;
      int axis = 0; // on which the units lie; a transpose moves them away from the channels
      for (int i = 0; i < stack.layers().size(); i++) {
        LayerSpec spec = stack.layers().get(i);
        Shape in = stack.input(i);
        if (spec instanceof LayerSpec.Transpose(int first, int second, int third)) {
          axis = List.of(first, second, third).indexOf(axis);
        } else if (axis != 0 && spec instanceof LayerSpec.Flatten) {
          int[] period = flattened(value, axis == 1 ? in.width() : 1);
          value = IntStream.range(0, in.size()).map(at -> period[at % period.length]).toArray();
          axis = 0;
        } else if (!(spec instanceof LayerSpec.Relu || spec instanceof LayerSpec.Activation)) {
          value = layer(spec, in, stack.output(i), axis == 0 ? value : rearranged(value, in));
          axis = 0;
        }
      }
      return axis == 0 ? value : rearranged(value, stack.output());
    }

    /** Ends units that can no longer be followed, and returns new ones for this shape. */
    private int[] rearranged(int[] value, Shape shape) {
      fix(value, Obstacle.REARRANGEMENT);
      return fixed(shape.channels(), Obstacle.REARRANGEMENT);
    }

    private int[] layer(LayerSpec spec, Shape in, Shape out, int[] value) {
      return switch (spec) {
        case LayerSpec.Convolution own ->
            weights(
                own.name(),
                value,
                own.outputs(),
                own.rows().size() * own.columns().size(),
                true,
                own.prunable());
        case LayerSpec.Linear own ->
            weights(own.name(), value, own.outputs(), 1, false, own.prunable());
        case LayerSpec.DepthwiseConvolution own ->
            depthwise(own.name(), value, own.rows().size() * own.columns().size());
        case LayerSpec.GroupedConvolution own -> {
          int[] made = weights(own.name(), new int[0], own.outputs(), own.fanIn(in), true, true);
          fix(value, Obstacle.GROUPED_CONVOLUTION);
          fix(made, Obstacle.GROUPED_CONVOLUTION);
          yield made;
        }
        case LayerSpec.BatchNorm own -> {
          rows.put(own.name(), value);
          yield value;
        }
        case LayerSpec.LayerNorm own -> {
          rows.put(own.name(), flattened(value, in.positions()));
          fix(value, Obstacle.LAYER_NORM);
          yield value;
        }
        case LayerSpec.GroupNorm own -> {
          rows.put(own.name(), value);
          fix(value, Obstacle.GROUP_NORM);
          yield value;
        }
        case LayerSpec.Flatten _ -> flattened(value, in.positions());
        case LayerSpec.Relu _,
            LayerSpec.Activation _,
            LayerSpec.MaxPool _,
            LayerSpec.AveragePool _,
            LayerSpec.GlobalAveragePool _,
            LayerSpec.Pad _ ->
            value;
        case LayerSpec.Scaling _ -> {
          fix(value, Obstacle.SCALING);
          yield value;
        }
        case LayerSpec.Rearrangement _ -> rearranged(value, out);
        case LayerSpec.Branching own -> {
          List<int[]> results =
              own.stacks(in).stream().map(branch -> chain(branch, value)).toList();
          yield own instanceof LayerSpec.Concatenation
              ? results.stream().flatMapToInt(Arrays::stream).toArray()
              : joined(results.getFirst(), results.getLast());
        }
      };
    }

    Units build() {
      int[] numbers = new int[same.size()];
      int count = 0;
      Map<Integer, List<Integer>> members = new TreeMap<>();
      for (int unit = 0; unit < numbers.length; unit++) {
        int root = root(same, unit);
        int group = root(sameGroup, groupOf.get(unit));
        if (root == unit) {
          numbers[unit] = count++;
          members.computeIfAbsent(group, _ -> new ArrayList<>()).add(numbers[unit]);
        } else {
          numbers[unit] = numbers[root];
        }
      }
      List<Group> groups = new ArrayList<>();
      for (int group : members.keySet()) {
        int[] units = members.get(group).stream().mapToInt(unit -> unit).toArray();
        groups.add(new Group(units, fixed.containsKey(group), channels.get(group)));
      }
      Map<String, int[]> numbered = new LinkedHashMap<>();
      rows.forEach((name, value) -> numbered.put(name, numbered(value, numbers)));
      Map<String, Obstacle> obstacles = new LinkedHashMap<>();
      for (Layer layer : layers.subList(0, Math.max(0, layers.size() - 1))) {
        obstacles.computeIfAbsent(
            layer.name, _ -> fixed.get(root(sameGroup, groupOf.get(layer.made[0]))));
      }
      List<Layer> renumbered = new ArrayList<>();
      for (Layer layer : layers) {
        int[] made = numbered(layer.made, numbers);
        renumbered.add(new Layer(layer.name, made, numbered(layer.read, numbers), layer.kernel));
      }
      return new Units(count, List.copyOf(renumbered), List.copyOf(groups), numbered, obstacles);
    }

    private static int[] numbered(int[] value, int[] numbers) {
      return Arrays.stream(value).map(unit -> numbers[unit]).toArray();
    }
  }
}
