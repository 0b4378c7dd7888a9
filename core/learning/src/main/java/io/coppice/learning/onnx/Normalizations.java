package io.coppice.learning.onnx;

import io.coppice.learning.onnx.proto.AttributeProto;
import io.coppice.learning.onnx.proto.TensorProto;
import java.util.Arrays;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.stream.LongStream;

/**
 * Replaces the nodes of a normalisation by one. Before operator set 17 there was no operator for
 * layer normalisation, so exporters write
 *
 * <pre>
 * distance = x - mean(x)
 * distance / sqrt(mean(distance^2) + epsilon) * scale + bias
 * </pre>
 *
 * PyTorch still writes group normalisation as
 *
 * <pre>
 * reshape(instanceNormalization(reshape(x, [batch, groups, -1]), 1, 0), shape(x)) * scale + bias
 * </pre>
 */
final class Normalizations {

  /**
   * A null object for the producer of a value that no node computes: a constant, the input, or a
   * missing value.
   */
  private static final Node NONE = new Node("", "", List.of(), List.of(), Map.of());

  private final Graph graph;
  private final Map<String, Node> producers;

  private Normalizations(Graph graph) {
    this.graph = graph;
    this.producers = graph.producers();
  }

  static Graph fused(Graph graph) {
    Normalizations search = new Normalizations(graph);
    Map<String, Node> replacements = new HashMap<>();
    for (Node node : graph.nodes()) {
      Node layer = search.layerNormalization(node);
      Node fused = layer != NONE ? layer : search.groupNormalization(node);
      if (fused != NONE) {
        replacements.put(node.output(), fused);
      }
    }
    return graph.with(replacements);
  }

  /**
   * Returns one LayerNormalization node for the pattern that ends in {@code sum}, or {@link #NONE}.
   */
  private Node layerNormalization(Node sum) {
    Node product = producer(computed(sum));
    Node quotient = producer(computed(product));
    Node distance = producer(quotient.input(0));
    Node mean = producer(distance.input(1));
    Node deviation = producer(quotient.input(1));
    Node shifted = producer(deviation.input(0));
    Node variance = producer(computed(shifted));
    Node square = producer(variance.input(0));
    boolean complete =
        sum.type().equals("Add")
            && product.type().equals("Mul")
            && quotient.type().equals("Div")
            && distance.type().equals("Sub")
            && mean.type().equals("ReduceMean")
            && mean.input(0).equals(distance.input(0))
            && deviation.type().equals("Sqrt")
            && shifted.type().equals("Add")
            && variance.type().equals("ReduceMean")
            && isSquare(square, distance.output())
            && axes(mean).equals(axes(variance))
            && areLast(axes(mean))
            && keepsAxes(mean)
            && keepsAxes(variance);
    return complete
        ? new Node(
            "LayerNormalization",
            sum.name(),
            List.of(distance.input(0), constant(product), constant(sum)),
            sum.outputs(),
            Map.of(
                "axis", Protos.integer("axis", axes(mean).getFirst()),
                "epsilon", Protos.real("epsilon", scalar(constant(shifted)))))
        : NONE;
  }

  /**
   * Returns one GroupNormalization node for the pattern that ends in {@code sum}, or {@link #NONE}.
   * The node gets a fourth input with the shape of its result, if that is a constant.
   */
  private Node groupNormalization(Node sum) {
    Node product = producer(computed(sum));
    Node restored = producer(computed(product));
    Node normalized = producer(restored.input(0));
    Node grouped = producer(normalized.input(0));
    Node shape = producer(restored.input(1));
    boolean complete =
        sum.type().equals("Add")
            && product.type().equals("Mul")
            && restored.type().equals("Reshape")
            && normalized.type().equals("InstanceNormalization")
            && grouped.type().equals("Reshape")
            && isConstant(grouped.input(1))
            && isPerChannel(constant(product))
            && isPerChannel(constant(sum))
            && isAll(1, normalized.input(1))
            && isAll(0, normalized.input(2))
            && (isConstant(restored.input(1))
                || shape.type().equals("Shape") && shape.input(0).equals(grouped.input(0)));
    if (!complete) {
      return NONE;
    }
    Map<String, AttributeProto> attributes = new HashMap<>(normalized.attributes());
    attributes.put("num_groups", Protos.integer("num_groups", tensor(normalized.input(1)).size()));
    return new Node(
        "GroupNormalization",
        normalized.name().replace(normalized.type(), "GroupNormalization"),
        List.of(
            grouped.input(0),
            tensor(constant(product)).origin().initializer(),
            tensor(constant(sum)).origin().initializer(),
            isConstant(restored.input(1)) ? restored.input(1) : ""),
        sum.outputs(),
        attributes);
  }

