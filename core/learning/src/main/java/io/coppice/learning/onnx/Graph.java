package io.coppice.learning.onnx;

import static io.coppice.common.Preconditions.checkArgument;
import static io.coppice.common.Preconditions.illegal;

import io.coppice.learning.onnx.proto.AttributeProto;
import io.coppice.learning.onnx.proto.GraphProto;
import io.coppice.learning.onnx.proto.ModelProto;
import io.coppice.learning.onnx.proto.TensorProto;
import io.coppice.learning.onnx.proto.TensorProto.DataType;
import io.coppice.learning.onnx.proto.TensorShapeProto.Dimension;
import io.coppice.learning.onnx.proto.ValueInfoProto;
import java.util.ArrayList;
import java.util.Collections;
import java.util.HashMap;
import java.util.HashSet;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.stream.Collectors;

/**
 * The nodes and constants of a network with one input and one output.
 *
 * @param sampleShape shape of the input without the batch
 * @param batch the file's fixed batch size; 0 if it is dynamic
 * @param constants the initialisers, and the values of {@code Constant} nodes, by name
 * @param nodes all other nodes, in topological order
 */
record Graph(
    int operatorSet,
    String input,
    List<Integer> sampleShape,
    int batch,
    String output,
    Map<String, TensorProto> constants,
    List<Node> nodes) {

  /** Limits the work that a hostile file can cause. No real network comes close. */
  static final int MAX_NODES = 10_000;

  static Graph of(ModelProto model) {
    GraphProto graph = model.getGraph();
    checkArgument(
        graph.getNodeCount() <= MAX_NODES,
        "The network has %,d operators; it may have %,d.",
        graph.getNodeCount(),
        MAX_NODES);
    Map<String, TensorProto> constants = new LinkedHashMap<>();
    graph.getInitializerList().forEach(tensor -> constants.put(tensor.getName(), tensor));
    checkArgument(
        graph.getSparseInitializerCount() <= 0, "Store sparse initialisers as dense ones.");
    List<Node> nodes = new ArrayList<>();
    for (Node node : graph.getNodeList().stream().map(Node::of).toList()) {
      if (node.type().equals("Constant")) {
        constants.put(node.output(), constant(node));
      } else {
        nodes.add(node);
      }
    }
    ValueInfoProto input = only("input", inputs(graph));
    List<Dimension> shape = shape(input);
    Graph all =
        new Graph(
            operatorSet(model),
            input.getName(),
            shape.stream().skip(1).map(size -> known(size, input.getName())).toList(),
            Math.toIntExact(shape.getFirst().getDimValue()),
            only("output", ScikitLearn.withoutLabels(graph)).getName(),
            Collections.unmodifiableMap(constants),
            List.copyOf(nodes));
    return AttachedMasks.applied(MergedParameters.separated(ScikitLearn.plain(all)));
  }

  private static int operatorSet(ModelProto model) {
    return model.getOpsetImportList().stream()
        .filter(set -> set.getDomain().isEmpty() || set.getDomain().equals("ai.onnx"))
        .mapToInt(set -> Math.toIntExact(set.getVersion()))
        .findFirst()
        .orElse(1);
  }

  /** The real inputs. Old files also list their initialisers as inputs. */
  private static List<ValueInfoProto> inputs(GraphProto graph) {
    Set<String> initialised =
        graph.getInitializerList().stream().map(TensorProto::getName).collect(Collectors.toSet());
    return graph.getInputList().stream()
        .filter(input -> !initialised.contains(input.getName()))
        .toList();
  }

  private static ValueInfoProto only(String what, List<ValueInfoProto> found) {
    if (found.size() != 1) {
      throw illegal(
          "The network has %d %ss%s; export it with one.",
          found.size(),
          what,
          found.stream()
              .map(ValueInfoProto::getName)
              .limit(5)
              .collect(Collectors.joining(", ", found.isEmpty() ? "" : ": ", "")));
    }
    return found.getFirst();
  }

  private static List<Dimension> shape(ValueInfoProto input) {
    int type = input.getType().getTensorType().getElemType();
    if (type != DataType.FLOAT_VALUE) {
      throw illegal(
          "Input \"%s\" is of type %s; Coppice trains on float32.",
          input.getName(), DataType.forNumber(type));
    }
    List<Dimension> shape = input.getType().getTensorType().getShape().getDimList();
    checkArgument(
        shape.size() >= 2 && shape.size() <= 4,
        "Input \"%s\" has %d dimensions; Coppice reads a batch of vectors, signals or images:"
            + " 2 to 4 dimensions.",
        input.getName(),
        shape.size());
    return shape;
  }

  private static int known(Dimension size, String input) {
    if (size.getDimValue() < 1) {
      throw illegal(
          "Input \"%s\" has a dynamic dimension, %s; only the batch may be dynamic: leave the"
              + " others out of dynamic_axes.",
          input, size.getDimParam().isEmpty() ? "without a name" : size.getDimParam());
    }
    return Math.toIntExact(size.getDimValue());
  }

  private static TensorProto constant(Node node) {
    checkArgument(node.attributes().size() == 1, "%s must have one value.", node);
    AttributeProto attribute = node.attributes().values().iterator().next();
    TensorProto.Builder tensor = TensorProto.newBuilder();
    switch (attribute.getName()) {
      case "value" -> tensor.mergeFrom(attribute.getT());
      case "value_float" -> tensor.setDataType(DataType.FLOAT_VALUE).addFloatData(attribute.getF());
      case "value_floats" -> tensor.mergeFrom(Protos.floatVector("", attribute.getFloatsList()));
      case "value_int" -> tensor.setDataType(DataType.INT64_VALUE).addInt64Data(attribute.getI());
      case "value_ints" -> tensor.mergeFrom(Protos.vector("", attribute.getIntsList()));
      default -> throw illegal("%s holds a %s, not numbers.", node, attribute.getName());
    }
    return tensor.setName(node.output()).build();
  }

  /**
   * Replaces some nodes, and drops those that nothing needs then.
   *
   * @param replacements by the output of the node that they replace
   */
  Graph with(Map<String, Node> replacements) {
    return withNodes(
        nodes.stream().map(old -> replacements.getOrDefault(old.output(), old)).toList());
  }

  /** Returns a copy with other nodes, of which it keeps those that the output needs. */
  Graph withNodes(List<Node> others) {
    return with(output, constants, others);
  }

  /**
   * Returns a copy with another output, constants and nodes. It keeps the nodes that the output
   * needs.
   */
  Graph with(String output, Map<String, TensorProto> constants, List<Node> others) {
    Set<String> needed = new HashSet<>(Set.of(output));
    List<Node> kept = new ArrayList<>();
    for (Node node : others.reversed()) {
      if (node.outputs().stream().anyMatch(needed::contains)) {
        needed.addAll(node.inputs());
        kept.add(node);
      }
    }
    return new Graph(
        operatorSet, input, sampleShape, batch, output, constants, List.copyOf(kept.reversed()));
  }

  Graph withSampleShape(List<Integer> other) {
    return new Graph(operatorSet, input, other, batch, output, constants, nodes);
  }

  /** Maps the name of each value to the node that computes it. */
  Map<String, Node> producers() {
    Map<String, Node> producers = new HashMap<>();
    nodes.forEach(node -> node.outputs().forEach(output -> producers.put(output, node)));
    return producers;
  }
}
