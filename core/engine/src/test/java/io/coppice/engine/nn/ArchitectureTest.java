package io.coppice.engine.nn;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;
import static org.assertj.core.api.Assertions.within;

import io.coppice.common.model.ParameterLayout;
import io.coppice.common.model.ParameterTensor;
import io.coppice.common.model.ParameterTensor.Role;
import java.util.Arrays;
import java.util.stream.Collectors;
import java.util.stream.IntStream;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;
import org.junit.jupiter.params.provider.ValueSource;

class ArchitectureTest {

  /** Published counts are those of learned parameters. Running statistics come on top. */
  @ParameterizedTest
  @CsvSource({
    "conv2, 1, 28, 62, 6601504, 6603710, 0",
    "conv4, 3, 84, 2, 30816, 31202, 256",
    "vgg11, 3, 32, 10, 9747136, 9750922, 0",
    "resnet18, 3, 168, 100, 11046080, 11227812, 9600",
    "lenet5, 1, 28, 10, 61470, 61706, 0",
    "lenet5, 1, 32, 10, 61470, 61706, 0",
    "medium, 1, 28, 62, 34096, 34222, 0",
    "medium, 3, 32, 10, 15688, 15762, 0",
    "mlp, 1, 28, 10, 266200, 266610, 0"
  })
  void networksHaveThePublishedSizes(
      String network,
      int channels,
      int side,
      int classes,
      int prunable,
      int learned,
      int runningStatistics) {
    ParameterLayout layout = TestNetworks.of(network, channels, side, side, classes).layout();
    assertThat(layout.prunableSize()).isEqualTo(prunable);
    assertThat(size(layout, true)).isEqualTo(learned);
    assertThat(size(layout, false)).isEqualTo(runningStatistics);
  }

  private static int size(ParameterLayout layout, boolean learned) {
    return layout.tensors().stream()
        .filter(tensor -> tensor.role().learned() == learned)
        .mapToInt(ParameterTensor::size)
        .sum();
  }

  /** How often each prunable layer uses a weight. This depends on strides, pools and paddings. */
  @ParameterizedTest
  @CsvSource({
    "conv2, 28, 784 196 1 1",
    "conv4, 84, 7056 1764 529 169 1",
    "dscnn, 32, 256 256 256 256 256 256 256 256 256 1",
    "lenet5, 28, 784 100 1 1 1",
    "lenet5, 32, 784 100 1 1 1",
    "resnet18, 168, 7056 1764 1764 1764 1764 441 441 441 441 121 121 121 121 36 36 36 36 1",
    "vgg11, 32, 1024 256 64 64 16 16 4 4 1 1 1"
  })
  void outputsShrinkFromLayerToLayer(String network, int side, String positions) {
    int[] found = TestNetworks.of(network, 3, side, side, 10).outputPositions();
    assertThat(Arrays.stream(found).mapToObj(String::valueOf).collect(Collectors.joining(" ")))
        .isEqualTo(positions);
  }

  @Test
  void resnet18PrunesAllConvolutionsExceptShortcuts() {
    ParameterLayout layout = new Architecture("resnet18", 3, 168, 168, 100).layout();
    assertThat(
            layout.tensors().stream()
                .filter(t -> t.layer().startsWith("layer2.0") && t.role() == Role.WEIGHT)
                .map(t -> t.layer() + t.shape() + (t.prunable() ? " prunable" : "")))
        .containsExactly(
            "layer2.0.conv1[128, 64, 3, 3] prunable",
            "layer2.0.bn1[128]",
            "layer2.0.conv2[128, 128, 3, 3] prunable",
            "layer2.0.bn2[128]",
            "layer2.0.downsample.0[128, 64, 1, 1]",
            "layer2.0.downsample.1[128]");
    assertThat(
            layout.tensors().stream()
                .filter(t -> t.role() == Role.BIAS && t.layer().contains("conv")))
        .isEmpty();
    assertThat(layout.tensors()).hasSize(62 + 40);
  }

  @ParameterizedTest
  @CsvSource({"conv4, 1, 28", "resnet18, 1, 28", "resnet18, 3, 32", "vgg11, 1, 70", "dscnn, 1, 5"})
  void acceptsOtherImageSizes(String network, int channels, int side) {
    Architecture architecture = TestNetworks.of(network, channels, side, side + 1, 7);
    assertThat(architecture.stack().output()).isEqualTo(new Shape(7, 1, 1));
  }

  @ParameterizedTest
  @ValueSource(ints = {2, 9, 30, 129, 1460, 65_536})
  void conv1dStaysSmallForAnyWindow(int window) {
    Architecture network = new Architecture("conv1d", 1, 1, window, 4);
    assertThat(network.layout().size()).isLessThan(65_000);
    assertThat(network.stack().output(0).size()).isLessThanOrEqualTo(32 * 128);
  }

  @Test
  void unknownNetworkNamesTheKnownOnes() {
    assertThatThrownBy(() -> new Architecture("resnet", 1, 28, 28, 10))
        .hasMessage(
            "There is no network \"resnet\"; choose from conv1d, conv2, conv2-paper, conv4, lenet5, logistic,"
                + " medium, mlp, resnet18, shallow, slim, tabular, tiny, vgg11, vgg11-paper.");
  }

