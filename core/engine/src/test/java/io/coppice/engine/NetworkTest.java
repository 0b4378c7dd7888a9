package io.coppice.engine;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;
import static org.assertj.core.api.Assertions.fail;
import static org.assertj.core.api.Assertions.tuple;

import io.coppice.common.model.Mask;
import io.coppice.common.model.ParameterTensor;
import io.coppice.common.model.Weights;
import io.coppice.engine.kernels.GradientTarget;
import io.coppice.engine.kernels.Kernels;
import io.coppice.engine.nn.ActivationFunction;
import io.coppice.engine.nn.Architecture;
import io.coppice.engine.nn.Axis;
import io.coppice.engine.nn.InitialParameters;
import io.coppice.engine.nn.KaimingUniform;
import io.coppice.engine.nn.LayerSpec;
import io.coppice.engine.nn.LayerStack;
import io.coppice.engine.nn.ReferenceNetwork;
import io.coppice.engine.nn.Shape;
import io.coppice.engine.nn.TestNetworks;
import java.lang.reflect.Proxy;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.BitSet;
import java.util.List;
import java.util.Random;
import java.util.function.Consumer;
import java.util.function.DoubleSupplier;
import net.jqwik.api.Example;
import net.jqwik.api.ForAll;
import net.jqwik.api.Property;
import net.jqwik.api.constraints.IntRange;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.EnumSource;
import org.junit.jupiter.params.provider.ValueSource;

/**
 * Compares networks with the definition of their layers. Functions with kinks, such as ReLU and
 * max-pooling, get small whole numbers. Float arithmetic is exact on them, so rounding never moves
 * a value across a kink.
 */
class NetworkTest {

  private static final List<Kernels> KERNELS = List.of(Kernels.best(), Kernels.scalar());
  private static final KernelPolicy WITH_ND4J = new KernelPolicy(0.25, KernelPolicy.Nd4jUse.ALL);
  private static final double[] DENSITIES = {0.0, 0.02, 0.1, 0.3, 0.7, 1.0};
  private static final double[] DENSITIES_WITH_VARIANCE = {0.3, 0.7, 1.0};

  @Property(tries = 15, seed = "7")
  void plainNetworkMatchesTheReference(
      @ForAll @IntRange(min = 1, max = 5) int channels,
      @ForAll @IntRange(min = 6, max = 17) int height,
      @ForAll @IntRange(min = 6, max = 17) int width,
      @ForAll @IntRange(min = 1, max = 19) int filters,
      @ForAll @IntRange(min = 1, max = 5) int kernel,
      @ForAll @IntRange(min = 1, max = 2) int stride,
      @ForAll @IntRange(min = 0, max = 3) int padding,
      @ForAll @IntRange(min = 1, max = 3) int pool,
      @ForAll @IntRange(min = 1, max = 64) int batch,
      @ForAll long seed) {
    int side = (Math.min(height, width) + 2 * padding - kernel) / stride + 1;
    LayerStack stack =
        new LayerStack(
            new Shape(channels, height, width),
            List.of(
                new LayerSpec.Convolution(
                    "a", filters, kernel, stride, padding, true, true, KaimingUniform.DEFAULT),
                new LayerSpec.Relu(),
                side < 3 || pool < 3
                    ? new LayerSpec.MaxPool(Math.min(pool, side))
                    : new LayerSpec.MaxPool(3, 2, 1),
                new LayerSpec.Convolution("b", 4, 3, 2, KaimingUniform.DEFAULT),
                new LayerSpec.Convolution("c", 3, 3, 1, KaimingUniform.DEFAULT),
                new LayerSpec.Flatten(),
                new LayerSpec.Linear("d", 21, KaimingUniform.DEFAULT),
                new LayerSpec.Relu(),
                new LayerSpec.Linear("e", 3, KaimingUniform.DEFAULT)));
    Random random = new Random(seed);
    check(stack, batch, random, () -> random.nextInt(3) - 1, DENSITIES);
  }

  /** It has several tiles in ND4J, and its own path for a single sample. */
  @Example
  @net.jqwik.api.Tag("slow")
  void wideLinearLayerMatchesTheReference() {
    LayerStack stack =
        new LayerStack(
            new Shape(3, 1, 1),
            List.of(
                new LayerSpec.Flatten(),
                new LayerSpec.Linear("first", 1030, KaimingUniform.DEFAULT),
                new LayerSpec.Linear("a", 1025, KaimingUniform.DEFAULT)));
    Random random = new Random(1);
    check(stack, 5, random, () -> random.nextInt(3) - 1, new double[] {0.9});
    check(stack, 1, random, () -> random.nextInt(3) - 1, new double[] {0.9});
  }

