package io.coppice.learning.onnx;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatIllegalArgumentException;

import io.coppice.common.model.Mask;
import io.coppice.common.model.RandomMask;
import io.coppice.common.model.Weights;
import io.coppice.engine.KernelPolicy;
import io.coppice.engine.Network;
import io.coppice.engine.nn.Architecture;
import io.coppice.learning.onnx.proto.GraphProto;
import io.coppice.learning.onnx.proto.ModelProto;
import io.coppice.learning.onnx.proto.NodeProto;
import io.coppice.learning.onnx.proto.TensorProto;
import io.coppice.learning.onnx.proto.TensorProto.DataType;
import io.coppice.pruning.Units;
import java.nio.file.Files;
import java.util.BitSet;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Random;
import java.util.stream.Collectors;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.MethodSource;

/** Users get back their own graph with pruned weights. */
class StoredGraphTest {

  private static ModelProto file(String name) throws Exception {
    return ModelProto.parseFrom(Files.readAllBytes(OnnxNetworkTest.FILES.resolve(name + ".onnx")));
  }

  private static float[] random(int size) {
    Random random = new Random(size);
    float[] values = new float[size];
    for (int i = 0; i < size; i++) {
      values[i] = (float) random.nextGaussian();
    }
    return values;
  }

  @ParameterizedTest
  @MethodSource("io.coppice.learning.onnx.OnnxNetworkTest#references")
  void exportsAPrunedModelInItsOwnGraph(String name) throws Exception {
    ModelProto original = file(name);
    OnnxNetwork network = OnnxNetwork.of(original);
    Mask mask = RandomMask.of(network.stack().layout(), 0.5, 1);
    float[] parameters = Weights.ofDense(mask, network.parameters()).dense();
    ModelProto exported = export(network, Weights.ofDense(mask, parameters));

    assertThat(exported.getGraph().getInput(0).getName())
        .isEqualTo(original.getGraph().getInput(0).getName());
    assertThat(exported.getGraph().getOutput(0).getName())
        .isEqualTo(original.getGraph().getOutput(0).getName());
    Map<String, List<Long>> given = new HashMap<>();
    shapes(original)
        .forEach((tensor, shape) -> given.put(tensor.replaceFirst("_(orig|mask)$", ""), shape));
    assertThat(shapes(exported)).containsAllEntriesOf(given);
    assertThat(OnnxNetwork.of(exported).weights())
        .isEqualTo(Weights.ofNonZero(mask.layout(), parameters));
    for (int samples : new int[] {1, 5}) {
      float[] inputs = random(samples * network.stack().input().size());
      assertThat(
              OnnxRuntime.distance(
                  Engine.classify(OnnxNetwork.of(exported), inputs),
                  OnnxRuntime.outputs(exported, inputs)))
          .isLessThan(1e-5);
    }
  }

  private static Map<String, List<Long>> shapes(ModelProto model) {
    return model.getGraph().getInitializerList().stream()
        .filter(tensor -> tensor.getDataType() == DataType.FLOAT_VALUE)
        .collect(Collectors.toMap(TensorProto::getName, TensorProto::getDimsList));
  }

  /** The log has the graph without weights. It must still give the same network. */
  @ParameterizedTest
  @MethodSource("io.coppice.learning.onnx.OnnxNetworkTest#references")
  void graphWithoutWeightsIsTheSameNetwork(String name) throws Exception {
    OnnxNetwork network = OnnxNetwork.of(file(name));
    Architecture architecture = network.architecture();
    assertThat(architecture.onnx().remaining()).isLessThan(20_000);
    assertThat(OnnxNetwork.of(architecture.onnx()).architecture()).isEqualTo(architecture);
  }

  @Test
  void trainsWithChannelsFirst() throws Exception {
    OnnxNetwork network = OnnxNetwork.of(file("nhwc_input"));
    Architecture architecture = network.architecture();
    assertThat(architecture.stack().input().toString()).isEqualTo("1 x 28 x 28");
    assertThat(architecture.layout()).isEqualTo(network.stack().layout());
    // With one channel, both orders have the same values.
    float[] image = random(784);
    float[] logits = new float[10];
    Network engine = Network.forInference(architecture.stack(), 1, KernelPolicy.DEFAULT);
    engine.load(Weights.full(architecture.layout(), network.parameters()));
    engine.infer(image, logits);
    assertThat(logits).isEqualTo(Engine.classify(network, image));
  }

