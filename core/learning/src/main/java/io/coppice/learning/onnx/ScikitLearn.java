package io.coppice.learning.onnx;

import static io.coppice.common.Preconditions.checkArgument;

import io.coppice.learning.onnx.proto.AttributeProto;
import io.coppice.learning.onnx.proto.GraphProto;
import io.coppice.learning.onnx.proto.TensorProto;
import io.coppice.learning.onnx.proto.TensorProto.DataType;
import io.coppice.learning.onnx.proto.ValueInfoProto;
import java.util.ArrayList;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;

/**
 * Handles what scikit-learn's converter adds to a network: an output with the predicted class, a
 * list of dictionaries instead of probabilities, a scaler and an imputer. The imputer is dropped,
 * because Coppice fills missing values before they reach a network.
 */
final class ScikitLearn {

  private static final String DICTIONARIES = "ai.onnx.ml.ZipMap";
  private static final String IMPUTER = "ai.onnx.ml.Imputer";
  private static final String SCALER = "ai.onnx.ml.Scaler";

  private ScikitLearn() {}

  /**
   * The outputs of a graph. If there are several, those that are predicted classes are left out.
   */
  static List<ValueInfoProto> withoutLabels(GraphProto graph) {
    List<ValueInfoProto> outputs = graph.getOutputList();
    return outputs.size() == 1
        ? outputs
        : outputs.stream().filter(output -> !isLabel(output)).toList();
  }

  private static boolean isLabel(ValueInfoProto output) {
    int type = output.getType().getTensorType().getElemType();
    return type == DataType.INT64_VALUE || type == DataType.STRING_VALUE;
  }

  /**
   * Rewrites a graph so that it has only ONNX's own operators, and its probabilities are a tensor.
   */
  static Graph plain(Graph graph) {
    Map<String, TensorProto> constants = new LinkedHashMap<>(graph.constants());
    List<Node> nodes = new ArrayList<>();
    String output = graph.output();
    for (Node node : graph.nodes()) {
      if (node.type().equals(DICTIONARIES) && node.output().equals(output)) {
        output = node.input(0);
      } else if (node.type().equals(IMPUTER)) {
        nodes.add(operator("Identity", node.output(), node.input(0)));
      } else if (node.type().equals(SCALER)) {
        String centred = node.output() + "_centred";
        String offset = parameter(node, "offset", constants);
        String scale = parameter(node, "scale", constants);
        nodes.add(operator("Sub", centred, node.input(0), offset));
        nodes.add(operator("Mul", node.output(), centred, scale));
      } else {
        nodes.add(node);
      }
    }
    return graph.with(output, constants, nodes);
  }

  /** Stores an attribute as a constant, and returns its name. */
  private static String parameter(Node node, String name, Map<String, TensorProto> constants) {
    AttributeProto values = node.attributes().get(name);
    checkArgument(values != null, "%s has no %s.", node, name);
    String constant = node.output() + "_" + name;
    constants.put(constant, Protos.floatVector(constant, values.getFloatsList()));
    return constant;
  }

  private static Node operator(String type, String output, String... inputs) {
    return new Node(type, output, List.of(inputs), List.of(output), Map.of());
  }
}