  /** Its column indexes exceed two bytes. Each batch size takes other sparse kernels. */
  @ParameterizedTest
  @ValueSource(ints = {1, 4, 12, 20, 48})
  void sparseLinearLayerMayHaveAnyNumberOfInputs(int batch) {
    LayerStack stack =
        new LayerStack(
            new Shape(1, 1, 70_000),
            List.of(
                convolution("a", 1, 1, 1, 0, false),
                new LayerSpec.Flatten(),
                new LayerSpec.Linear("b", 2, KaimingUniform.DEFAULT)));
    Random random = new Random(batch);
    Mask mask = randomMask(stack, random, 0.001);
    DoubleSupplier values = () -> 1 + random.nextInt(2);
    Weights model = new Weights(mask, draw(values, mask.activeParameters()));
    float[] images = draw(values, batch * stack.input().size());
    float[] logitGradient = draw(values, batch * 2);
    ReferenceNetwork reference = new ReferenceNetwork(stack, model.dense());
    double[] logits = reference.forward(doubles(images));
    double[] gradient = reference.backward(doubles(logitGradient));
    float[] factors = factors(mask);
    Arrays.setAll(gradient, i -> gradient[i] * factors[i]);

    for (Kernels kernels : KERNELS) {
      for (boolean training : new boolean[] {false, true}) {
        Network network = Network.on(kernels, stack, batch, KernelPolicy.DEFAULT, training);
        network.load(model);
        assertThat(network.choices()).extracting(Network.LayerChoice::sparse).containsOnly(true);
        float[] actual = new float[logits.length];
        network.forward(images, actual);
        assertClose("logits", actual, logits);
        if (training) {
          network.train(logitGradient, -1, Collect.NOTHING);
          assertClose("gradient", model.with(network.activeDelta(model)).dense(), gradient);
        }
      }
    }
  }

  /** The second convolution writes whole vectors, but the first needs zeros after each row. */
  @ParameterizedTest
  @ValueSource(ints = {1, 4})
  void unpaddedConvolutionMayFollowAnother(int batch) {
    LayerStack stack =
        new LayerStack(
            new Shape(2, 9, 21),
            List.of(convolution("a", 2, 5, 1, 0, true), convolution("b", 2, 3, 1, 0, true)));
    Random random = new Random(batch);
    check(stack, batch, random, () -> random.nextInt(3) - 1, new double[] {1});
  }

  /** Only wide layers before a ReLU take their gradients from patches. */
  @Property(tries = 10, seed = "13")
  void gradientsFromPatchesMatchTheReference(
      @ForAll @IntRange(min = 1, max = 2) int stride,
      @ForAll @IntRange(min = 0, max = 2) int padding,
      @ForAll @IntRange(min = 1, max = 6) int batch,
      @ForAll long seed) {
    LayerStack stack =
        new LayerStack(
            new Shape(1, 4, 5),
            List.of(
                convolution("a", 13, 1, 1, 0, true),
                convolution("b", 35, 3, stride, padding, true),
                new LayerSpec.Relu()));
    Random random = new Random(seed);
    check(stack, batch, random, () -> random.nextInt(3) - 1, new double[] {0.1, 0.9, 1});
  }

  /** Tiles and strips begin in the middle of rows and of windows. */
  @ParameterizedTest
  @ValueSource(ints = {1, 2})
  void convolutionOfSeveralTilesMatchesTheReference(int stride) {
    LayerStack stack =
        new LayerStack(
            new Shape(1, 11 * stride, 7 * stride),
            List.of(convolution("a", 61, 1, 1, 0, true), convolution("b", 3, 3, stride, 1, true)));
    Random random = new Random(stride);
    check(stack, 7, random, () -> random.nextInt(3) - 1, new double[] {0.9});
    check(stack, 7, random, () -> random.nextInt(3) - 1, new double[] {0.2});
  }

