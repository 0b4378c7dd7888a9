package io.coppice.learning.onnx;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import com.google.protobuf.ByteString;
import io.coppice.common.user.DataFormatException;
import io.coppice.learning.onnx.proto.ModelProto;
import io.coppice.learning.onnx.proto.TensorProto;
import java.io.IOException;
import java.nio.ByteBuffer;
import java.nio.ByteOrder;
import java.nio.file.Files;
import java.nio.file.Path;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;

/** Networks that would compute nothing but NaN. */
class NotANumberTest {

  @TempDir private Path directory;

  @ParameterizedTest
  @CsvSource({
    "mlp_table, NaN",
    "mlp_table, Infinity",
    "scales_its_input, NaN",
    "scikit_pipeline, NaN",
    "cnn_groupnorm, NaN",
    "keyword_dscnn, NaN"
  })
  void everyTensorIsChecked(String name, float value) throws IOException {
    ModelProto good = model(name);
    int changed = 0;
    for (int t = 0; t < good.getGraph().getInitializerCount(); t++) {
      TensorProto tensor = good.getGraph().getInitializer(t);
      if (tensor.getDataType() == TensorProto.DataType.FLOAT_VALUE) {
        changed++;
        assertRefused(with(good, t, value), String.valueOf(value));
      }
    }
    assertThat(changed).isPositive();
  }

  @Test
  void aVarianceMustNotBeNegative() throws IOException {
    ModelProto good = model("cnn1d_sensor");
    int t = 0;
    while (!good.getGraph().getInitializer(t).getName().endsWith("running_var")) {
      t++;
    }
    assertRefused(with(good, t, -2), "running_var\" is -2.0");
  }

  @Test
  void attributesAreChecked() throws IOException {
    ModelProto.Builder model = model("cnn_leaky_dropout").toBuilder();
    model.getGraphBuilder().getNodeBuilderList().stream()
        .filter(node -> node.getOpType().equals("LeakyRelu"))
        .forEach(node -> node.clearAttribute().addAttribute(Protos.real("alpha", Double.NaN)));
    assertRefused(model.build(), "alpha = NaN");
  }

  private static ModelProto model(String name) throws IOException {
    return ModelProto.parseFrom(
        Files.readAllBytes(Path.of("src/test/resources/onnx", name + ".onnx")));
  }

  /** The model with another first value in one tensor. */
  private static ModelProto with(ModelProto good, int index, float value) {
    ModelProto.Builder model = good.toBuilder();
    TensorProto.Builder tensor = model.getGraphBuilder().getInitializerBuilder(index);
    if (tensor.getRawData().isEmpty()) {
      tensor.setFloatData(0, value);
    } else {
      ByteBuffer raw =
          ByteBuffer.wrap(tensor.getRawData().toByteArray()).order(ByteOrder.LITTLE_ENDIAN);
      tensor.setRawData(ByteString.copyFrom(raw.putFloat(0, value)));
    }
    return model.build();
  }

  private void assertRefused(ModelProto model, String words) throws IOException {
    Path file = Files.write(directory.resolve("broken.onnx"), model.toByteArray());
    assertThatThrownBy(() -> OnnxNetwork.read(file))
        .isInstanceOf(DataFormatException.class)
        .hasMessageContainingAll(file.toString(), words);
  }
}
