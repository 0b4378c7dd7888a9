package io.coppice.engine.nn;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.within;

import io.coppice.common.model.ParameterTensor;
import io.coppice.engine.nn.LayerSpec.Activation;
import io.coppice.engine.nn.LayerSpec.AveragePool;
import io.coppice.engine.nn.LayerSpec.BatchNorm;
import io.coppice.engine.nn.LayerSpec.Concatenation;
import io.coppice.engine.nn.LayerSpec.Convolution;
import io.coppice.engine.nn.LayerSpec.DepthwiseConvolution;
import io.coppice.engine.nn.LayerSpec.Flatten;
import io.coppice.engine.nn.LayerSpec.Gated;
import io.coppice.engine.nn.LayerSpec.GlobalAveragePool;
import io.coppice.engine.nn.LayerSpec.GroupNorm;
import io.coppice.engine.nn.LayerSpec.LayerNorm;
import io.coppice.engine.nn.LayerSpec.Linear;
import io.coppice.engine.nn.LayerSpec.MaxPool;
import io.coppice.engine.nn.LayerSpec.Pad;
import io.coppice.engine.nn.LayerSpec.Relu;
import io.coppice.engine.nn.LayerSpec.Residual;
import io.coppice.engine.nn.LayerSpec.Scaling;
import io.coppice.engine.nn.LayerSpec.Transpose;
import java.util.Arrays;
import java.util.List;
import java.util.Random;
import java.util.stream.IntStream;
import java.util.stream.Stream;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.Arguments;
import org.junit.jupiter.params.provider.MethodSource;

class ReferenceNetworkTest {

  private static final int CHANNELS = 3;
  private static final int SAMPLES = 2;
  private static final double STEP = 1e-7;

  /** Differs from the columns in every way. */
  private static final Axis ROWS = new Axis(2, 2, 1, 0, 2);

  private static final Axis COLUMNS = new Axis(3, 1, 0, 2, 1);

  /** Every kind of layer in all variants of its geometry, for {@link #CHANNELS} input channels. */
  static Stream<Arguments> layersAndShapes() {
    List<LayerSpec> layers =
        List.of(
            convolution("x", 4, 1, 1, 0, true),
            convolution("x", 4, 3, 1, 1, false),
            convolution("x", 2, 3, 2, 1, true),
            convolution("x", 2, 1, 2, 0, false),
            convolution("x", 2, 2, 2, 1, false),
            convolution("x", 3, 5, 3, 2, true),
            new DepthwiseConvolution(
                "x", new Axis(3, 1, 1), new Axis(3, 1, 1), true, KaimingUniform.DEFAULT),
            new DepthwiseConvolution(
                "x", new Axis(3, 2, 1), new Axis(3, 2, 1), false, KaimingUniform.DEFAULT),
            new DepthwiseConvolution(
                "x", new Axis(2, 2, 0), new Axis(2, 2, 0), false, KaimingUniform.DEFAULT),
            new Convolution("x", 2, ROWS, COLUMNS, true, true, KaimingUniform.DEFAULT),
            new DepthwiseConvolution("x", ROWS, COLUMNS, true, KaimingUniform.DEFAULT),
            new BatchNorm("x"),
            new LayerNorm("x", 0.1),
            new GroupNorm("x", 1, 0.1),
            new GroupNorm("x", 3, 0.1),
            new Scaling(List.of(2f, -1f, 0.5f), List.of(0f, 3f, 1f)),
            new Relu(),
            new Activation(ActivationFunction.CLIP, -0.3, 0.7),
            new Activation(ActivationFunction.LEAKY_RELU, 0.1, 0),
            new Activation(ActivationFunction.ELU, 0.8, 0),
            new Activation(ActivationFunction.SIGMOID),
            new Activation(ActivationFunction.TANH),
            new Activation(ActivationFunction.HARD_SIGMOID, 0.4, 0.3),
            new Activation(ActivationFunction.HARD_SWISH),
            new Activation(ActivationFunction.SILU),
            new Activation(ActivationFunction.GELU_TANH),
            new MaxPool(2),
            new MaxPool(2, 1, 0),
            new MaxPool(2, 3, 1),
            new MaxPool(3, 2, 1),
            new MaxPool(3, 1, 1),
            new MaxPool(ROWS, COLUMNS),
            new AveragePool(ROWS, COLUMNS, false),
            new AveragePool(ROWS, COLUMNS, true),
            new Transpose(1, 2, 0),
            new Pad(1, 0, 2, 3),
            new GlobalAveragePool(),
            new Residual(block("x", CHANNELS, 1), List.of()),
            new Residual(
                block("x", 4, 2), List.of(convolution("y", 4, 1, 2, 0, false), new BatchNorm("z"))),
            new Residual(
                List.of(new Residual(block("x", CHANNELS, 1), List.of()), new Relu()),
                List.of(new MaxPool(3, 1, 1))),
            new Gated(
                List.of(),
                List.of(
                    new GlobalAveragePool(),
                    convolution("x", CHANNELS, 1, 1, 0, true),
                    new Activation(ActivationFunction.SIGMOID))),
            new Gated(block("x", 4, 2), List.of(convolution("y", 4, 1, 2, 0, false))),
            new Concatenation(List.of(List.of(), block("x", 2, 1), List.of(new MaxPool(3, 1, 1)))));
    List<Shape> shapes =
        List.of(new Shape(CHANNELS, 5, 5), new Shape(CHANNELS, 6, 6), new Shape(CHANNELS, 4, 7));
    return layers.stream()
        .flatMap(layer -> shapes.stream().map(shape -> Arguments.of(layer, shape)));
  }