  /**
   * It needs two filters. Normalisation cancels the shortcut's weight if there is only one, so its
   * gradient would be mostly rounding error.
   */
  @Property(tries = 20, seed = "8")
  void residualNetworkMatchesTheReference(
      @ForAll @IntRange(min = 1, max = 3) int channels,
      @ForAll @IntRange(min = 7, max = 16) int height,
      @ForAll @IntRange(min = 7, max = 16) int width,
      @ForAll @IntRange(min = 2, max = 9) int filters,
      @ForAll @IntRange(min = 1, max = 2) int stride,
      @ForAll @IntRange(min = 5, max = 21) int batch,
      @ForAll long seed) {
    LayerStack stack =
        new LayerStack(
            new Shape(channels, height, width),
            List.of(
                convolution("stem", filters, 5, 2, 2, true),
                new LayerSpec.BatchNorm("stem-bn"),
                new LayerSpec.MaxPool(2),
                new LayerSpec.Residual(
                    List.of(
                        convolution("r1", filters + 1, 3, stride, 1, true),
                        new LayerSpec.BatchNorm("r1-bn"),
                        convolution("r2", filters + 1, 3, 1, 1, true)),
                    List.of(
                        convolution("down", filters + 1, 1, stride, 0, false),
                        new LayerSpec.BatchNorm("down-bn"))),
                new LayerSpec.Residual(
                    List.of(
                        new LayerSpec.DepthwiseConvolution(
                            "dw",
                            new Axis(3, 1, 1),
                            new Axis(3, 1, 1),
                            true,
                            KaimingUniform.DEFAULT)),
                    List.of()),
                new LayerSpec.DepthwiseConvolution(
                    "dw2", new Axis(3, 2, 1), new Axis(3, 2, 1), false, KaimingUniform.DEFAULT),
                new LayerSpec.GroupedConvolution(
                    "twice",
                    6 * (filters + 1),
                    filters + 1,
                    new Axis(3, 1, 1),
                    new Axis(3, 1, 1),
                    true,
                    KaimingUniform.DEFAULT),
                new LayerSpec.GroupedConvolution(
                    "thirds",
                    6,
                    3,
                    new Axis(3, stride, 1),
                    new Axis(1, 1, 0),
                    false,
                    KaimingUniform.DEFAULT),
                new LayerSpec.GlobalAveragePool(),
                new LayerSpec.Flatten(),
                new LayerSpec.Linear("fc", 4, KaimingUniform.DEFAULT)));
    Random random = new Random(seed);
    check(stack, batch, random, random::nextGaussian, DENSITIES_WITH_VARIANCE);
  }

  @Property(tries = 80, seed = "9")
  void convolutionsOfAnyWindowMatchTheReference(
      @ForAll @IntRange(min = 1, max = 8) int height,
      @ForAll @IntRange(min = 1, max = 8) int width,
      @ForAll @IntRange(min = 1, max = 9) int channels,
      @ForAll @IntRange(min = 1, max = 6) int batch,
      @ForAll boolean square,
      @ForAll long seed) {
    Random random = new Random(seed);
    LayerStack stack = new LayerStack(new Shape(channels, height, width), List.of());
    for (int outputs : new int[] {3, 0, 5, 4}) {
      Axis rows = axis(stack.output().height(), random, square);
      Axis columns = square ? rows : axis(stack.output().width(), random, false);
      if (columns.windows(stack.output().width()) == 0) {
        continue;
      }
      String name = "c" + outputs;
      List<LayerSpec> layers = new ArrayList<>(stack.layers());
      layers.add(
          outputs == 0
              ? new LayerSpec.DepthwiseConvolution(
                  name, rows, columns, true, KaimingUniform.DEFAULT)
              : new LayerSpec.Convolution(
                  name, outputs, rows, columns, false, true, KaimingUniform.DEFAULT));

      stack = new LayerStack(stack.input(), layers);
    }
    check(stack, batch, random, () -> random.nextInt(3) - 1, DENSITIES);
  }

  /** The blocks of MobileNets, and pointwise layers before every form of maps. */
  @Property(tries = 25, seed = "12")
  void separableConvolutionsMatchTheReference(
      @ForAll @IntRange(min = 1, max = 9) int height,
      @ForAll @IntRange(min = 1, max = 18) int width,
      @ForAll @IntRange(min = 1, max = 2) int batch,
      @ForAll long seed) {
    LayerSpec clip = new LayerSpec.Activation(ActivationFunction.CLIP, -1, 3);
    LayerStack stack =
        new LayerStack(
            new Shape(3, height, width),
            List.of(
                convolution("a", 6, 1, 1, 0, true),
                clip,
                new LayerSpec.DepthwiseConvolution(
                    "b", new Axis(3, 1, 1), new Axis(3, 1, 1), true, KaimingUniform.DEFAULT),
                clip,
                convolution("c", 5, 1, 1, 0, true),
                new LayerSpec.Residual(List.of(convolution("d", 5, 1, 1, 0, true)), List.of()),
                clip,
                new LayerSpec.DepthwiseConvolution(
                    "e", new Axis(3, 2, 1), new Axis(3, 2, 1), true, KaimingUniform.DEFAULT),
                convolution("f", 4, 1, 1, 0, true),
                convolution("g", 3, 1, 1, 0, true),
                new LayerSpec.Flatten(),
                new LayerSpec.Linear("h", 3, KaimingUniform.DEFAULT)));
    Random random = new Random(seed);
    check(stack, batch, random, () -> random.nextInt(3) - 1, new double[] {0.7, 1});
  }

