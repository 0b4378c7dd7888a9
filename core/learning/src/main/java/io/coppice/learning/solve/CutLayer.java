package io.coppice.learning.solve;

import static io.coppice.learning.solve.CuttableChannels.BLOCK;

import io.coppice.common.model.ParameterLayout;
import io.coppice.common.model.ParameterTensor;
import io.coppice.common.model.ParameterTensor.Role;
import io.coppice.pruning.Units;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.BitSet;
import java.util.Collections;
import java.util.Comparator;
import java.util.List;
import java.util.Optional;
import java.util.stream.IntStream;

/**
 * Removes input channels from one layer, by the layer-wise Optimal Brain Surgeon (Dong, Chen and
 * Pan, 2017). Each removed channel is replaced by its least-squares estimate from the others.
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
   * A candidate block of channels to remove together, and the mean squared error that this causes
   * in the logits.
   */
  record Offer(List<Integer> units, double error) {}

  /**
   * The matrices that removing a channel updates, with one row for each input channel. A bias is
   * one more channel.
   *
   * @param columns the weights that read each channel
   * @param weighted {@code columns} times the outputs' matrix from {@link ErrorWeights}
   * @param inverse the inverse of the input's Gram matrix
   */
  @SuppressWarnings("ArrayRecordComponent") // never compared
  private record Inputs(double[][] columns, double[][] weighted, double[][] inverse) {

    Inputs copy() {
      return new Inputs(copy(columns), copy(weighted), copy(inverse));
    }

    private static double[][] copy(double[][] matrix) {
      return Arrays.stream(matrix).map(double[]::clone).toArray(double[][]::new);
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

  /** Caches {@link #offers(CuttableChannels, BitSet)} until the layer changes. */
  private Optional<List<Offer>> offers = Optional.empty();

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
    this.inputs =
        new Inputs(columns, Gram.product(columns, errorWeights), Gram.inverse(gram, used, 0));
  }

  /** Where the weights are in the layout, by input channel and output. */
  private static int[][] places(Units.Layer layer, ParameterLayout layout) {
    int channels = layer.read().length;
    int first = layout.find(layer.name(), Role.WEIGHT).orElseThrow().offset();
    Optional<ParameterTensor> bias = layout.find(layer.name(), Role.BIAS);
    int[][] places = new int[channels + (bias.isPresent() ? 1 : 0)][layer.made().length];
    for (int c = 0; c < channels; c++) {
      int column = first + c;
      Arrays.setAll(places[c], row -> column + row * channels);
    }
    bias.ifPresent(tensor -> Arrays.setAll(places[channels], row -> tensor.offset() + row));
    return places;
  }

  /**
   * For each group of input channels with more than one block left, the block whose removal causes
   * the least error.
   */
  List<Offer> offers(CuttableChannels channels, BitSet active) {
    if (offers.isEmpty()) {
      offers =
          Optional.of(
              channels.groups(layer).stream()
                  .map(group -> Arrays.stream(group.units()).filter(active::get).toArray())
                  .filter(left -> left.length > BLOCK)
                  .map(this::offer)
                  .toList());
    }
    return offers.orElseThrow();
  }

  private Offer offer(int[] candidates) {
    List<Integer> left =
        new ArrayList<>(Arrays.stream(candidates).mapToObj(u -> find(layer.read(), u)).toList());
    List<Integer> units = new ArrayList<>();
    Inputs trial = inputs.copy();
    double error = 0;
    do {
      Integer cheapest = Collections.min(left, Comparator.comparingDouble(trial::error));
      error += trial.error(cheapest);
      trial.remove(cheapest);
      left.remove(cheapest);
      units.add(layer.read()[cheapest]);
    } while (left.size() % BLOCK != 0);
    return new Offer(units, error);
  }

  /** Removes those of the units that are inputs or outputs of this layer. */
  void remove(List<Integer> units) {
    for (int unit : units) {
      int channel = find(layer.read(), unit);
      int row = find(layer.made(), unit);
      if (channel >= 0) {
        inputs.remove(channel);
      }
      for (int c = 0; row >= 0 && c < places.length; c++) {
        Gram.addScaled(inputs.weighted[c], -inputs.columns[c][row], errorWeights[row]);
        inputs.columns[c][row] = 0;
      }
      if (channel >= 0 || row >= 0) {
        offers = Optional.empty();
      }
    }
  }

  private static int find(int[] units, int unit) {
    return IntStream.range(0, units.length).filter(i -> units[i] == unit).findFirst().orElse(-1);
  }

  void store(float[] parameters) {
    for (int c = 0; c < places.length; c++) {
      for (int row = 0; row < places[c].length; row++) {
        parameters[places[c][row]] = (float) inputs.columns[c][row];
      }
    }
  }
}
