package io.coppice.learning.solve;

import io.coppice.common.model.ParameterTensor.Role;
import io.coppice.engine.nn.LayerSpec;
import io.coppice.engine.nn.LayerStack;
import io.coppice.pruning.Units;
import java.nio.DoubleBuffer;
import java.util.Arrays;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.stream.IntStream;

/**
 * Estimates without a gradient how much the outputs of each layer matter for the task. It gives a
 * matrix G, such that an error e in these outputs costs eᵀ G e in the logits.
 */
/*
 * The logits have G = diag(s) - s sᵀ, where s holds the shares of the classes. G is propagated
 * backwards from there, as the Gauss-Newton matrix is in KFRA (Botev, Ritter and Barber, 2017). A
 * layer with weights W turns G into Wᵀ G W. Errors at different positions are assumed to be
 * independent, and so is whether two ReLUs are active.
 *
 * The agents' sums say how often each ReLU is active ("open"): for each input channel of a layer,
 * the share of positions at which it is neither 0 nor 6. For the head, these are the maps before
 * the pooling. Slope has the estimates for other activations, and for gates.
 */
final class ErrorWeights {

  private final LayerStack stack;
  private final Units units;
  private final Map<String, Slope> slopes;

  /** The layers from the first one whose inputs can be pruned. Earlier ones need no G. */
  private final List<Units.Layer> layers;

  ErrorWeights(LayerStack stack, CuttableChannels channels) {
    this.stack = stack;
    this.units = channels.units();
    this.slopes = Slope.of(stack.layers());
    this.layers = units.layers().stream().dropWhile(l -> !channels.readers().contains(l)).toList();
  }

  /**
   * The id of each input channel among the network's units. A depthwise convolution's inputs are
   * the same units as its outputs.
   */
  private static int[] read(Units.Layer layer) {
    return layer.read().length == 0 ? layer.made() : layer.read();
  }

  int length() {
    return layers.stream().skip(1).mapToInt(layer -> read(layer).length).sum();
  }

  /** Adds to the sums how often each ReLU was active for the image that the pass has just run. */
  void add(ForwardPass pass, double[] sums) {
    int at = 0;
    for (int l = 1; l < layers.size(); l++) {
      Units.Layer layer = layers.get(l);
      boolean isPooled = l == layers.size() - 1 && headReadsMeans();
      float[] maps = isPooled ? pass.beforePooling() : pass.input(layer.name());
      slopes.get(layer.name()).add(pass, maps, read(layer).length, sums, at);
      at += read(layer).length;
    }
  }

  private boolean headReadsMeans() {
    return stack.layers().reversed().stream()
        .skip(1)
        .dropWhile(LayerSpec.Flatten.class::isInstance)
        .limit(1)
        .anyMatch(LayerSpec.GlobalAveragePool.class::isInstance);
  }

  /**
   * Returns G for each layer, by name.
   *
   * @param counts the number of images of each class
   * @param sums the totals of {@link #add}; the buffer's position moves past them
   * @param parameters the network's, with a solved head
   */
  Map<String, double[][]> of(double[] counts, DoubleBuffer sums, float[] parameters) {
    double images = Arrays.stream(counts).reduce(0, Double::sum);
    double[][] open = new double[layers.size()][];
    for (int l = 1; l < layers.size(); l++) {
      double[] shares = new double[read(layers.get(l)).length];
      sums.get(shares);
      open[l] = Arrays.stream(shares).map(sum -> sum / images).toArray();
    }
    Pairs current = new Pairs(units);
    current.change(
        units.layers().getLast().made(),
        (i, j, _) -> counts[i] / images * ((i == j ? 1 : 0) - counts[j] / images));
    Map<String, double[][]> found = new HashMap<>();
    for (int l = layers.size() - 1; l >= 0; l--) {
      Units.Layer layer = layers.get(l);
      double[][] outputs = current.of(layer.made(), scales(layer, parameters));
      found.put(layer.name(), outputs);
      if (l > 0) {
        double[][] inputs = backwards(layer, outputs, parameters);
        double[] p = open[l];
        int pooled = pooledPositions(l);
        // Adds to the old value, because other layers may read the same channels.
        double kept = layer.read().length == 0 ? 0 : 1;
        current.change(
            read(layer),
            (i, j, old) -> kept * old + inputs[i][j] * p[i] * (i == j ? 1 : p[j]) / pooled);
      }
    }
    return found;
  }