  /** A random window for this many pixels. The padding may be larger than the window. */
  private static Axis axis(int pixels, Random random, boolean even) {
    int size = 1 + random.nextInt(5);
    int dilation = even ? 1 : 1 + random.nextInt(3);
    int missing = Math.max(0, (size - 1) * dilation + 1 - pixels);
    int before = missing + random.nextInt(4);
    int after = even ? before : random.nextInt(4);
    return new Axis(size, 1 + random.nextInt(3), before, after, dilation);
  }

  /** Layers that none of our own networks has. */
  @Property(tries = 20, seed = "10")
  void importedLayersMatchTheReference(
      @ForAll @IntRange(min = 3, max = 9) int height,
      @ForAll @IntRange(min = 3, max = 9) int width,
      @ForAll @IntRange(min = 1, max = 6) int batch,
      @ForAll boolean countPadding,
      @ForAll long seed) {
    LayerStack stack =
        new LayerStack(
            new Shape(height, width, 2),
            List.of(
                new LayerSpec.Transpose(2, 0, 1),
                convolution("c", 5, 2, 1, 1, true),
                new LayerSpec.Activation(ActivationFunction.GELU),
                new LayerSpec.LayerNorm("n", 0.01),
                new LayerSpec.AveragePool(
                    new Axis(2, 2, 1, 0, 1), new Axis(3, 1, 0, 1, 1), countPadding),
                new LayerSpec.Pad(0, 1, 2, 0),
                new LayerSpec.MaxPool(new Axis(2, 1, 0, 0, 2), new Axis(2, 2, 0)),
                new LayerSpec.Activation(ActivationFunction.TANH),
                new LayerSpec.Flatten(),
                new LayerSpec.Linear("l", 12, false, KaimingUniform.DEFAULT),
                new LayerSpec.LayerNorm("m", 0.01),
                new LayerSpec.Reshape(new Shape(2, 2, 3)),
                convolution("d", 1, 2, 1, 0, true),
                new LayerSpec.Flatten(),
                new LayerSpec.Linear("e", 1, KaimingUniform.DEFAULT),
                new LayerSpec.BinaryLogits()));
    Random random = new Random(seed);
    check(stack, batch, random, random::nextGaussian, DENSITIES_WITH_VARIANCE);
  }

  /** Scaled input, group normalisation, squeeze and excitation, joined channels. */
  @Property(tries = 20, seed = "11")
  void blocksWithBranchesMatchTheReference(
      @ForAll @IntRange(min = 2, max = 9) int height,
      @ForAll @IntRange(min = 2, max = 9) int width,
      @ForAll @IntRange(min = 1, max = 6) int batch,
      @ForAll @IntRange(min = 1, max = 2) int stride,
      @ForAll long seed) {
    LayerSpec.GlobalAveragePool pool = new LayerSpec.GlobalAveragePool();
    LayerSpec.Activation sigmoid = new LayerSpec.Activation(ActivationFunction.SIGMOID);
    LayerStack stack =
        new LayerStack(
            new Shape(2, height, width),
            List.of(
                new LayerSpec.Scaling(List.of(2f, -0.5f), List.of(0f, 1f)),
                new LayerSpec.Concatenation(
                    List.of(
                        List.of(convolution("a", 3, 3, stride, 1, true)),
                        List.of(convolution("b", 1, 1, stride, 0, true)))),
                new LayerSpec.GroupNorm("n", 2, 0.01),
                new LayerSpec.Gated(
                    List.of(), List.of(pool, convolution("g", 4, 1, 1, 0, true), sigmoid)),
                new LayerSpec.Concatenation(
                    List.of(List.of(), List.of(convolution("d", 2, 3, 1, 1, true)))),
                new LayerSpec.GroupNorm("m", 6, 0.01),
                new LayerSpec.Flatten(),
                new LayerSpec.Concatenation(
                    List.of(
                        List.of(new LayerSpec.Linear("l", 5, KaimingUniform.DEFAULT), sigmoid),
                        List.of())),
                new LayerSpec.Linear("m1", 6, KaimingUniform.DEFAULT),
                new LayerSpec.Gated(
                    List.of(new LayerSpec.Linear("v", 4, KaimingUniform.DEFAULT)),
                    List.of(new LayerSpec.Linear("w", 4, KaimingUniform.DEFAULT), sigmoid))));
    Random random = new Random(seed);
    check(stack, batch, random, random::nextGaussian, DENSITIES_WITH_VARIANCE);
  }