  private boolean isAll(double value, String name) {
    return isConstant(name) && Arrays.stream(tensor(name).values()).allMatch(v -> v == value);
  }

  /** Whether a constant has the shape {@code [channels, 1, ...]}, as PyTorch writes it. */
  private boolean isPerChannel(String name) {
    if (!isConstant(name)) {
      return false;
    }
    Tensor tensor = tensor(name);
    return tensor.shape().size() > 1
        && tensor.size() > 1
        && tensor.shape().getFirst() == tensor.size()
        && tensor.origin() != null;
  }

  private boolean isSquare(Node node, String of) {
    boolean product = node.type().equals("Mul") && node.input(1).equals(of);
    boolean power = node.type().equals("Pow") && scalar(node.input(1)) == 2;
    return node.input(0).equals(of) && (product || power);
  }

  private List<Long> axes(Node mean) {
    AttributeProto axes = mean.attributes().get("axes");
    if (axes != null) {
      return axes.getIntsList();
    }
    return isConstant(mean.input(1)) ? tensor(mean.input(1)).integers() : List.of();
  }

  /** Whether these are the last axes, written as -k, ..., -2, -1. */
  private static boolean areLast(List<Long> axes) {
    return !axes.isEmpty() && axes.equals(LongStream.range(-axes.size(), 0).boxed().toList());
  }

  private static boolean keepsAxes(Node mean) {
    AttributeProto keeps = mean.attributes().get("keepdims");
    return keeps == null || keeps.getI() == 1;
  }

  private Node producer(String value) {
    return producers.getOrDefault(value, NONE);
  }

  private boolean isConstant(String value) {
    return graph.constants().containsKey(value) || isReshapedConstant(producer(value));
  }

  /**
   * Whether a node only unsqueezes a constant. Without constant folding, PyTorch reshapes scale and
   * bias that way.
   */
  private boolean isReshapedConstant(Node node) {
    return node.type().equals("Unsqueeze")
        && node.inputs().stream().allMatch(graph.constants()::containsKey);
  }

  private Tensor tensor(String constant) {
    TensorProto stored = graph.constants().get(constant);
    Node node = producer(constant);
    return stored != null
        ? Tensor.of(stored)
        : Folding.evaluate(node, node.inputs().stream().map(this::tensor).toList());
  }

  /**
   * The name of a node's constant input, if exactly one of its two inputs is constant; otherwise
   * empty.
   */
  private String constant(Node node) {
    boolean first = isConstant(node.input(0));
    return first == isConstant(node.input(1)) ? "" : node.input(first ? 0 : 1);
  }

  /**
   * The name of a node's variable input, if exactly one of its two inputs is constant; otherwise
   * empty.
   */
  private String computed(Node node) {
    String constant = constant(node);
    return constant.isEmpty() ? "" : node.input(constant.equals(node.input(0)) ? 1 : 0);
  }

  /** The value of a constant with one element; otherwise NaN. */
  private double scalar(String value) {
    if (!isConstant(value)) {
      return Double.NaN;
    }
    Tensor tensor = tensor(value);
    return tensor.size() == 1 ? tensor.value() : Double.NaN;
  }
}
