package io.coppice.run.model;

import static org.assertj.core.api.Assertions.assertThat;

import io.coppice.common.model.ParameterLayout;
import io.coppice.common.model.Weights;
import io.coppice.engine.nn.Architecture;
import io.coppice.engine.nn.InitialParameters;
import io.coppice.engine.nn.Shape;
import io.coppice.learning.onnx.MobileNet;
import io.coppice.learning.onnx.OnnxNetwork;
import io.coppice.pruning.SparseStart;
import io.coppice.schemas.ContentDigest;
import io.coppice.schemas.Digests;
import java.nio.ByteBuffer;
import java.nio.charset.StandardCharsets;
import java.util.Arrays;
import java.util.List;
import java.util.stream.Collectors;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvFileSource;

/**
 * A log holds only the name and the seed of a built-in network, so every version must build the
 * same one from them. If a test fails, give the changed network a new name.
 */
class ReleasedNetworksTest {

  private static final long SEED = 7;
  private static final int CLASSES = 5;
  private static final double DENSITY = 0.05;

  @ParameterizedTest
  @CsvFileSource(resources = "/networks/small.csv", numLinesToSkip = 1)
  void smallNetworksStayAsReleased(
      String name, String input, String layout, String dense, String sparse) {
    assertThat(builtIn(name, input))
        .as("layout, initial weights and sparse start of %s for %s", name, input)
        .containsExactly(layout, dense, sparse);
  }

  @Tag("slow")
  @ParameterizedTest
  @CsvFileSource(resources = "/networks/large.csv", numLinesToSkip = 1)
  void largeNetworksStayAsReleased(
      String name, String input, String layout, String dense, String sparse) {
    smallNetworksStayAsReleased(name, input, layout, dense, sparse);
  }

  /** Otherwise {@code KnownNetwork} would take the start of an older run for a crafted one. */
  @ParameterizedTest
  @CsvFileSource(resources = "/networks/mobilenet.csv", numLinesToSkip = 1)
  void mobileNetStaysAsReleased(
      MobileNet kind, String input, String layout, String graph, String head) {
    assertThat(mobileNet(kind, input))
        .as("layout, graph and new head of %s for %s", kind, input)
        .containsExactly(layout, graph, head);
  }

  static List<String> builtIn(String name, String input) {
    Shape shape = shape(input);
    Architecture network =
        new Architecture(name, shape.channels(), shape.height(), shape.width(), CLASSES);
    Weights sparse = SparseStart.drawn(network, SEED, DENSITY);
    return List.of(
        layout(network), digest(InitialParameters.of(network, SEED)), digest(sparse.dense()));
  }

  static List<String> mobileNet(MobileNet kind, String input) {
    OnnxNetwork network = kind.withoutWeights(shape(input)).withHead(CLASSES);
    return List.of(
        layout(network.architecture()),
        digest(network.architecture().onnx()),
        digest(network.weights().dense()));
  }

  private static Shape shape(String input) {
    int[] sides = Arrays.stream(input.split("x")).mapToInt(Integer::parseInt).toArray();
    return new Shape(sides[0], sides[1], sides[2]);
  }

  /** Includes how often each weight is used, because pruning decisions depend on that. */
  private static String layout(Architecture network) {
    ParameterLayout layout = network.layout();
    String tensors =
        layout.tensors().stream()
            .map(tensor -> tensor.name() + tensor.shape() + tensor.prunable())
            .collect(Collectors.joining("\n"));
    return digest(
        StandardCharsets.UTF_8.encode(tensors + Arrays.toString(network.outputPositions())));
  }

  private static String digest(float[] values) {
    ByteBuffer bytes = ByteBuffer.allocate(Float.BYTES * values.length);
    bytes.asFloatBuffer().put(values);
    return digest(bytes);
  }

  private static String digest(ByteBuffer bytes) {
    return Digests.hex(ContentDigest.ofBytes(bytes)).substring(0, 16);
  }
}