  /**
   * Any layer may come first or follow Flatten, residual blocks may have linear layers, and
   * convolutions may follow linear layers.
   */
  @ParameterizedTest
  @ValueSource(ints = {1, 2, 3, 4, 5, 9})
  @Tag("slow")
  void layersMayHaveAnyOrder(int batch) {
    LayerSpec relu = new LayerSpec.Relu();
    LayerSpec flatten = new LayerSpec.Flatten();
    LayerSpec convolution = convolution("c", 6, 3, 1, 1, true);
    LayerSpec same = convolution("s", 3, 3, 1, 1, true);
    LayerSpec identity = new LayerSpec.Residual(List.of(same, relu), List.of());
    LayerSpec linear = new LayerSpec.Linear("l", 6, KaimingUniform.DEFAULT);
    LayerSpec linears =
        new LayerSpec.Residual(
            List.of(
                new LayerSpec.Linear("b1", 7, KaimingUniform.DEFAULT),
                relu,
                new LayerSpec.Linear("b2", 6, KaimingUniform.DEFAULT)),
            List.of());
    LayerSpec mixed =
        new LayerSpec.Residual(
            List.of(new LayerSpec.Linear("m", 6, KaimingUniform.DEFAULT)),
            List.of(convolution("mc", 6, 3, 1, 1, true)));
    LayerSpec flattening =
        new LayerSpec.Residual(
            List.of(flatten, new LayerSpec.Linear("f", 48, KaimingUniform.DEFAULT)),
            List.of(flatten));
    List<List<LayerSpec>> structures =
        List.of(
            List.of(flatten, linear),
            List.of(linear),
            List.of(relu, flatten, linear),
            List.of(identity, flatten, linear),
            List.of(identity),
            List.of(convolution, flatten, relu, linear),
            List.of(convolution, relu, flatten, linear, linears),
            List.of(convolution, flatten),
            List.of(flatten, linear, relu, linears, mixed),
            List.of(flatten, linear, convolution("lc", 4, 3, 1, 1, true), relu, flatten),
            List.of(flattening),
            List.of(
                convolution,
                identity(6),
                flatten,
                linear,
                mixed,
                convolution("e", 2, 1, 1, 0, true)));
    Random random = new Random(batch);
    for (List<LayerSpec> layers : structures) {
      boolean flat = layers.size() == 1 && layers.getFirst() instanceof LayerSpec.Linear;
      Shape input = flat ? new Shape(11, 1, 1) : new Shape(3, 4, 4);
      check(new LayerStack(input, layers), batch, random, () -> random.nextInt(3) - 1, DENSITIES);
    }
    if (batch > 1) {
      LayerSpec norm = new LayerSpec.BatchNorm("n");
      for (List<LayerSpec> layers :
          List.of(
              List.of(norm, flatten, linear),
              List.of(convolution, flatten, norm, linear),
              List.of(flatten, linear, norm, linears),
              List.of(convolution, flatten, new LayerSpec.Residual(List.of(norm), List.of())))) {
        check(
            new LayerStack(new Shape(3, 4, 4), layers),
            Math.max(batch, 4),
            random,
            random::nextGaussian,
            DENSITIES_WITH_VARIANCE);
      }
    }
  }

  private static LayerSpec identity(int channels) {
    return new LayerSpec.Residual(List.of(convolution("i", channels, 3, 1, 1, true)), List.of());
  }

  private static LayerSpec.Convolution convolution(
      String name, int outputs, int kernel, int stride, int padding, boolean prunable) {
    return new LayerSpec.Convolution(
        name, outputs, kernel, stride, padding, false, prunable, KaimingUniform.DEFAULT);
  }

