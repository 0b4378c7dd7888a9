package io.coppice.engine.nn;

import static io.coppice.common.Preconditions.checkArgument;
import static io.coppice.common.Preconditions.illegal;

import io.coppice.common.model.ParameterLayout;
import io.coppice.common.model.ParameterTensor;
import io.coppice.common.random.SplitMix64;
import java.util.List;
import java.util.function.DoubleSupplier;
import java.util.stream.Stream;

/**
 * Describes a layer by its parameters and the shape of its output, but does not compute it. To add
 * a kind of layer, add a record here, and its computation in {@code engine.ChainBuilder}.
 */
public sealed interface LayerSpec {

  /**
   * The shape of the layer's output. Many layers keep that of their input.
   *
   * @throws IllegalArgumentException if the input is too small, or has the wrong rank
   */
  default Shape output(Shape input) {
    return input;
  }

  /** A layer with parameters of its own. */
  sealed interface Parameterised extends LayerSpec {

    /** The layer's name in the parameter layout, unique in its network. */
    String name();

    /** Whether a mask may switch off single weights of the layer. */
    boolean prunable();

    /** Adds the layer's tensors, the weight before the bias. */
    void addTo(ParameterLayout.Builder layout, Shape input);

    /**
     * The initial values of one of the layer's tensors, in row-major order.
     *
     * @param role which tensor
     * @param random the tensor's own stream of random numbers
     */
    DoubleSupplier initialValues(ParameterTensor.Role role, Shape input, SplitMix64 random);
  }

  /** A layer whose outputs are sums of products of inputs and weights, and a bias if it has one. */
  sealed interface Weighted extends Parameterised {

    Initialisation initialisation();

    /** Whether every output channel or feature has a bias. */
    boolean bias();

    /** Returns a copy with or without a bias, and with other initial weights. */
    default Weighted with(boolean hasBias, Initialisation weights) {
      return switch (this) {
        case Linear own -> new Linear(name(), own.outputs, hasBias, weights);
        case Convolution own ->
            new Convolution(
                name(), own.outputs, own.rows, own.columns, hasBias, own.prunable, weights);
        case DepthwiseConvolution own ->
            new DepthwiseConvolution(name(), own.rows, own.columns, hasBias, weights);
        case GroupedConvolution own ->
            new GroupedConvolution(
                name(), own.outputs, own.groups, own.rows, own.columns, hasBias, weights);
      };
    }

    /** Returns a copy with or without a bias. */
    default Weighted withBias(boolean hasBias) {
      return with(hasBias, initialisation());
    }

    @Override
    default boolean prunable() {
      return true;
    }

    /** Number of input values that go into one output. */
    default int fanIn(Shape input) {
      return weightShape(input).stream().skip(1).reduce(1, Math::multiplyExact);
    }

    /** Number of outputs that one input value goes into, ignoring strides and borders. */
    int fanOut();

    List<Integer> weightShape(Shape input);

    @Override
    default void addTo(ParameterLayout.Builder layout, Shape input) {
      List<Integer> shape = weightShape(input);
      layout.add(name(), ParameterTensor.Role.WEIGHT, shape, prunable());
      if (bias()) {
        layout.bias(name(), shape.getFirst());
      }
    }

    /**
     * Weights as {@link #initialisation} says; biases uniform in (-1/sqrt(fan in), 1/sqrt(fan in)).
     */
    @Override
    default DoubleSupplier initialValues(
        ParameterTensor.Role role, Shape input, SplitMix64 random) {
      int fanIn = fanIn(input);
      return role == ParameterTensor.Role.WEIGHT
          ? initialisation().weights(fanIn, fanOut(), random)
          : KaimingUniform.uniform(1 / Math.sqrt(fanIn), random);
    }
  }

