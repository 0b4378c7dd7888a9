package io.coppice.learning.onnx;

import io.coppice.engine.nn.LayerSpec;
import io.coppice.learning.onnx.proto.AttributeProto;
import io.coppice.learning.onnx.proto.GraphProto;
import io.coppice.learning.onnx.proto.ModelProto;
import io.coppice.learning.onnx.proto.NodeProto;
import io.coppice.learning.onnx.proto.OperatorSetIdProto;
import io.coppice.learning.onnx.proto.TensorProto;
import io.coppice.learning.onnx.proto.TensorProto.DataType;
import io.coppice.learning.onnx.proto.ValueInfoProto;
import java.util.ArrayList;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.stream.Collectors;
import java.util.stream.IntStream;

/**
 * Prepares the user's graph for the log and for export. It keeps names, operators and the order of
 * axes. But it is set to inference, takes any batch size, and loses its unused parts.
 */
final class StoredGraph {

  /** From this IR version on, initialisers need not be listed as inputs. */
  private static final int MIN_FORMAT = 4;

  private StoredGraph() {}

  /**
   * The graph without its weights.
   *
   * @param name of the network
   * @param file the original model, which gives the IR version and the credit for pretrained
   *     weights
   * @param read what {@link GraphReader} found in the graph
   * @param weights names of the tensors that are trained
   */
  static ModelProto of(
      String name, Graph graph, ModelProto file, GraphReader.Result read, Set<String> weights) {
    Map<String, GraphReader.Reshaped> reshapes = read.reshapes();
    List<Node> nodes = new ArrayList<>();
    Map<String, TensorProto> tensors = new LinkedHashMap<>(graph.constants());
    for (Node node : graph.nodes()) {
      if (reshapes.containsKey(node.output())) {
        TensorProto shape = shape(shapeOf(node.output()), -1, reshapes.get(node.output()).to());
        tensors.put(shape.getName(), shape);
        nodes.add(node.replacedBy("Reshape", List.of(node.input(0), shape.getName())));
      } else {
        nodes.add(forInference(node, read.variables().get(node.output())));
      }
    }
    Graph cleaned = graph.withNodes(nodes);
    GraphProto.Builder proto =
        GraphProto.newBuilder()
            .setName(name)
            .addInput(info(graph.input(), graph.sampleShape()))
            .addOutput(info(graph.output(), read.output().shape()));
    cleaned.nodes().forEach(node -> proto.addNode(node.toProto()));
    Set<String> needed =
        cleaned.nodes().stream()
            .flatMap(node -> node.inputs().stream())
            .collect(Collectors.toSet());
    tensors.values().stream()
        .filter(tensor -> needed.contains(tensor.getName()))
        .map(tensor -> weights.contains(tensor.getName()) ? withoutData(tensor) : tensor)
        .forEach(proto::addInitializer);
    return ModelProto.newBuilder()
        .setIrVersion(Math.max(file.getIrVersion(), MIN_FORMAT))
        .addAllMetadataProps(
            file.getMetadataPropsList().stream()
                .filter(entry -> Set.of(OnnxNetwork.SOURCE, Backbone.HEAD).contains(entry.getKey()))
                .toList())
        .addOpsetImport(OperatorSetIdProto.newBuilder().setVersion(graph.operatorSet()))
        .setGraph(proto)
        .build();
  }

  /**
   * @param result null if the node computes a constant
   */
  private static Node forInference(Node node, Value result) {
    if (result == null) {
      return node;
    }
    return switch (node.type()) {
      case "Conv" ->
          node.input(2).isEmpty() || ((LayerSpec.Weighted) result.layer()).bias()
              ? node
              : node.withInputs(node.inputs().subList(0, 2));
      // The product after an Expand broadcasts by itself, and also with fewer channels.
      case "Dropout", "Expand" -> node.replacedBy("Identity", List.of(node.input(0)));
      case "BatchNormalization" -> node.without("training_mode");
      default -> node;
    };
  }

  private static TensorProto shape(String name, long batch, List<Integer> sample) {
    List<Long> shape = new ArrayList<>(List.of(batch));
    sample.forEach(length -> shape.add((long) length));
    return Protos.vector(name, shape);
  }

  private static String shapeOf(String reshaped) {
    return "shape of " + reshaped;
  }

  /**
   * Rewrites a stored graph for fewer channels and features.
   *
   * @param dims the new sizes of trained tensors, by name
   * @param reshapes what the graph reshapes, by the name of the result
   * @param depthwise the names of the weights of depthwise convolutions
   */
  static ModelProto resized(
      ModelProto stored,
      Map<String, List<Long>> dims,
      Map<String, GraphReader.Reshaped> reshapes,
      Set<String> depthwise) {
    ModelProto.Builder resized = stored.toBuilder();
    Map<String, TensorProto> relative =
        reshapes.entrySet().stream()
            .map(entry -> relative(shapeOf(entry.getKey()), entry.getValue()))
            .collect(Collectors.toMap(TensorProto::getName, tensor -> tensor));
    for (TensorProto.Builder tensor : resized.getGraphBuilder().getInitializerBuilderList()) {
      String name = tensor.getName();
      if (relative.containsKey(name)) {
        tensor.clear().mergeFrom(relative.get(name));
      } else if (dims.containsKey(name)) {
        tensor.clearDims().addAllDims(dims.get(name));
      }
    }
    for (NodeProto.Builder node : resized.getGraphBuilder().getNodeBuilderList()) {
      for (AttributeProto.Builder attribute : node.getAttributeBuilderList()) {
        // A depthwise convolution has a group for each channel. Other groups are never resized.
        if (attribute.getName().equals("group") && depthwise.contains(node.getInput(1))) {
          attribute.setI(dims.get(node.getInput(1)).getFirst());
        }
      }
    }
    return resized.build();
  }

  /**
   * A Reshape's target shape that stays valid with fewer channels: 0 copies an input size, and -1
   * is inferred.
   */
  private static TensorProto relative(String name, GraphReader.Reshaped reshaped) {
    List<Integer> to = new ArrayList<>(reshaped.to());
    int rest = IntStream.range(0, to.size()).filter(axis -> to.get(axis) > 1).max().orElse(0);
    for (int axis = 0; axis < Math.min(rest, reshaped.from().size()); axis++) {
      if (to.get(axis).equals(reshaped.from().get(axis))) {
        to.set(axis, 0);
      }
    }
    to.set(rest, -1);
    return shape(name, 0, to);
  }

  private static ValueInfoProto info(String name, List<Integer> sampleShape) {
    return Protos.batch(name, DataType.FLOAT_VALUE, sampleShape);
  }

  private static TensorProto withoutData(TensorProto tensor) {
    return Protos.withoutData(tensor.getName(), tensor.getDimsList());
  }
}
