package io.coppice.learning.onnx;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;
import static org.assertj.core.api.Assertions.within;

import io.coppice.common.user.DataFormatException;
import io.coppice.testing.Repository;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.Arrays;
import java.util.List;
import java.util.stream.Stream;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;
import org.junit.jupiter.params.provider.MethodSource;

/**
 * Compares files that PyTorch exported with PyTorch's own results
 * (src/test/resources/onnx/README.md).
 */
class OnnxNetworkTest {

  static final Path FILES = Path.of("src", "test", "resources", "onnx");

  static Stream<String> references() throws IOException {
    try (Stream<Path> files = Files.list(FILES)) {
      return files
          .map(file -> file.getFileName().toString())
          .filter(name -> name.endsWith(".npz"))
          .map(name -> name.replace(".npz", ""))
          .sorted()
          .toList()
          .stream();
    }
  }

  @ParameterizedTest
  @MethodSource("references")
  void networksPredictAndLearnLikePyTorch(String name) {
    ReferenceCheck check =
        ReferenceCheck.of(FILES.resolve(name + ".onnx"), FILES.resolve(name + ".npz"));
    assertThat(check.agrees()).as(check.toString()).isTrue();
  }

  @Test
  void layersAreNamedAfterTheirWeights() {
    OnnxNetwork network = OnnxNetwork.read(FILES.resolve("mlp_layernorm_opset13.onnx"));
    assertThat(network.stack().layout().toString())
        .isEqualTo(
            "0.weight[48, 20], 0.bias[48], 1.weight[48], 1.bias[48], 3.weight[5, 48], 3.bias[5]");
    OnnxNetwork folded = OnnxNetwork.read(FILES.resolve("cnn_batchnorm_folded.onnx"));
    assertThat(folded.stack().layout().prunable().getFirst().name()).isEqualTo("0.weight");
  }

  @Test
  void layersGetCopiesOfParametersThatAnExporterHasMerged() {
    OnnxNetwork network = OnnxNetwork.read(FILES.resolve("cnn_batchnorm_new.onnx"));
    assertThat(network.stack().layout().toString())
        .isEqualTo(
            "0.weight[16, 3, 3, 3], 0.bias[16], 3.weight[16, 16, 3, 3], 3.bias[16],"
                + " 6.weight[16, 16, 3, 3], 6.bias[16], 11.weight[2, 16], 11.bias[2]");
  }

  @Test
  void scikitLearnsProbabilitiesAreTheOutput() {
    OnnxNetwork network = OnnxNetwork.read(FILES.resolve("label_and_probabilities.onnx"));
    float[] probabilities = Engine.classify(network, new float[] {1, -1, 2, 0, 0.5f, 1, -2, 3});
    assertThat(probabilities[0] + probabilities[1]).isCloseTo(1, within(1e-6f));
    assertThat(network.ending()).isEqualTo(Ending.SOFTMAX);
  }

  /** The right answer is that of the pipeline: SimpleImputer, StandardScaler, MLPClassifier. */
  @Test
  void aPipelineOfScikitLearnTakesPlainMeasurements() {
    OnnxNetwork network = OnnxNetwork.read(FILES.resolve("scikit_pipeline.onnx"));
    assertThat(Engine.classify(network, new float[] {5, 2, 3.5f, 1}))
        .containsExactly(new float[] {0.00554234f, 0.9757829f, 0.0186749f}, within(1e-5f));
  }

  @ParameterizedTest
  @CsvSource(
      delimiter = '|',
      textBlock =
          """
          refused_gru           | Coppice has no layers for nn.GRU in layer g. docs/models.md lists
          refused_prelu         | Coppice has no layers for nn.PReLU in layer 1 (take nn.LeakyReLU instead).
          refused_uneven_pooling | Coppice has no layers for nn.AdaptiveAvgPool2d with an output size that does not divide its input in layer avgpool (take
          refused_shared_weight | several layers share "a.weight", which Coppice cannot train;
          """)
  void refusalsNameWhatTheUserWrote(String name, String message) {
    Path file = FILES.resolve(name + ".onnx");
    assertThatThrownBy(() -> OnnxNetwork.read(file))
        .isInstanceOf(DataFormatException.class)
        .hasMessageStartingWith(file + ": ")
        .hasMessageContaining(message)
        .hasMessageEndingWith("docs/pytorch.md shows how to train any other network.");
  }

  @Test
  void refusesEndlessNesting(@TempDir Path folder) throws IOException {
    byte[] groups = new byte[1 << 20];
    Arrays.fill(groups, (byte) 0x0b); // each begins a group inside the one before
    Path file = Files.write(folder.resolve("nested.onnx"), groups);
    assertThatThrownBy(() -> OnnxNetwork.read(file))
        .isInstanceOf(DataFormatException.class)
        .hasMessage(file + " is not an ONNX model, or it is truncated.");
  }

  @Test
  void documentationNamesAllOperators() throws IOException {
    String page = Files.readString(Repository.file("docs/models.md"));
    assertThat(GraphReader.operators()).allSatisfy(type -> assertThat(page).contains("`" + type));
  }

  @Test
  void inputsHaveTheShapeInTheFile() {
    assertThat(OnnxNetwork.read(FILES.resolve("nhwc_input.onnx")).sampleShape())
        .isEqualTo(List.of(28, 28, 1));
    assertThat(OnnxNetwork.read(FILES.resolve("cnn1d_sensor.onnx")).sampleShape())
        .isEqualTo(List.of(6, 100));
  }
}
