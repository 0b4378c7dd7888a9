package io.coppice.learning.solve;

import io.coppice.common.model.Weights;
import io.coppice.data.Dataset;
import io.coppice.engine.nn.LayerSpec;
import io.coppice.engine.nn.LayerStack;
import io.coppice.pruning.CompactStack;
import java.nio.DoubleBuffer;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.List;
import java.util.Optional;
import java.util.function.Supplier;
import java.util.stream.IntStream;
import java.util.stream.Stream;

/**
 * Corrects one convolution of a network that has lost channels, so that its outputs come closer to
 * those of the uncut network. It regresses their difference on the layer's own outputs and a
 * constant, and folds the result into the weights. Earlier layers must be refitted first.
 */
/*
 * A definition states the length of the sums before anybody knows which channels stay. There is
 * room for about 70 % of them at once, and what remains is 0. If more stay, they are regressed in
 * bands. For each band, the sums are the Gram matrix of the outputs with a 1 appended, and then each
 * channel's difference times that vector. Both are means over the positions of each image.
 */
public final class LayerRefit implements Solver {

  /** Up to this width, a layer's sums grow with the square of its outputs; then only linearly. */
  private static final int WIDE = 200;

  /** This share of the Gram matrix's mean diagonal pulls the correction towards 0. */
  private static final double RIDGE = 1e-3;

  private final LayerStack stack;
  private final LayerSpec.Convolution layer;
  private final Supplier<Weights> uncut;

  /**
   * @param layer one of {@link #layers}
   * @param uncut the model before the cut; only {@link #sums} asks for it
   */
  public LayerRefit(LayerStack stack, LayerSpec.Convolution layer, Supplier<Weights> uncut) {
    this.stack = stack;
    this.layer = layer;
    this.uncut = uncut;
  }

  /**
   * The layers to refit, in their order: the convolutions from the first one that may lose inputs.
   * Those of a gate see only one position of each image, which is too little for a regression.
   */
  public static List<LayerSpec.Convolution> layers(CuttableChannels channels) {
    List<String> readers = channels.readers().stream().map(reader -> reader.name()).toList();
    return channels.stack().parameterised().stream()
        .dropWhile(placed -> !readers.contains(placed.layer().name()))
        .filter(placed -> placed.layer().output(placed.input()).positions() > 1)
        .flatMap(p -> p.layer() instanceof LayerSpec.Convolution own ? Stream.of(own) : null)
        .toList();
  }

  @Override
  public int length() {
    return layer.outputs() * (3 * Math.min(layer.outputs(), WIDE) / 4 + length(1));
  }

  private static int length(int band) {
    return Gram.length(band + 1) + band * (band + 1);
  }

  /** Splits channels evenly into the fewest bands whose sums fit. */
  private List<int[]> bands(int[] channels) {
    return IntStream.rangeClosed(1, channels.length)
        .mapToObj(count -> split(channels, count))
        .filter(bands -> bands.stream().mapToLong(band -> length(band.length)).sum() <= length())
        .findFirst()
        .orElseThrow();
  }

  private static List<int[]> split(int[] channels, int count) {
    return IntStream.range(0, count)
        .mapToObj(
            b ->
                Arrays.copyOfRange(
                    channels, b * channels.length / count, (b + 1) * channels.length / count))
        .toList();
  }

  @Override
  public double[] sums(Dataset images, Weights model) {
    CompactStack compact = CompactStack.of(stack, model.mask());
    int[] kept = compact.rows(layer.name());
    ForwardPass small =
        Prefix.of(compact.stack(), layer.name()).pass(compact.weights(model), images);
    ForwardPass large = Prefix.of(stack, layer.name()).pass(uncut.get(), images);
    List<Band> bands = new ArrayList<>();
    for (int[] rows : bands(kept)) {
      bands.add(new Band(Arrays.binarySearch(kept, rows[0]), rows));
    }
    for (int image = 0; image < images.size(); image++) {
      small.run(image);
      large.run(image);
      float[] outputs = small.output(layer.name());
      float[] found = small.output();
      float[] wanted = large.output();
      bands.forEach(band -> band.add(outputs, found, wanted));
    }
    DoubleBuffer sums = DoubleBuffer.allocate(length());
    for (Band band : bands) {
      band.gram.write(sums);
      Arrays.stream(band.products).forEach(sums::put);
    }
    return sums.array();
  }

  /** The sums of some neighbouring channels. */
  private final class Band {
    private final int first;
    private final int[] rows;
    private final Gram gram;
    private final double[][] products;

    /**
     * @param first the band's first channel in the small network
     * @param rows its channels in the uncut network
     */
    Band(int first, int[] rows) {
      this.first = first;
      this.rows = rows;
      this.gram = new Gram(rows.length + 1);
      this.products = new double[rows.length][rows.length + 1];
    }

    void add(float[] outputs, float[] found, float[] wanted) {
      int positions = wanted.length / layer.outputs();
      double[] vector = new double[rows.length + 1];
      vector[rows.length] = 1;
      for (int position = 0; position < positions; position++) {
        for (int c = 0; c < rows.length; c++) {
          vector[c] = outputs[(first + c) * positions + position];
        }
        gram.add(vector, 1.0 / positions);
        for (int c = 0; c < rows.length; c++) {
          double difference =
              wanted[rows[c] * positions + position] - found[(first + c) * positions + position];
          Gram.addScaled(products[c], difference / positions, vector);
        }
      }
    }
  }

  @Override
  public Weights solve(double[] sums, Weights before) {
    float[] parameters = before.dense();
    Optional<LayerSpec.BatchNorm> norm = Prefix.of(stack, layer.name()).normalisation();
    Filters filters = new Filters(stack.layout(), layer, norm, parameters);
    DoubleBuffer rest = DoubleBuffer.wrap(sums);
    for (int[] rows : bands(CompactStack.of(stack, before.mask()).rows(layer.name()))) {
      double[][] gram = Gram.read(rest, rows.length + 1);
      int[] used = IntStream.range(0, rows.length + (filters.hasBias() ? 1 : 0)).toArray();
      double[][] inverse = Gram.inverse(gram, used, RIDGE);
      // The last of these rows makes the constant 1, as the others make the layer's outputs.
      double[][] old = new double[rows.length + 1][];
      Arrays.setAll(old, c -> c < rows.length ? filters.read(rows[c]) : filters.constant());
      for (int c = 0; c < rows.length; c++) {
        double[] products = new double[rows.length + 1];
        rest.get(products);
        double[][] factors = {Gram.times(inverse, products)};
        filters.add(rows[c], Gram.product(factors, old)[0]);
      }
    }
    return Weights.ofDense(before.mask(), parameters);
  }
}