  /**
   * A convolution.
   *
   * @param outputs output channels, at least 1
   * @param rows how the kernel moves from row to row
   * @param columns how it moves from column to column
   */
  record Convolution(
      String name,
      int outputs,
      Axis rows,
      Axis columns,
      boolean bias,
      boolean prunable,
      Initialisation initialisation)
      implements Weighted {

    public Convolution {
      checkOutputs(name, outputs);
    }

    /** A convolution with a square kernel, and the same stride and padding in both directions. */
    public Convolution(
        String name,
        int outputs,
        int kernel,
        int stride,
        int padding,
        boolean bias,
        boolean prunable,
        Initialisation initialisation) {
      this(
          name,
          outputs,
          new Axis(kernel, stride, padding),
          new Axis(kernel, stride, padding),
          bias,
          prunable,
          initialisation);
    }

    /** Whether this is a 1 x 1 convolution with stride 1 and no padding. */
    public boolean isPointwise() {
      return rows.equals(Axis.SINGLE) && columns.equals(Axis.SINGLE);
    }

    /** Returns a copy with another number of output channels. */
    public Convolution withOutputs(int others) {
      return new Convolution(name, others, rows, columns, bias, prunable, initialisation);
    }

    /** A prunable convolution with a square kernel, stride 1 and a bias. */
    public Convolution(
        String name, int outputs, int kernel, int padding, Initialisation initialisation) {
      this(name, outputs, kernel, 1, padding, true, true, initialisation);
    }

    @Override
    public Shape output(Shape input) {
      return convolved(name, input, outputs, rows, columns);
    }

    @Override
    public int fanOut() {
      return outputs * rows.size() * columns.size();
    }

    @Override
    public List<Integer> weightShape(Shape input) {
      return List.of(outputs, input.channels(), rows.size(), columns.size());
    }
  }

  /**
   * A convolution with one kernel per channel: an output channel only sees its own input channel.
   * Prunable.
   *
   * @param rows how the kernels move from row to row
   * @param columns how they move from column to column
   */
  record DepthwiseConvolution(
      String name, Axis rows, Axis columns, boolean bias, Initialisation initialisation)
      implements Weighted {

    @Override
    public Shape output(Shape input) {
      return convolved(name, input, input.channels(), rows, columns);
    }

    @Override
    public int fanOut() {
      return rows.size() * columns.size();
    }

    @Override
    public List<Integer> weightShape(Shape input) {
      return List.of(input.channels(), 1, rows.size(), columns.size());
    }
  }

  /**
   * A convolution whose channels form groups: an output only sees the inputs of its own group.
   * Prunable.
   *
   * @param groups divides the numbers of inputs and outputs
   */
  record GroupedConvolution(
      String name,
      int outputs,
      int groups,
      Axis rows,
      Axis columns,
      boolean bias,
      Initialisation initialisation)
      implements Weighted {

    public GroupedConvolution {
      checkOutputs(name, outputs);
    }

    @Override
    public Shape output(Shape input) {
      checkArgument(
          groups >= 1 && input.channels() % groups == 0 && outputs % groups == 0,
          "layer %s cannot divide %d inputs and %d outputs into %d groups",
          name,
          input.channels(),
          outputs,
          groups);
      return convolved(name, input, outputs, rows, columns);
    }

    @Override
    public int fanOut() {
      return outputs / groups * rows.size() * columns.size();
    }

    @Override
    public List<Integer> weightShape(Shape input) {
      return List.of(outputs, input.channels() / groups, rows.size(), columns.size());
    }
  }

  /**
   * A fully connected layer. Prunable.
   *
   * @param outputs output features, at least 1
   */
  record Linear(String name, int outputs, boolean bias, Initialisation initialisation)
      implements Weighted {

    public Linear {
      checkOutputs(name, outputs);
    }

    /** Returns a copy with another number of output features. */
    public Linear withOutputs(int others) {
      return new Linear(name, others, bias, initialisation);
    }

    /** A layer with a bias. */
    public Linear(String name, int outputs, Initialisation initialisation) {
      this(name, outputs, true, initialisation);
    }

    @Override
    public Shape output(Shape input) {
      checkArgument(input.positions() == 1, "layer %s needs a flat input, not %s", name, input);
      return new Shape(outputs, 1, 1);
    }

    @Override
    public int fanOut() {
      return outputs;
    }

    @Override
    public List<Integer> weightShape(Shape input) {
      return List.of(outputs, input.channels());
    }
  }

  /** A layer that brings values to mean 0 and variance 1, and then scales them. Not prunable. */
  sealed interface Normalisation extends Parameterised {

    @Override
    default boolean prunable() {
      return false;
    }

