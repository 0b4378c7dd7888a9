package io.coppice.learning.onnx;

import static org.assertj.core.api.Assertions.assertThat;

import io.coppice.common.model.ParameterTensor;
import io.coppice.common.model.Weights;
import io.coppice.data.DataSpec;
import io.coppice.data.PixelScaling;
import io.coppice.engine.nn.Architecture;
import io.coppice.engine.nn.InitialParameters;
import io.coppice.engine.nn.LayerSpec;
import io.coppice.engine.nn.Loss;
import io.coppice.engine.nn.Shape;
import io.coppice.learning.export.CFile;
import io.coppice.learning.export.CompactModel;
import io.coppice.learning.export.OnnxFile;
import io.coppice.learning.export.TrainedModel;
import io.coppice.learning.onnx.proto.GraphProto;
import io.coppice.learning.onnx.proto.ModelProto;
import io.coppice.learning.onnx.proto.TensorProto.DataType;
import java.io.IOException;
import java.nio.file.Path;
import java.util.Arrays;
import java.util.List;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;
import org.junit.jupiter.params.provider.ValueSource;

class BackboneTest {

  /** Two convolutions, to 8 and then to 5 channels of 6 x 6, and these operators. */
  private static Backbone convolutions(String tail) {
    ModelProto.Builder model = ModelProto.newBuilder().setIrVersion(8);
    model.addOpsetImportBuilder().setVersion(15);
    GraphProto.Builder graph =
        model
            .getGraphBuilder()
            .addInput(Protos.batch("x", DataType.FLOAT_VALUE, List.of(3, 8, 8)))
            .addInitializer(Protos.tensor("head.weight", List.of(8, 3, 3, 3), new float[216]))
            .addInitializer(Protos.tensor("last.weight", List.of(5, 8, 1, 1), new float[40]));
    Protos.node(graph, "Conv", "first", "x", "head.weight");
    Protos.node(graph, "Relu", "logits", "first");
    String last = Protos.node(graph, "Conv", "last", "logits", "last.weight").getOutput(0);
    for (String type : List.of(tail.split(" ", -1))) {
      last = Protos.node(graph, type, type, last).getOutput(0);
    }
    graph.addOutputBuilder().setName(last);
    return new Backbone(new OnnxSource(model.build()), "own");
  }

  @Test
  void aConvolutionalHeadIsNoBlock() {
    assertThat(convolutions("Relu GlobalAveragePool Flatten Softmax").shortened())
        .extracting(end -> end.withHead(3).stack().layout().prunable().getLast().shape())
        .containsExactly(List.of(3, 8));
  }

  @ParameterizedTest
  @CsvSource({
    "Identity, false, 5",
    "Relu, false, 5",
    "Relu Flatten, false, 5",
    "Relu GlobalAveragePool Flatten, false, 5",
    "GlobalAveragePool, true, 8",
    "GlobalAveragePool Flatten Softmax, true, 8",
    "Relu GlobalAveragePool Flatten Softmax, true, 8",
  })
  void headReadsTheFeatures(String tail, boolean hasHead, int features) {
    Backbone backbone = convolutions(tail);

    OnnxNetwork network = backbone.withHead(3);

    assertThat(backbone.hasHead()).isEqualTo(hasHead);
    assertThat(network.stack().layout().prunable().getLast().shape()).containsExactly(3, features);
    assertThat(network.withClasses(4).classes()).isEqualTo(4);
  }

  @ParameterizedTest
  @ValueSource(
      strings = {
        "resnet8",
        "mobilenetv2_small",
        "nhwc_input",
        "cnn_leaky_dropout",
        "cnn_densely_connected",
        "cnn_groupnorm_excitation",
        "cnn_batchnorm_new",
        "keyword_dscnn"
      })
  void onlyTheLastLayerChanges(String name) {
    Path file = Path.of("src/test/resources/onnx", name + ".onnx");
    OnnxNetwork old = OnnxNetwork.read(file);

    OnnxNetwork network = Backbone.read(file).withHead(17);

    ParameterTensor head = network.stack().layout().prunable().getLast();
    assertThat(head.offset()).isEqualTo(old.stack().layout().prunable().getLast().offset());
    assertThat(Arrays.mismatch(network.parameters(), old.parameters())).isEqualTo(head.offset());
    assertThat(Arrays.copyOfRange(network.parameters(), head.offset(), head.end()))
        .doesNotContain(0);
    assertThat(network.stack().layers().getLast()).isInstanceOf(LayerSpec.Linear.class);
    assertThat(OnnxNetwork.of(network.architecture().onnx()).withClasses(18).classes())
        .isEqualTo(18);
  }

  @Test
  void modelsFromMobileNetNameTheirSource(@TempDir Path directory) throws IOException {
    Architecture grown =
        MobileNet.LONG.withoutWeights(new Shape(3, 75, 100)).withHead(2).withClasses(3);

    assertThat(grown.layout().prunable().getLast().shape()).containsExactly(3, 256);
    Path file = directory.resolve("model.onnx");
    OnnxFile.write(
        new TrainedModel(
            "r",
            0,
            0,
            grown,
            Loss.SOFTMAX_CROSS_ENTROPY,
            DataSpec.numbered(3).scaledBy(PixelScaling.none(3)),
            Weights.full(grown.layout(), InitialParameters.of(grown, 0)),
            "",
            List.of()),
        "1",
        file);
    assertThat(new CFile(CompactModel.of(OnnxFile.read(file))).text("m"))
        .contains("Google", "Apache-2.0");
  }
}