  /**
   * PyTorch exports {@code x.view(x.size(0), -1)} like this with a fixed batch, dropout and a
   * softmax. The returned graph takes any batch, no longer computes the shape, and still ends in
   * probabilities.
   */
  @Test
  void replacesAFixedBatchSize() throws Exception {
    ModelProto.Builder model = file("cnn_leaky_dropout").toBuilder();
    List<NodeProto> nodes = model.getGraph().getNodeList();
    model.getGraphBuilder().clearNode();
    for (NodeProto node : nodes) {
      if (!node.getOpType().equals("Flatten")) {
        model.getGraphBuilder().addNode(node);
        continue;
      }
      model
          .getGraphBuilder()
          .addNode(
              node("Shape", "s", node.getInput(0)).toBuilder()
                  .addAttribute(Protos.integer("start", -4)))
          .addNode(node("Gather", "n", "s", "zero"))
          .addNode(node("Unsqueeze", "v", "n", "axis"))
          .addNode(node("Concat", "target", "v", "rest"))
          .addNode(node("Reshape", node.getOutput(0), node.getInput(0), "target"));
    }
    model
        .getGraphBuilder()
        .addInitializer(integers("zero", 0).clearDims())
        .addInitializer(integers("axis", 0))
        .addInitializer(integers("rest", -1))
        .addNode(node("Softmax", "probabilities", "classes"));
    model.getGraphBuilder().getOutputBuilder(0).setName("probabilities");
    model
        .getGraphBuilder()
        .getInputBuilder(0)
        .getTypeBuilder()
        .getTensorTypeBuilder()
        .getShapeBuilder()
        .getDimBuilder(0)
        .setDimValue(1);

    OnnxNetwork network = OnnxNetwork.of(model.build());
    assertThat(network.batch()).isEqualTo(1);
    assertThat(network.ending()).isEqualTo(Ending.SOFTMAX);
    assertThat(network.warnings())
        .containsExactly(
            "The file has a fixed batch size of 1. Coppice trains with any, and exports a model"
                + " for any.",
            "Training ignores its dropout.");
    ModelProto exported = export(network, network.weights());
    assertThat(exported.getGraph().getNodeList())
        .extracting(NodeProto::getOpType)
        .containsExactly("Conv", "LeakyRelu", "MaxPool", "Identity", "Reshape", "Gemm", "Softmax");
    float[] inputs = random(3 * 784);
    float[] probabilities = OnnxRuntime.outputs(exported, inputs);
    assertThat(OnnxRuntime.distance(Engine.classify(network, inputs), probabilities))
        .isLessThan(1e-5);
    assertThat(probabilities[0] + probabilities[1]).isBetween(0f, 1f);
  }

  @Test
  void refusesTooFewPads() throws Exception {
    ModelProto.Builder model = file("cnn_leaky_dropout").toBuilder();
    GraphProto.Builder graph = model.getGraphBuilder();
    graph.getNodeBuilder(0).setInput(0, "padded");
    graph.addNode(0, node("Pad", "padded", graph.getInput(0).getName(), "pads"));
    graph.addInitializer(integers("pads", 0, 0, 1, 1));

    assertThatIllegalArgumentException()
        .isThrownBy(() -> OnnxNetwork.of(model.build()))
        .withMessageContaining("pads [0, 0, 1, 1] must be two for each axis");
  }

  private static NodeProto node(String type, String output, String... inputs) {
    NodeProto.Builder node = NodeProto.newBuilder().setOpType(type).addOutput(output);
    for (String input : inputs) {
      node.addInput(input);
    }
    return node.build();
  }

  private static TensorProto.Builder integers(String name, long... values) {
    TensorProto.Builder tensor =
        TensorProto.newBuilder().setName(name).setDataType(DataType.INT64_VALUE);
    for (long value : values) {
      tensor.addInt64Data(value);
    }
    return tensor.addDims(values.length);
  }

  /** Keras flattens with a transpose, and a Reshape whose size depends on the channels. */
  @Test
  void aReshapeFollowsTheChannelsThatAreCut() {
    ModelProto.Builder model = ModelProto.newBuilder().setIrVersion(8);
    model.addOpsetImportBuilder().setVersion(15);
    var graph =
        model
            .getGraphBuilder()
            .addInput(Protos.batch("x", DataType.FLOAT_VALUE, List.of(1, 2, 3)))
            .addOutput(Protos.batch("y", DataType.FLOAT_VALUE, List.of(2)))
            .addInitializer(Protos.tensor("kernel", List.of(4, 1, 1, 1), random(4)))
            .addInitializer(Protos.vector("shape", List.of(-1L, 24L)))
            .addInitializer(Protos.tensor("dense", List.of(24, 2), random(48)));
    Protos.node(graph, "Conv", "maps", "x", "kernel");
    Protos.node(graph, "Transpose", "last", "maps")
        .addAttribute(Protos.integers("perm", 0, 2, 3, 1));
    Protos.node(graph, "Reshape", "flat", "last", "shape");
    Protos.node(graph, "MatMul", "y", "flat", "dense");
    OnnxNetwork network = OnnxNetwork.of(model.build());
    Units units = Units.of(network.stack());
    BitSet active = units.all();
    active.clear(units.layers().getFirst().made()[0]);

    Architecture cut = network.resized(units.compact(active, network.stack()).layout());

    assertThat(cut.layout().size()).isEqualTo(3 + 18 * 2);
  }

  private static ModelProto export(OnnxNetwork network, Weights weights) {
    ModelProto.Builder model = network.withoutParameters().toBuilder();
    PackedWeights.pack(
        model, network.contents(weights), Precision.FLOAT32, /* allowsLists= */ false);
    return model.build();
  }
}