    /** Starts as the identity: scale and running variance are 1, bias and running mean are 0. */
    @Override
    default DoubleSupplier initialValues(
        ParameterTensor.Role role, Shape input, SplitMix64 random) {
      return switch (role) {
        case WEIGHT, RUNNING_VARIANCE -> () -> 1;
        case BIAS, RUNNING_MEAN -> () -> 0;
      };
    }
  }

  /**
   * Batch normalisation of every channel (Ioffe and Szegedy, "Batch Normalization", 2015): {@code
   * scale x (x - mean) / sqrt(variance + epsilon) + bias}.
   *
   * <p>Training uses the mean and the biased variance of the channel's values in the batch, at
   * least 2 of them. The running statistics follow: {@code running = (1 - momentum) x running +
   * momentum x batch}, with the batch's unbiased variance. Inference uses the running statistics.
   * They have no gradient, but count as parameters, so they are aggregated like the weights.
   *
   * @param epsilon added to the variance
   * @param momentum share of a batch in the running statistics
   */
  record BatchNorm(String name, double epsilon, double momentum) implements Normalisation {

    /** Creates the layer with PyTorch's default epsilon and momentum. */
    public BatchNorm(String name) {
      this(name, 1e-5, 0.1);
    }

    @Override
    public void addTo(ParameterLayout.Builder layout, Shape input) {
      layout
          .unprunableWeight(name, List.of(input.channels()))
          .bias(name, input.channels())
          .runningStatistics(name, input.channels());
    }
  }

  /**
   * Normalisation of every sample by its own mean and variance, with a scale and a bias for each of
   * its values (Ba et al., "Layer Normalization", 2016).
   *
   * @param epsilon added to the variance
   */
  record LayerNorm(String name, double epsilon) implements Normalisation {

    @Override
    public void addTo(ParameterLayout.Builder layout, Shape input) {
      layout.unprunableWeight(name, List.of(input.size())).bias(name, input.size());
    }
  }

  /**
   * Normalisation of every sample by the means and variances of groups of neighbouring channels,
   * with a scale and a bias for each channel (Wu and He, "Group Normalization", 2018).
   *
   * @param groups the number of groups, which must divide the number of channels
   * @param epsilon added to the variance
   */
  record GroupNorm(String name, int groups, double epsilon) implements Normalisation {

    @Override
    public Shape output(Shape input) {
      checkArgument(
          groups >= 1 && input.channels() % groups == 0,
          "layer %s cannot divide %d channels into %d groups",
          name,
          input.channels(),
          groups);
      return input;
    }

    @Override
    public void addTo(ParameterLayout.Builder layout, Shape input) {
      layout.unprunableWeight(name, List.of(input.channels())).bias(name, input.channels());
    }
  }

  /** max(x, 0). */
  record Relu() implements LayerSpec {}

  /**
   * An element-wise activation function.
   *
   * @param a the function's first parameter; 0 if it has none
   * @param b the function's second parameter; 0 if it has none
   */
  record Activation(ActivationFunction curve, double a, double b) implements LayerSpec {

    /** A function without parameters. */
    public Activation(ActivationFunction curve) {
      this(curve, 0, 0);
    }
  }

  /**
   * {@code factor * x + shift}, with constants for each channel or feature: how a network scales
   * its input.
   */
  record Scaling(List<Float> factors, List<Float> shifts) implements LayerSpec {

    public Scaling {
      factors = List.copyOf(factors);
      shifts = List.copyOf(shifts);
      checkArgument(
          Stream.concat(factors.stream(), shifts.stream()).allMatch(Float::isFinite),
          "the network scales by a constant that is not finite, or divides by 0");
    }

    @Override
    public Shape output(Shape input) {
      checkArgument(
          factors.size() == input.channels() && shifts.size() == input.channels(),
          "%d factors do not fit %d channels",
          factors.size(),
          input.channels());
      return input;
    }
  }

  /** Max-pooling. Pixels of the padding are never the maximum. */
  record MaxPool(Axis rows, Axis columns) implements LayerSpec {

    /** Pools square windows, with the same stride and padding in both directions. */
    public MaxPool(int size, int stride, int padding) {
      this(new Axis(size, stride, padding), new Axis(size, stride, padding));
    }

    /** Pools square windows that do not overlap, without padding. */
    public MaxPool(int size) {
      this(size, size, 0);
    }

    @Override
    public Shape output(Shape input) {
      return pooled(input, rows, columns);
    }
  }

