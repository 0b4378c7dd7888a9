package io.coppice.learning.onnx;

import io.coppice.learning.onnx.proto.GraphProto;
import io.coppice.learning.onnx.proto.NodeProto;

/** Appends nodes to a graph. Their names share a prefix, so that an import can remove them. */
abstract class GraphPart {

  final GraphProto.Builder graph;
  private final String prefix;

  GraphPart(GraphProto.Builder graph, String prefix) {
    this.graph = graph;
    this.prefix = prefix;
  }

  /** Appends a node, and returns the name of its output. */
  final String node(String type, String... inputs) {
    return Protos.node(graph, type, prefix + type + graph.getNodeCount(), inputs).getOutput(0);
  }

  /** Like {@link #node}, for an operator with {@code axis = 1}, which works within each sample. */
  final String alongRows(String type, String... inputs) {
    String output = node(type, inputs);
    last().addAttribute(Protos.integer("axis", 1));
    return output;
  }

  final NodeProto.Builder last() {
    return graph.getNodeBuilderList().getLast();
  }

  /** Renames the output of a node. Nodes that read it stay as they are. */
  static void rename(GraphProto.Builder graph, String output, String to) {
    graph.getNodeBuilderList().stream()
        .filter(node -> node.getOutputList().indexOf(output) == 0)
        .forEach(node -> node.setOutput(0, to));
  }

  /** Returns a copy without the nodes and constants whose names have a prefix. */
  static GraphProto.Builder without(GraphProto graph, String prefix) {
    GraphProto.Builder rest = graph.toBuilder().clearNode().clearInitializer();
    graph.getNodeList().stream()
        .filter(node -> !node.getName().startsWith(prefix))
        .forEach(rest::addNode);
    graph.getInitializerList().stream()
        .filter(tensor -> !tensor.getName().startsWith(prefix))
        .forEach(rest::addInitializer);
    return rest;
  }
}
