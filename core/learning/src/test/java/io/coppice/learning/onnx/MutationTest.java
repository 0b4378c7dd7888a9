package io.coppice.learning.onnx;

import static org.assertj.core.api.Assertions.assertThat;

import ai.onnxruntime.OrtException;
import io.coppice.learning.onnx.proto.AttributeProto;
import io.coppice.learning.onnx.proto.ModelProto;
import io.coppice.learning.onnx.proto.NodeProto;
import java.io.IOException;
import java.nio.file.Files;
import java.util.List;
import java.util.Random;
import java.util.stream.Collectors;
import java.util.stream.IntStream;
import net.jqwik.api.ForAll;
import net.jqwik.api.Property;
import net.jqwik.api.Tag;
import net.jqwik.api.constraints.IntRange;

/**
 * Networks with a changed attribute are either refused or give the same results as in ONNX Runtime.
 */
class MutationTest {

  private static final int SAMPLES = 2;

  private static final List<String> NETWORKS =
      List.of(
          "cnn1d_sensor",
          "cnn_leaky_dropout",
          "keyword_dscnn",
          "mlp_layernorm_gelu",
          "mlp_layernorm_opset13",
          "nhwc_input",
          "resnet8");

  @Property(tries = 20)
  @Tag("random")
  void everyAttributeIsObeyedOrRejected(
      @ForAll @IntRange(min = 0, max = 6) int network, @ForAll long seed) throws IOException {
    Random random = new Random(seed);
    ModelProto original =
        ModelProto.parseFrom(
            Files.readAllBytes(OnnxNetworkTest.FILES.resolve(NETWORKS.get(network) + ".onnx")));
    ModelProto changed = changed(forInference(original), random);
    float[] inputs =
        new float[SAMPLES * Graph.of(original).sampleShape().stream().reduce(1, (a, b) -> a * b)];
    for (int i = 0; i < inputs.length; i++) {
      inputs[i] = (float) random.nextGaussian();
    }
    float[] ours;
    try {
      ours = Engine.outputs(changed, inputs, false);
    } catch (IllegalArgumentException e) {
      assertThat(e.getMessage()).isNotBlank();
      return;
    }
    try {
      assertThat(OnnxRuntime.distance(ours, OnnxRuntime.outputs(changed, inputs)))
          .as(difference(original, changed))
          .isLessThan(1e-4);
    } catch (OrtException e) {
      // The file is invalid.
    }
  }

  /** With further outputs, a batch normalisation would use the batch's statistics. */
  private static ModelProto forInference(ModelProto model) {
    ModelProto.Builder changed = model.toBuilder();
    for (NodeProto.Builder node : changed.getGraphBuilder().getNodeBuilderList()) {
      String first = node.getOutput(0);
      node.clearOutput().addOutput(first);
    }
    return changed.build();
  }

  private static ModelProto changed(ModelProto model, Random random) {
    ModelProto.Builder changed = model.toBuilder();
    while (true) {
      NodeProto.Builder node =
          changed
              .getGraphBuilder()
              .getNodeBuilder(random.nextInt(changed.getGraph().getNodeCount()));
      if (node.getAttributeCount() == 0 || node.getOpType().equals("Constant")) {
        continue;
      }
      int attribute = random.nextInt(node.getAttributeCount());
      node.setAttribute(attribute, changed(node.getAttribute(attribute), random));
      return changed.build();
    }
  }

  private static AttributeProto changed(AttributeProto attribute, Random random) {
    AttributeProto.Builder changed = attribute.toBuilder();
    switch (attribute.getType()) {
      case INT -> changed.setI(random.nextInt(5) - 1);
      case FLOAT -> changed.setF(random.nextInt(5) / 2f);
      case INTS -> {
        int index = random.nextInt(attribute.getIntsCount());
        changed.setInts(index, random.nextInt(5) - (random.nextInt(8) == 0 ? 1 : 0));
      }
      default -> {}
    }
    return changed.build();
  }

  private static String difference(ModelProto original, ModelProto changed) {
    return IntStream.range(0, original.getGraph().getNodeCount())
        .filter(i -> !original.getGraph().getNode(i).equals(changed.getGraph().getNode(i)))
        .mapToObj(i -> changed.getGraph().getNode(i).toString())
        .collect(Collectors.joining());
  }
}