  /**
   * Average pooling.
   *
   * @param countPadding whether pixels of the padding count, as zeros
   */
  record AveragePool(Axis rows, Axis columns, boolean countPadding) implements LayerSpec {

    @Override
    public Shape output(Shape input) {
      return pooled(input, rows, columns);
    }
  }

  /** Averages each channel over all its pixels. */
  record GlobalAveragePool() implements LayerSpec {

    @Override
    public Shape output(Shape input) {
      return new Shape(input.channels(), 1, 1);
    }
  }

  /** Channels, rows and columns as one vector of features. The channel varies slowest. */
  record Flatten() implements LayerSpec {

    @Override
    public Shape output(Shape input) {
      return new Shape(input.size(), 1, 1);
    }
  }

  /** A layer whose every output is one of the inputs, or 0. */
  sealed interface Rearrangement extends LayerSpec {

    /**
     * Index of the input value that an output value takes, in row-major order. No input goes into
     * two outputs.
     *
     * @return -1 for an output that is always 0
     */
    int source(Shape input, int output);
  }

  /** Gives the values another shape, and keeps their row-major order. */
  record Reshape(Shape output) implements Rearrangement {

    @Override
    public Shape output(Shape input) {
      checkArgument(input.size() == output.size(), "%s values cannot become %s", input, output);
      return output;
    }

    @Override
    public int source(Shape input, int output) {
      return output;
    }
  }

  /**
   * Permutes the axes. Axis 0 is the channels, 1 the rows, and 2 the columns.
   *
   * @param channels the input's axis that becomes that of the channels
   * @param rows the input's axis that becomes that of the rows
   * @param columns the input's axis that becomes that of the columns
   */
  record Transpose(int channels, int rows, int columns) implements Rearrangement {

    public Transpose {
      checkArgument(
          List.of(channels, rows, columns).containsAll(List.of(0, 1, 2)),
          "%d, %d, %d is not an order of three axes",
          channels,
          rows,
          columns);
    }

    /** Whether this transposition is the inverse of the other. */
    public boolean undoes(Transpose other) {
      int[] before = {other.channels, other.rows, other.columns};
      return before[channels] == 0 && before[rows] == 1 && before[columns] == 2;
    }

    @Override
    public Shape output(Shape input) {
      int[] sizes = {input.channels(), input.height(), input.width()};
      return new Shape(sizes[channels], sizes[rows], sizes[columns]);
    }

    @Override
    public int source(Shape input, int output) {
      Shape out = output(input);
      int[] place = new int[3];
      place[channels] = output / out.positions();
      place[rows] = output / out.width() % out.height();
      place[columns] = output % out.width();
      return (place[0] * input.height() + place[1]) * input.width() + place[2];
    }
  }

  /** Pads every map with rows and columns of zeros. None of the four counts may be negative. */
  record Pad(int top, int bottom, int left, int right) implements Rearrangement {

    @Override
    public Shape output(Shape input) {
      return new Shape(
          input.channels(),
          Math.addExact(Math.addExact(top, input.height()), bottom),
          Math.addExact(Math.addExact(left, input.width()), right));
    }

    @Override
    public int source(Shape input, int output) {
      Shape out = output(input);
      int y = output / out.width() % out.height() - top;
      int x = output % out.width() - left;
      boolean inside = y >= 0 && y < input.height() && x >= 0 && x < input.width();
      return inside ? (output / out.positions() * input.height() + y) * input.width() + x : -1;
    }
  }

  /**
   * Expands the single logit z of a binary classifier to two logits, 0 and z. Their softmax gives
   * the sigmoid of z, so no other code needs a special case for such classifiers.
   */
  record BinaryLogits() implements Rearrangement {

    @Override
    public Shape output(Shape input) {
      checkArgument(input.size() == 1, "a binary classifier has one logit, not %s", input);
      return new Shape(2, 1, 1);
    }

    @Override
    public int source(Shape input, int output) {
      return output - 1;
    }
  }

  /** A block of parallel branches that read the same input, and whose outputs are combined. */
  sealed interface Branching extends LayerSpec {

    /** The layers of each branch. A branch without layers passes the input on unchanged. */
    List<List<LayerSpec>> branches();

    /** Returns a copy of this block with other branches. */
    Branching withBranches(List<List<LayerSpec>> others);