  /** Wᵀ G W, summed over the positions of the kernel. */
  private double[][] backwards(Units.Layer layer, double[][] outputs, float[] parameters) {
    int first = offset(layer.name(), Role.WEIGHT);
    int channels = read(layer).length;
    int taps = layer.kernel();
    double[][] inputs = new double[channels][channels];
    for (int tap = 0; tap < taps; tap++) {
      int at = first + tap;
      if (layer.read().length == 0) {
        for (int i = 0; i < channels; i++) {
          for (int j = 0; j < channels; j++) {
            inputs[i][j] += outputs[i][j] * parameters[at + i * taps] * parameters[at + j * taps];
          }
        }
      } else {
        double[][] weights = new double[outputs.length][channels];
        for (int row = 0; row < weights.length; row++) {
          int start = at + row * channels * taps;
          Arrays.setAll(weights[row], c -> parameters[start + c * taps]);
        }
        double[][] weighted = Gram.product(outputs, weights);
        for (int c = 0; c < channels; c++) {
          for (int row = 0; row < weights.length; row++) {
            Gram.addScaled(inputs[c], weights[row][c], weighted[row]);
          }
        }
      }
    }
    return inputs;
  }

  /**
   * If a layer's input comes from a global pooling, the number of positions that were averaged.
   * Otherwise 1.
   */
  private int pooledPositions(int layer) {
    LayerStack.Placed before = stack.parameterised().get(index(layers.get(layer - 1)));
    return stack.parameterised().get(index(layers.get(layer))).input().positions() == 1
        ? before.layer().output(before.input()).positions()
        : 1;
  }

  /** The factors of a batch normalisation that follows a layer, or else 1 for each output. */
  private double[] scales(Units.Layer layer, float[] parameters) {
    double[] scales = new double[layer.made().length];
    Arrays.fill(scales, 1);
    int next = index(layer) + 1;
    if (next < stack.parameterised().size()
        && stack.parameterised().get(next).layer() instanceof LayerSpec.BatchNorm norm
        && Arrays.equals(units.rows(norm.name()), layer.made())) {
      int factors = offset(norm.name(), Role.WEIGHT);
      int variances = offset(norm.name(), Role.RUNNING_VARIANCE);
      Arrays.setAll(
          scales,
          c -> parameters[factors + c] / Math.sqrt(parameters[variances + c] + norm.epsilon()));
    }
    return scales;
  }

  private int index(Units.Layer layer) {
    return stack.parameterised().stream().map(p -> p.layer().name()).toList().indexOf(layer.name());
  }

  private int offset(String layer, Role role) {
    return stack.layout().find(layer, role).orElseThrow().offset();
  }

  /** A block-diagonal matrix over all units, with one block for each group of units. */
  private static final class Pairs {

    interface Change {
      double apply(int i, int j, double old);
    }

    private final int[] groups;
    private final int[] places;
    private final double[][] rows;

    Pairs(Units units) {
      groups = new int[units.count()];
      places = new int[units.count()];
      rows = new double[units.count()][];
      for (Units.Group group : units.groups()) {
        for (int place = 0; place < group.units().length; place++) {
          int unit = group.units()[place];
          groups[unit] = group.units()[0];
          places[unit] = place;
          rows[unit] = new double[group.units().length];
        }
      }
    }

    void change(int[] some, Change change) {
      for (int i = 0; i < some.length; i++) {
        double[] row = rows[some[i]];
        for (int j = 0; j < some.length; j++) {
          if (groups[some[i]] == groups[some[j]]) {
            row[places[some[j]]] = change.apply(i, j, row[places[some[j]]]);
          }
        }
      }
    }

    /**
     * The submatrix of some units, scaled on both sides. If no error has been propagated to them,
     * as before a reshape, the identity takes its place.
     */
    double[][] of(int[] some, double[] scales) {
      boolean isReached = IntStream.of(some).anyMatch(unit -> rows[unit][places[unit]] > 0);
      double[][] matrix = new double[some.length][some.length];
      change(
          some,
          (i, j, old) -> {
            matrix[i][j] = scales[i] * scales[j] * (isReached ? old : i == j ? 1 : 0);
            return old;
          });
      return matrix;
    }
  }
}
