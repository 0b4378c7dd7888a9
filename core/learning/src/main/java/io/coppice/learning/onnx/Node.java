package io.coppice.learning.onnx;

import io.coppice.learning.onnx.proto.AttributeProto;
import io.coppice.learning.onnx.proto.NodeProto;
import java.util.Comparator;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.regex.Pattern;
import java.util.stream.Collectors;

/**
 * An operator of a graph.
 *
 * @param type such as {@code Conv}; with its domain if that is not ONNX's own
 * @param inputs names of values; empty for an optional one that is left out
 */
record Node(
    String type,
    String name,
    List<String> inputs,
    List<String> outputs,
    Map<String, AttributeProto> attributes) {

  static Node of(NodeProto proto) {
    boolean standard = proto.getDomain().isEmpty() || proto.getDomain().equals("ai.onnx");
    return new Node(
        standard ? proto.getOpType() : proto.getDomain() + "." + proto.getOpType(),
        scope(proto) + proto.getName(),
        List.copyOf(proto.getInputList()),
        List.copyOf(proto.getOutputList()),
        proto.getAttributeList().stream()
            .collect(Collectors.toMap(AttributeProto::getName, a -> a, (a, b) -> a)));
  }

  /**
   * The module of an operator, as in {@code /layer1.0.conv2/}. PyTorch's newer exporter has it in
   * metadata such as {@code ['', 'layer1', 'layer1.0', 'layer1.0.conv2', 'conv2d']}. Empty if there
   * is none.
   */
  private static String scope(NodeProto proto) {
    return proto.getMetadataPropsList().stream()
        .filter(entry -> entry.getKey().equals("pkg.torch.onnx.name_scopes"))
        .map(entry -> entry.getValue().replaceAll("[\\[\\]' ]", "").split(","))
        .filter(scopes -> scopes.length > 2)
        .map(scopes -> "/" + scopes[scopes.length - 2] + "/")
        .findFirst()
        .orElse("");
  }

  /**
   * The PyTorch module that the operator belongs to, or the node's own name if the file does not
   * say.
   */
  String module() {
    String own = name.isEmpty() ? output() : name;
    return own.replaceAll("^/|/(node_\\w+|" + Pattern.quote(type) + "(_\\d+)?)$", "");
  }

  /** Returns a copy that reads other values. */
  Node withInputs(List<String> others) {
    return new Node(type, name, others, outputs, attributes);
  }

  /** Returns a node of another type with the same name and first output, and without attributes. */
  Node replacedBy(String other, List<String> otherInputs) {
    return new Node(other, name, otherInputs, List.of(output()), Map.of());
  }

  /** Returns a copy with only the first output, and without an attribute. */
  Node without(String attribute) {
    Map<String, AttributeProto> others = new HashMap<>(attributes);
    others.remove(attribute);
    return new Node(type, name, inputs, List.of(output()), others);
  }

  /** Converts the node back to ONNX, without its doc strings. */
  NodeProto toProto() {
    return NodeProto.newBuilder()
        .setOpType(type)
        .setName(name)
        .addAllInput(inputs)
        .addAllOutput(outputs)
        .addAllAttribute(
            attributes.values().stream()
                .sorted(Comparator.comparing(AttributeProto::getName))
                .map(attribute -> attribute.toBuilder().clearDocString().build())
                .toList())
        .build();
  }

  /** The name of an input; empty if the node has none there. */
  String input(int index) {
    return index < inputs.size() ? inputs.get(index) : "";
  }

  String output() {
    return outputs.isEmpty() ? "" : outputs.getFirst();
  }

  /** For messages: type and name. */
  @Override
  public String toString() {
    return type + " \"" + (name.isEmpty() ? output() : name) + "\"";
  }
}