    /**
     * The shape of the block's output.
     *
     * @param results the output shape of each branch
     */
    Shape joined(List<Shape> results);

    default List<LayerStack> stacks(Shape input) {
      return branches().stream().map(layers -> new LayerStack(input, layers)).toList();
    }

    @Override
    default Shape output(Shape input) {
      return joined(stacks(input).stream().map(LayerStack::output).toList());
    }
  }

  /**
   * {@code body(x) + shortcut(x)} (He et al., "Deep Residual Learning for Image Recognition",
   * 2016).
   *
   * @param shortcut empty for the identity
   */
  record Residual(List<LayerSpec> body, List<LayerSpec> shortcut) implements Branching {

    public Residual {
      body = List.copyOf(body);
      shortcut = List.copyOf(shortcut);
    }

    @Override
    public List<List<LayerSpec>> branches() {
      return List.of(body, shortcut);
    }

    @Override
    public Residual withBranches(List<List<LayerSpec>> others) {
      return new Residual(others.getFirst(), others.getLast());
    }

    @Override
    public Shape joined(List<Shape> results) {
      if (!results.getFirst().equals(results.getLast())) {
        throw illegal(
            "the body of a residual block makes %s, but its shortcut %s",
            results.getFirst(), results.getLast());
      }
      return results.getFirst();
    }
  }

  /**
   * {@code body(x) * gate(x)}, such as squeeze and excitation (Hu et al., "Squeeze-and-Excitation
   * Networks", 2018).
   *
   * @param gate makes a factor for every value, or one for every channel
   */
  record Gated(List<LayerSpec> body, List<LayerSpec> gate) implements Branching {

    public Gated {
      body = List.copyOf(body);
      gate = List.copyOf(gate);
    }

    @Override
    public List<List<LayerSpec>> branches() {
      return List.of(body, gate);
    }

    @Override
    public Gated withBranches(List<List<LayerSpec>> others) {
      return new Gated(others.getFirst(), others.getLast());
    }

    @Override
    public Shape joined(List<Shape> results) {
      Shape values = results.getFirst();
      Shape factors = results.getLast();
      checkArgument(
          factors.equals(values) || factors.equals(new Shape(values.channels(), 1, 1)),
          "factors of %s do not fit values of %s",
          factors,
          values);
      return values;
    }
  }

  /** Concatenates the outputs of all branches along the channel axis. */
  record Concatenation(List<List<LayerSpec>> branches) implements Branching {

    public Concatenation {
      branches = branches.stream().map(List::copyOf).toList();
    }

    @Override
    public Concatenation withBranches(List<List<LayerSpec>> others) {
      return new Concatenation(others);
    }

    @Override
    public Shape joined(List<Shape> results) {
      Shape first = results.getFirst();
      int channels = results.stream().mapToInt(Shape::channels).reduce(0, Math::addExact);
      checkArgument(
          results.stream().noneMatch(r -> !r.equals(first.withChannels(r.channels()))),
          "maps of different sizes are not joined: %s",
          results);
      return first.withChannels(channels);
    }
  }

  private static Shape convolved(String name, Shape input, int outputs, Axis rows, Axis columns) {
    Shape output = windows(input, outputs, rows, columns);
    checkArgument(
        output.positions() != 0,
        "layer %s cannot convolve %d x %d pixels with a kernel of %d x %d",
        name,
        input.height(),
        input.width(),
        rows.span(),
        columns.span());
    return output;
  }

  private static Shape pooled(Shape input, Axis rows, Axis columns) {
    Shape output = windows(input, input.channels(), rows, columns);
    checkArgument(
        output.positions() != 0,
        "there are no windows of %d x %d in %d x %d pixels to pool",
        rows.span(),
        columns.span(),
        input.height(),
        input.width());
    checkArgument(
        rows.seesPixels(input.height()) && columns.seesPixels(input.width()),
        "a window of %d x %d would pool only padding",
        rows.span(),
        columns.span());
    return output;
  }

  private static Shape windows(Shape input, int channels, Axis rows, Axis columns) {
    return new Shape(channels, rows.windows(input.height()), columns.windows(input.width()));
  }

  private static void checkOutputs(String name, int outputs) {
    checkArgument(outputs >= 1, "Layer %s needs at least 1 output, not %d.", name, outputs);
  }
}