  private static Convolution convolution(
      String name, int outputs, int kernel, int stride, int padding, boolean bias) {
    return new Convolution(
        name, outputs, kernel, stride, padding, bias, true, KaimingUniform.DEFAULT);
  }

  private static List<LayerSpec> block(String prefix, int outputs, int stride) {
    return List.of(
        convolution(prefix + "1", outputs, 3, stride, 1, false),
        new BatchNorm(prefix + "2"),
        new Relu(),
        convolution(prefix + "3", outputs, 3, 1, 1, false),
        new BatchNorm(prefix + "4"));
  }

  /** A convolution before the layer makes its input gradient visible. */
  @ParameterizedTest
  @MethodSource("layersAndShapes")
  @Tag("search")
  void gradientsMatchFiniteDifferences(LayerSpec layer, Shape shape) {
    LayerStack stack =
        new LayerStack(
            shape,
            List.of(
                convolution("first", CHANNELS, 2, 1, 1, true),
                layer,
                new Flatten(),
                new Linear("last", 2, KaimingUniform.DEFAULT)));
    Random random = new Random(6);
    double[] parameters = normal(random, stack.layout().size());
    double[] images = normal(random, SAMPLES * shape.size());
    double[] logitGradient = normal(random, SAMPLES * 2);
    ReferenceNetwork network = new ReferenceNetwork(stack, parameters);
    network.forward(images);
    double[] gradient = network.backward(logitGradient);

    for (ParameterTensor tensor : stack.layout().tensors()) {
      for (int i = tensor.offset(); i < tensor.end(); i++) {
        double above = loss(stack, moved(parameters, i, STEP), images, logitGradient);
        double below = loss(stack, moved(parameters, i, -STEP), images, logitGradient);
        assertThat(gradient[i])
            .as("%s of %s, value %d", tensor.role(), tensor.layer(), i - tensor.offset())
            .isCloseTo((above - below) / (2 * STEP), within(2e-6 * (1 + Math.abs(gradient[i]))));
      }
    }
  }

  private static double[] moved(double[] parameters, int index, double by) {
    double[] moved = parameters.clone();
    moved[index] += by;
    return moved;
  }

  /** A loss whose gradient with respect to the logits is the given one. */
  private static double loss(
      LayerStack stack, double[] parameters, double[] images, double[] logitGradient) {
    double[] logits = new ReferenceNetwork(stack, parameters).forward(images);
    return IntStream.range(0, logits.length).mapToDouble(i -> logits[i] * logitGradient[i]).sum();
  }

  private static double[] normal(Random random, int size) {
    double[] values = new double[size];
    Arrays.setAll(values, i -> random.nextGaussian());
    return values;
  }

  /**
   * Channel 0 has the values 1, 2, 3, 6: mean 3, variance 3.5, unbiased 14/3. Channel 1 is 0
   * throughout.
   */
  @Test
  void batchNormalisationUsesRunningStatisticsForInference() {
    double[] scaleBiasMeanVariance = {2, 1, 1, 7, 10, 0, 4, 1};
    ReferenceNetwork network =
        network(new Shape(2, 1, 2), scaleBiasMeanVariance, new BatchNorm("x"));
    double[] images = {1, 2, 0, 0, 3, 6, 0, 0};
    double[] expected = new double[8];
    Arrays.setAll(expected, i -> i % 4 > 1 ? 7 : 1 + 2 * (images[i] - 3) / Math.sqrt(3.5 + 1e-5));
    assertThat(network.forward(images)).containsExactly(expected, within(1e-12));

    double mean = 0.9 * 10 + 0.1 * 3;
    double variance = 0.9 * 4 + 0.1 * 14 / 3;
    assertThat(network.parameters())
        .containsExactly(new double[] {2, 1, 1, 7, mean, 0, variance, 0.9}, within(1e-12));

    Arrays.setAll(
        expected, i -> i % 4 > 1 ? 7 : 1 + 2 * (images[i] - mean) / Math.sqrt(variance + 1e-5));
    assertThat(network.infer(images)).containsExactly(expected, within(1e-12));
    assertThat(network.parameters()[4]).isEqualTo(mean);
  }

  private static ReferenceNetwork network(Shape shape, double[] parameters, LayerSpec... layers) {
    LayerStack stack = new LayerStack(shape, List.of(layers));
    assertThat(stack.layout().size()).isEqualTo(parameters.length);
    return new ReferenceNetwork(stack, parameters);
  }
}