  /**
   * Compares all results of a training step with the reference, on all kernels and with all
   * policies, on one thread and on three.
   */
  private static void check(
      LayerStack stack, int batch, Random random, DoubleSupplier values, double[] densities) {

    float[] parameters = draw(values, stack.layout().size());
    for (ParameterTensor tensor : stack.layout().tensors()) {
      if (tensor.role() == ParameterTensor.Role.RUNNING_VARIANCE) {
        Arrays.fill(parameters, tensor.offset(), tensor.end(), 1.5f);
      }
    }
    Mask mask = randomMask(stack, random, densities);
    float[] factors = factors(mask);
    float[] images = draw(values, batch * stack.input().size());
    float[] logitGradient = draw(values, batch * stack.output().size());
    Weights model = Weights.ofDense(mask, parameters);
    float[] used = model.dense();
    ReferenceNetwork reference = new ReferenceNetwork(stack, used);
    double[] logits = reference.forward(doubles(images));
    double[] gradient = reference.backward(doubles(logitGradient));
    double[] inferred = new ReferenceNetwork(stack, used).infer(doubles(images));
    double[] expectedSquares = Arrays.stream(gradient).map(g -> 2 * g * g).toArray();
    double[] expectedSums = Arrays.stream(gradient).map(g -> 4 * g).toArray();
    double[] activeSquares = expectedSquares.clone();
    double[] expectedEnd = reference.parameters();
    for (int i = 0; i < gradient.length; i++) {
      activeSquares[i] *= factors[i];
      expectedEnd[i] -= 0.5 * gradient[i] * factors[i];
    }

    double norm = Math.sqrt(Arrays.stream(activeSquares).sum() / 2);

    Consumer<Kernels> compare =
        kernels -> {
          for (KernelPolicy policy :
              List.of(KernelPolicy.SPARSE, KernelPolicy.DENSE, new KernelPolicy(0.5), WITH_ND4J)) {
            String by = kernels.description() + ", " + policy;
            Network network = Network.on(kernels, stack, batch, policy, true);
            float[] actual = new float[logits.length];
            network.load(model);
            network.forward(images, actual);
            assertClose(by + ", logits", actual, logits);
            float[] actualGradient = new float[gradient.length];
            network.train(logitGradient, 0, Collect.GRADIENTS);
            network.addGradients(new GradientTarget(actualGradient, false, 1));
            assertClose(by + ", gradient", actualGradient, gradient);
            float[] unmoved = network.weights().dense();
            for (ParameterTensor tensor : stack.layout().tensors()) {
              if (tensor.role().learned()) {
                assertThat(Arrays.copyOfRange(unmoved, tensor.offset(), tensor.end()))
                    .as("%s, %s of %s after a step of rate 0", by, tensor.role(), tensor.layer())
                    .isEqualTo(Arrays.copyOfRange(used, tensor.offset(), tensor.end()));
              }
            }

            network.forward(images, actual);
            network.train(logitGradient, 0, Collect.ACTIVE_SQUARES);
            network.train(logitGradient, 0, Collect.ACTIVE_SQUARES);
            float[] ofActive = new float[gradient.length];
            network.addGradients(new GradientTarget(ofActive, false, 1));
            ofActive = Weights.ofDense(mask, ofActive).dense();
            assertClose(by + ", squares of active parameters", ofActive, activeSquares);

            network.load(model);
            network.forward(images, actual);
            network.train(logitGradient, 0.5f, Collect.GRADIENTS);
            float[] squares = new float[gradient.length];
            network.addGradients(new GradientTarget(squares, true, 2));
            assertClose(by + ", squared sums", squares, expectedSquares);
            float[] end = network.weights().dense();
            assertClose(by + ", parameters after the step", end, expectedEnd);

            float[] nothing = new float[gradient.length];
            network.addGradients(new GradientTarget(nothing, false, 2));
            assertThat(nothing).containsOnly(0f);

            // Clipping to a quarter undoes a fourfold rate, and a high limit changes nothing.
            for (double limit : new double[] {0.25, 2}) {
              network.load(model);
              network.forward(images, actual);
              network.train(logitGradient, limit < 1 ? 2 : 0.5f, limit * norm, Collect.NOTHING);
              end = network.weights().dense();
              assertClose(by + ", step clipped to " + limit, end, expectedEnd);
            }

            network.load(model);
            network.forward(images, actual);
            network.train(logitGradient, 0, Collect.GRADIENTS);
            network.forward(images, actual);
            network.train(logitGradient, 0, Collect.GRADIENTS);
            float[] sums = new float[gradient.length];
            network.addGradients(new GradientTarget(sums, false, 2));
            assertClose(by + ", sums", sums, expectedSums);
            network = Network.on(kernels, stack, batch, policy, false);
            actual = new float[logits.length];
            network.load(model);
            network.forward(images, actual);
            assertClose(by + ", inference", actual, inferred);
          }
        };
    Cores.splittingAll(1, () -> compare.accept(Kernels.best()));
    Cores.splittingAll(3, () -> KERNELS.forEach(compare));
  }

