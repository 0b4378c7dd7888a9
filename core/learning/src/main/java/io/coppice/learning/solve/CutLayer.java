package io.coppice.learning.solve;

import io.coppice.common.model.ParameterLayout;
import io.coppice.common.model.ParameterTensor;
import io.coppice.common.model.ParameterTensor.Role;
import io.coppice.pruning.Units;
import java.util.Arrays;
import java.util.BitSet;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.function.IntFunction;
import java.util.stream.IntStream;

/**
 * Removes input channels from one layer, by the layer-wise Optimal Brain Surgeon (Dong, Chen and
 * Pan, 2017). Each removed channel is replaced by its least-squares estimate from the others. All
 * taps of a kernel share that estimate, so they count as further outputs.
 */
final class CutLayer {

  /** This share of the Gram matrix's mean diagonal is added to its diagonal. */
  private static final double RIDGE = 1e-4;

  /**
   * The smallest ridge. It outweighs the rounding of the sums, which would otherwise ruin the Gram
   * matrix of a layer whose inputs are nearly 0.
   */
  private static final double LEAST_RIDGE = 1e-5;

  /**
   * The matrices that removing a channel updates, with one row for each input channel. A bias is
   * one more channel.
   *
   * @param columns the weights that read each channel, tap after tap
   * @param weighted {@code columns} times the outputs' matrix from {@link ErrorWeights}
   * @param inverse the inverse of the input's Gram matrix
   */
  @SuppressWarnings("ArrayRecordComponent") // never compared
  record Inputs(double[][] columns, double[][] weighted, double[][] inverse) {

    /** A copy with only some channels. */
    Inputs part(int[] channels) {
      return new Inputs(
          rows(channels, c -> columns[c].clone()),
          rows(channels, c -> weighted[c].clone()),
          rows(channels, c -> Arrays.stream(channels).mapToDouble(d -> inverse[c][d]).toArray()));
    }

    private static double[][] rows(int[] channels, IntFunction<double[]> row) {
      return Arrays.stream(channels).mapToObj(row).toArray(double[][]::new);
    }

    double error(int channel) {
      return Gram.dot(columns[channel], weighted[channel]) / inverse[channel][channel];
    }

    void remove(int channel) {
      double[] factors = new double[columns.length]; // -1 for the channel itself
      Arrays.setAll(factors, c -> -inverse[c][channel] / inverse[channel][channel]);
      for (double[][] matrix : List.of(columns, weighted, inverse)) {
        double[] row = matrix[channel].clone();
        for (int c = 0; c < factors.length; c++) {
          Gram.addScaled(matrix[c], factors[c], row);
        }
      }
    }
  }

  private final Units.Layer layer;
  private final int[][] places;
  private final double[][] errorWeights;
  private final Inputs inputs;

  /** The index of each unit among the layer's inputs, and among its outputs. */
  private final Map<Integer, Integer> channels;

  private final Map<Integer, Integer> rows;

  /**
   * @param gram the mean of x xᵀ over the layer's inputs x, with a 1 appended to x. It is changed
   *     in place
   * @param errorWeights the matrix G of the layer's outputs, from {@link ErrorWeights}
   */
  CutLayer(
      Units.Layer layer,
      ParameterLayout layout,
      float[] parameters,
      BitSet active,
      double[][] gram,
      double[][] errorWeights) {
    this.layer = layer;
    this.places = places(layer, layout);
    this.errorWeights = errorWeights;
    this.channels = indexes(layer.read());
    this.rows = indexes(layer.made());
    double[][] columns =
        Arrays.stream(places)
            .map(column -> Arrays.stream(column).mapToDouble(i -> parameters[i]).toArray())
            .toArray(double[][]::new);
    int[] used =
        IntStream.range(0, columns.length)
            .filter(c -> c == layer.read().length || active.get(layer.read()[c]))
            .toArray();
    double trace = Arrays.stream(used).mapToDouble(c -> gram[c][c]).reduce(0, Double::sum);
    double ridge = Math.max(LEAST_RIDGE, RIDGE * trace / used.length);
    Arrays.stream(used).forEach(c -> gram[c][c] += ridge);
    double[][] weighted = new double[columns.length][columns[0].length];
    int outputs = errorWeights.length;
    for (int c = 0; c < columns.length; c++) {
      for (int i = 0; i < columns[c].length; i++) {
        Gram.addScaled(weighted[c], i - i % outputs, columns[c][i], errorWeights[i % outputs]);
      }
    }
    this.inputs = new Inputs(columns, weighted, Gram.inverse(gram, used, 0));
  }

  private static Map<Integer, Integer> indexes(int[] units) {
    Map<Integer, Integer> indexes = new HashMap<>();
    IntStream.range(0, units.length).forEach(i -> indexes.putIfAbsent(units[i], i));
    return indexes;
  }

  /**
   * Where the weights are in the layout, by input channel, tap and output. The bias takes part only
   * with a single tap, because a constant would be wrong where a wider kernel covers the padding.
   */
  private static int[][] places(Units.Layer layer, ParameterLayout layout) {
    int channels = layer.read().length;
    int outputs = layer.made().length;
    int taps = layer.kernel();
    int first = layout.find(layer.name(), Role.WEIGHT).orElseThrow().offset();
    Optional<ParameterTensor> bias = layout.find(layer.name(), Role.BIAS).filter(_ -> taps == 1);
    int[][] places = new int[channels + (bias.isPresent() ? 1 : 0)][taps * outputs];
    for (int c = 0; c < channels; c++) {
      int column = first + c * taps;
      Arrays.setAll(places[c], i -> column + i % outputs * channels * taps + i / outputs);
    }
    bias.ifPresent(tensor -> Arrays.setAll(places[channels], row -> tensor.offset() + row));
    return places;
  }

  boolean reads(int unit) {
    return channels.containsKey(unit);
  }

  /** The error in the logits if this layer loses one input. */
  double error(int unit) {
    return inputs.error(channels.get(unit));
  }

  /** A copy of the matrices for some inputs, in their order, on which to try removals. */
  Inputs trial(int[] units) {
    return inputs.part(Arrays.stream(units).map(channels::get).toArray());
  }

  /** Removes those of the units that are inputs or outputs of this layer. */
  void remove(List<Integer> units) {
    for (int unit : units) {
      if (reads(unit)) {
        inputs.remove(channels.get(unit));
      }
      if (rows.containsKey(unit)) {
        removeOutput(rows.get(unit));
      }
    }
  }

  private void removeOutput(int row) {
    for (int c = 0; c < places.length; c++) {
      for (int tap = 0; tap < layer.kernel(); tap++) {
        int from = tap * errorWeights.length;
        Gram.addScaled(inputs.weighted[c], from, -inputs.columns[c][from + row], errorWeights[row]);
        inputs.columns[c][from + row] = 0;
      }
    }
  }

  void store(float[] parameters) {
    for (int c = 0; c < places.length; c++) {
      for (int row = 0; row < places[c].length; row++) {
        parameters[places[c][row]] = (float) inputs.columns[c][row];
      }
    }
  }
}
