package io.coppice.learning.solve;

import io.coppice.data.Dataset;
import io.coppice.engine.model.Mask;
import io.coppice.engine.model.ParameterTensor;
import io.coppice.engine.model.ParameterTensor.Role;
import io.coppice.engine.nn.LayerSpec;
import io.coppice.engine.nn.LayerStack;
import io.coppice.pruning.UnitMasks;
import io.coppice.pruning.Units;
import java.nio.DoubleBuffer;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.BitSet;
import java.util.Collections;
import java.util.Comparator;
import java.util.List;
import java.util.Set;
import java.util.stream.Collectors;
import java.util.stream.IntStream;
import java.util.stream.Stream;

/**
 * Cuts input channels of pointwise convolutions, and changes the other weights to make up for them.
 * This is the layer-wise Optimal Brain Surgeon (Dong, Chen and Pan, 2017) for whole channels.
 */
/*
 * The sums are one Gram matrix per layer: that of its input with a 1 appended, as a mean over the
 * positions of each image. The weights of a cut channel become 0, which gives the mask.
 */
public final class ChannelSurgeon implements Solver {

  /** Narrower layers have few weights, and no channel to spare. */
  public static final int NARROWEST = 64;

  /** The sums of a layer grow with the square of its channels: 4 MB for so many. */
  public static final int WIDEST = 1024;

  /** Runtimes compute channels in blocks of this size. */
  private static final int BLOCK = 8;

  private static final double RIDGE = 1e-4;

  private final LayerStack stack;
  private final double density;
  private final List<Units.Layer> layers;

  /**
   * @param density in (0, 1). Layers keep its square root of their input channels, so one between
   *     two cuts keeps this share of its weights
   */
  public ChannelSurgeon(LayerStack stack, double density) {
    this.stack = stack;
    this.density = density;
    this.layers = layers(stack);
  }

  /** The layers whose input channels can be cut. No other layer may need these channels. */
  public static List<Units.Layer> layers(LayerStack stack) {
    Units units = Units.of(stack);
    int[] readers = new int[units.count()];
    Stream.concat(
            units.layers().stream().map(Units.Layer::read),
            units.groups().stream().filter(Units.Group::fixed).map(Units.Group::units))
        .flatMapToInt(Arrays::stream)
        .forEach(unit -> readers[unit]++);
    Set<String> pointwise =
        stack.parameterised().stream()
            .map(LayerStack.Placed::layer)
            .filter(layer -> layer instanceof LayerSpec.Convolution own && own.isPointwise())
            .map(LayerSpec.Parameterised::name)
            .collect(Collectors.toSet());
    return units.layers().stream()
        .filter(layer -> pointwise.contains(layer.name()))
        .filter(layer -> layer.read().length >= NARROWEST && layer.read().length <= WIDEST)
        .filter(layer -> Arrays.stream(layer.read()).allMatch(unit -> readers[unit] == 1))
        .toList();
  }

  @Override
  public int length() {
    return layers.stream()
        .mapToInt(layer -> Gram.length(layer.read().length + 1))
        .reduce(0, Math::addExact);
  }

  @Override
  public double[] sums(Dataset images, float[] parameters, Mask mask) {
    List<Gram> grams = layers.stream().map(layer -> new Gram(layer.read().length + 1)).toList();
    try (ForwardPass pass = new ForwardPass(stack, parameters, mask)) {
      for (int image = 0; image < images.size(); image++) {
        pass.run(images, image);
        for (int l = 0; l < layers.size(); l++) {
          addPositions(
              grams.get(l), pass.input(weight(layers.get(l))), layers.get(l).read().length);
        }
      }
    }
    DoubleBuffer sums = DoubleBuffer.allocate(length());
    grams.forEach(gram -> gram.write(sums));
    return sums.array();
  }

  private static void addPositions(Gram gram, float[] maps, int channels) {
    int positions = maps.length / channels;
    double[] input = new double[channels + 1];
    input[channels] = 1;
    for (int position = 0; position < positions; position++) {
      for (int c = 0; c < channels; c++) {
        input[c] = maps[c * positions + position];
      }
      gram.add(input, 1.0 / positions);
    }
  }

  private ParameterTensor weight(Units.Layer layer) {
    return stack.layout().find(layer.name(), Role.WEIGHT).orElseThrow();
  }

  @Override
  public float[] solve(double[] sums, float[] before, Mask mask) {
    float[] parameters = mask.appliedTo(before);
    BitSet active = new UnitMasks(Units.of(stack), stack.layout()).active(mask);
    int at = sums.length;
    // From the last layer, so that each one knows which of its outputs still matter.
    for (Units.Layer layer : layers.reversed()) {
      int size = layer.read().length + 1;
      at -= Gram.length(size);
      cut(layer, Gram.read(DoubleBuffer.wrap(sums).position(at), size), active, parameters);
    }
    return parameters;
  }

  private void cut(Units.Layer layer, double[][] gram, BitSet active, float[] parameters) {
    int channels = layer.read().length;
    int[][] places = places(layer, active);
    double[][] columns =
        Arrays.stream(places)
            .map(column -> Arrays.stream(column).mapToDouble(i -> parameters[i]).toArray())
            .toArray(double[][]::new);
    int[] used =
        IntStream.range(0, columns.length)
            .filter(c -> c == channels || active.get(layer.read()[c]))
            .toArray();
    double[][] inverse = Gram.inverse(gram, used, RIDGE);
    List<Integer> left =
        new ArrayList<>(Arrays.stream(used).filter(c -> c < channels).boxed().toList());
    int wanted = BLOCK * Math.max(1, (int) (Math.sqrt(density) * channels / BLOCK));
    while (left.size() > wanted) {
      Comparator<Integer> error =
          Comparator.comparingDouble(c -> Gram.dot(columns[c], columns[c]) / inverse[c][c]);
      Integer cheapest = Collections.min(left, error.thenComparing(c -> c));
      remove(cheapest, columns, inverse);
      left.remove(cheapest);
      active.clear(layer.read()[cheapest]);
    }
    Arrays.fill(parameters, weight(layer).offset(), weight(layer).end(), 0);
    for (int c = 0; c < places.length; c++) {
      for (int row = 0; row < places[c].length; row++) {
        parameters[places[c][row]] = (float) columns[c][row];
      }
    }
  }

  /** Where the weights of active outputs are, by input channel. A bias is one more channel. */
  private int[][] places(Units.Layer layer, BitSet active) {
    int channels = layer.read().length;
    int first = weight(layer).offset();
    int[] rows =
        IntStream.range(0, layer.made().length)
            .filter(row -> active.get(layer.made()[row]))
            .toArray();
    return Stream.concat(
            IntStream.range(0, channels)
                .mapToObj(c -> Arrays.stream(rows).map(row -> first + row * channels + c)),
            stack.layout().find(layer.name(), Role.BIAS).stream()
                .map(bias -> Arrays.stream(rows).map(row -> bias.offset() + row)))
        .map(IntStream::toArray)
        .toArray(int[][]::new);
  }

  /** Replaces a channel with its least-squares estimate from the others. */
  private static void remove(int channel, double[][] columns, double[][] inverse) {
    double[] weights = columns[channel].clone();
    double[] row = inverse[channel].clone();
    for (int c = 0; c < columns.length; c++) {
      double factor = -inverse[c][channel] / row[channel]; // -1 for the channel itself
      Gram.addScaled(columns[c], factor, weights);
      Gram.addScaled(inverse[c], factor, row);
    }
  }
}