  /**
   * Compares rounds with the reference while masks go from full to sparse to empty to full. Some
   * rounds are interrupted.
   */
  @ParameterizedTest
  @EnumSource(names = {"NONE", "ALL"})
  @Tag("slow")
  void networkIsReusedAcrossRounds(KernelPolicy.Nd4jUse nd4j) {
    Architecture architecture = new Architecture("lenet5", 1, 12, 12, 3);
    LayerStack stack = architecture.stack();
    Random random = new Random(3);
    int batch = 5;
    for (Kernels kernels : List.of(Kernels.best(), Kernels.scalar(), changingKernels())) {
      Network network = Network.on(kernels, stack, batch, new KernelPolicy(0.5, nd4j), true);
      float[] model = InitialParameters.of(architecture, 3);
      for (double density : new double[] {1, 0.3, 0.7, 0.05, 0, 1, 0.4}) {
        Mask mask = randomMask(stack, random, density);
        float[] factors = factors(mask);
        // An interrupted round leaves nothing behind.
        Weights given = Weights.ofDense(mask, model);
        network.load(given);
        network.forward(draw(random::nextGaussian, batch * 144), new float[batch * 3]);
        network.train(draw(random::nextGaussian, batch * 3), 0.1f, Collect.GRADIENTS);

        boolean summing = random.nextBoolean();
        double[] expected = doubles(given.dense());
        double[] sums = new double[expected.length];
        network.load(given);
        for (int step = 0; step < 3; step++) {
          float[] images = draw(random::nextGaussian, batch * 144);
          float[] logitGradient = draw(() -> 0.01 * random.nextGaussian(), batch * 3);
          float[] logits = new float[batch * 3];
          ReferenceNetwork reference = new ReferenceNetwork(stack, expected);
          network.forward(images, logits);
          assertClose("logits", logits, reference.forward(doubles(images)));
          network.train(logitGradient, 0.1f, summing ? Collect.GRADIENTS : Collect.NOTHING);
          double[] gradient = reference.backward(doubles(logitGradient));
          for (int i = 0; i < gradient.length; i++) {
            sums[i] += gradient[i];
            expected[i] -= 0.1 * gradient[i] * factors[i];
          }
        }
        float[] end = network.weights().dense();
        assertClose("parameters at density " + density, end, expected);
        boolean squared = random.nextBoolean();
        float[] summed = new float[sums.length];
        network.addGradients(new GradientTarget(summed, squared, 2));
        assertClose(
            "gradients at density " + density,
            summed,
            Arrays.stream(sums).map(g -> summing ? 2 * (squared ? g * g : g) : 0).toArray());
        float[] delta = given.with(network.activeDelta(given)).dense();
        for (int i = 0; i < model.length; i++) {
          model[i] += delta[i];
        }
      }
    }
  }

  /** A warm-up may end at any moment, even within a layer. */
  private static Kernels changingKernels() {
    Random random = new Random(1);
    return (Kernels)
        Proxy.newProxyInstance(
            Kernels.class.getClassLoader(),
            new Class<?>[] {Kernels.class},
            (_, method, arguments) -> method.invoke(KERNELS.get(random.nextInt(2)), arguments));
  }

  @ParameterizedTest
  @ValueSource(strings = {"lenet5", "mlp", "conv4", "dscnn"})
  @Tag("slow")
  void everyNamedNetworkMatchesTheReference(String name) {
    Architecture architecture = TestNetworks.of(name, 1, 36, 36, 10);
    float[] parameters = InitialParameters.of(architecture, 3);
    float[] images = draw(new Random(1)::nextGaussian, 3 * 36 * 36);
    Mask mask = randomMask(architecture.stack(), new Random(2), DENSITIES_WITH_VARIANCE);
    Weights model = Weights.ofDense(mask, parameters);
    float[] used = model.dense();
    double[] expected = new ReferenceNetwork(architecture.stack(), used).infer(doubles(images));
    for (KernelPolicy policy : List.of(KernelPolicy.DEFAULT, KernelPolicy.DENSE)) {
      float[] logits = new float[30];
      Network network = Network.forInference(architecture.stack(), 3, policy);
      network.load(model);
      network.forward(images, logits);
      assertClose("logits", logits, expected);
    }
  }