  @Test
  void rejectsTooSmallInputsAndNoOutputs() {
    assertThatThrownBy(() -> new Architecture("lenet5", 1, 28, 28, 0))
        .hasMessage("A network needs an output, not 0.");
    assertThatThrownBy(() -> new Architecture("lenet5", 1, 8, 28, 10))
        .hasMessage(
            "Images of 8 x 28 pixels do not fit network lenet5: layer conv2 cannot convolve 4 x 14"
                + " pixels with a kernel of 5 x 5.");
    assertThatThrownBy(() -> new Architecture("vgg11", 1, 28, 28, 10))
        .hasMessage(
            "Images of 28 x 28 pixels do not fit network vgg11: there are no windows of 2 x 2 in"
                + " 1 x 1 pixels to pool.");
    assertThatThrownBy(() -> new Architecture("mlp", 0, 28, 28, 10))
        .hasMessageContaining("at least 1 channel");
    assertThatThrownBy(() -> new Architecture("conv2", 1, 2000, 2000, 10))
        .hasMessageContaining("more than 2147483647 parameters");
  }

  /**
   * The bounds of the authors' code: 1/sqrt(fan in), or sqrt(6/fan) for linear layers that they
   * scale themselves.
   */
  @ParameterizedTest
  @CsvSource({
    "conv2, conv1, WEIGHT, 0.28284",
    "conv2-paper, conv1, WEIGHT, 0.115470",
    "conv2, conv2, BIAS, 0.035355",
    "conv2-paper, fc1, WEIGHT, 0.05413",
    "conv2-paper, fc2, WEIGHT, 0.77460",
    "vgg11, conv8, WEIGHT, 0.036084",
    "vgg11-paper, conv8, WEIGHT, 0.014731",
    "vgg11, fc1, WEIGHT, 0.10825",
    "vgg11-paper, fc3, WEIGHT, 0.42967",
    "vgg11, fc1, BIAS, 0.044194"
  })
  @Tag("slow")
  void initialParametersFillTheRangeOfTheirLayer(
      String network, String layer, Role role, double bound) {
    Architecture architecture = TestNetworks.of(network, 3, 32, 32, 10);
    double[] values = values(architecture, InitialParameters.of(architecture, 11), layer, role);
    double tolerance = bound * 24 / values.length + 1e-5; // 1 seed in 10,000 falls outside
    assertThat(Arrays.stream(values).max().orElseThrow())
        .isCloseTo(bound, within(tolerance))
        .isLessThan(bound + 1e-5);
    assertThat(Arrays.stream(values).min().orElseThrow())
        .isCloseTo(-bound, within(tolerance))
        .isGreaterThan(-bound - 1e-5);
  }

  private static double[] values(
      Architecture architecture, float[] parameters, String layer, Role role) {
    ParameterTensor tensor = architecture.layout().find(layer, role).orElseThrow();
    return IntStream.range(tensor.offset(), tensor.end()).mapToDouble(i -> parameters[i]).toArray();
  }

  @Test
  @Tag("slow")
  void resnet18StartsWithANormalDistribution() {
    Architecture resnet = new Architecture("resnet18", 3, 32, 32, 10);
    float[] parameters = InitialParameters.of(resnet, 5);
    assertNormal(values(resnet, parameters, "conv1", Role.WEIGHT), 64, 7);
    assertNormal(values(resnet, parameters, "layer2.0.conv1", Role.WEIGHT), 128, 3);
    assertNormal(values(resnet, parameters, "layer4.0.downsample.0", Role.WEIGHT), 512, 1);
  }

  /** Mean and deviation of n normal values are nearly always within 5 / sqrt(n) deviations. */
  private static void assertNormal(double[] values, int outputs, int kernel) {
    double deviation = Math.sqrt(2.0 / (outputs * kernel * kernel));
    double tolerance = 5 / Math.sqrt(values.length);
    double square = Arrays.stream(values).map(x -> x * x).sum() / values.length;
    double fourth = Arrays.stream(values).map(x -> x * x * x * x).sum() / values.length;
    assertThat(Arrays.stream(values).sum() / values.length / deviation)
        .isCloseTo(0, within(tolerance));
    assertThat(Math.sqrt(square) / deviation).isCloseTo(1, within(tolerance));
    assertThat(fourth / (square * square)).as("kurtosis").isCloseTo(3, within(5 * tolerance));
  }

  @Test
  void batchNormalisationStartsAsTheIdentity() {
    Architecture conv4 = new Architecture("conv4", 3, 84, 84, 2);
    float[] parameters = InitialParameters.of(conv4, 5);
    assertThat(values(conv4, parameters, "bn3", Role.WEIGHT)).hasSize(32).containsOnly(1);
    assertThat(values(conv4, parameters, "bn3", Role.BIAS)).hasSize(32).containsOnly(0);
    assertThat(values(conv4, parameters, "bn3", Role.RUNNING_MEAN)).hasSize(32).containsOnly(0);
    assertThat(values(conv4, parameters, "bn3", Role.RUNNING_VARIANCE)).hasSize(32).containsOnly(1);
  }

  @Test
  void initialParametersDependOnTheSeed() {
    Architecture lenet = new Architecture("lenet5", 1, 28, 28, 10);
    assertThat(InitialParameters.of(lenet, 1))
        .isEqualTo(InitialParameters.of(lenet, 1))
        .isNotEqualTo(InitialParameters.of(lenet, 2));
  }

  @Test
  void initialParametersAreTheSameOnEveryMachine() {
    Architecture lenet = new Architecture("lenet5", 1, 28, 28, 10);
    assertThat(InitialParameters.of(lenet, 1)).startsWith(-0.040285587f, -0.015727038f);
    assertThat(Arrays.hashCode(InitialParameters.of(lenet, 1))).isEqualTo(1_221_455_326);
    Architecture resnet = new Architecture("resnet18", 1, 28, 28, 10);
    assertThat(Arrays.hashCode(InitialParameters.of(resnet, 1))).isEqualTo(1_274_067_413);
  }
}