  @Test
  void newMaskChangesHowLayersCompute() {
    Architecture architecture = new Architecture("mlp", 1, 6, 6, 3);
    Weights full = Weights.full(architecture.layout(), InitialParameters.of(architecture, 3));
    KernelPolicy policy = new KernelPolicy(0.5);
    Network network = Network.forTraining(architecture.stack(), 2, policy);
    network.load(full);
    assertThat(network.choices()).extracting(Network.LayerChoice::sparse).containsOnly(false);
    network.load(full.under(randomMask(architecture.stack(), new Random(1), 0.3)));
    assertThat(network.choices())
        .extracting(Network.LayerChoice::layer, Network.LayerChoice::sparse)
        .containsExactly(tuple("fc1", true), tuple("fc2", true), tuple("fc3", true));
    network.load(full);
    assertThat(network.weights()).isEqualTo(full);
  }

  @Test
  void returnsTheModelThatWasLoaded() {
    Architecture architecture = new Architecture("lenet5", 1, 12, 12, 3);
    Mask mask = randomMask(architecture.stack(), new Random(5), 0.6);
    Weights model = Weights.ofDense(mask, InitialParameters.of(architecture, 3));
    for (KernelPolicy policy : List.of(KernelPolicy.SPARSE, KernelPolicy.DENSE)) {
      Network network = Network.forInference(architecture.stack(), 1, policy);
      network.load(model);
      assertThat(network.weights()).isEqualTo(model);
      assertThat(network.activeDelta(model)).containsOnly(0);
      assertThatThrownBy(() -> network.store(model.under(Mask.full(mask.layout()))))
          .hasMessage("The network has another mask.");
    }
  }

  @Test
  void rejectsInputThatDoesNotFit() {
    LayerStack stack = new Architecture("mlp", 1, 6, 6, 3).stack();
    assertThatThrownBy(() -> Network.forTraining(stack, 0, KernelPolicy.DEFAULT))
        .hasMessage("A batch needs at least 1 sample, not 0.");
    Network network = Network.forInference(stack, 1, KernelPolicy.DEFAULT);
    Mask foreign = Mask.full(new Architecture("mlp", 1, 6, 6, 4).layout());
    assertThatThrownBy(() -> network.load(Weights.zeros(foreign)))
        .hasMessage("The weights belong to another network.");
    assertThatThrownBy(() -> network.train(new float[3], 1, Collect.NOTHING))
        .hasMessage("This network is for inference only.");
    assertThatThrownBy(() -> network.addGradients(new GradientTarget(new float[3], false, 1)))
        .hasMessage("This network is for inference only.");
  }

  /** A mask with one of these densities in every layer. */
  private static Mask randomMask(LayerStack stack, Random random, double... densities) {
    List<BitSet> layers = new ArrayList<>();
    for (ParameterTensor weight : stack.layout().prunable()) {
      double density = densities[random.nextInt(densities.length)];
      BitSet bits = new BitSet();
      for (int i = 0; i < weight.size(); i++) {
        bits.set(i, random.nextDouble() < density);
      }
      layers.add(bits);
    }
    return Mask.of(stack.layout(), layers);
  }

  /** 1 for every active parameter and 0 for every pruned one, in layout order. */
  private static float[] factors(Mask mask) {
    return new Weights(mask, draw(() -> 1, mask.activeParameters())).dense();
  }

  private static float[] draw(DoubleSupplier source, int size) {
    float[] values = new float[size];
    for (int i = 0; i < size; i++) {
      values[i] = (float) source.getAsDouble();
    }
    return values;
  }

  private static double[] doubles(float[] values) {
    double[] doubles = new double[values.length];
    Arrays.setAll(doubles, i -> values[i]);
    return doubles;
  }

  /** Compares with a tolerance of 2e-5 of the largest value. */
  private static void assertClose(String what, float[] actual, double[] expected) {
    double scale = Arrays.stream(expected).map(Math::abs).max().orElse(0);
    double tolerance = 2e-5 * scale + 1e-30;
    for (int i = 0; i < expected.length; i++) {
      if (!(Math.abs(actual[i] - expected[i]) <= tolerance)) {
        fail("%s, value %d is %s, not %s", what, i, actual[i], expected[i]);
      }
    }
  }
}
