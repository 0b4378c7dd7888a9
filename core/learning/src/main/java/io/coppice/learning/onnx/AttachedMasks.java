package io.coppice.learning.onnx;

import static io.coppice.common.Numbers.floats;

import io.coppice.learning.onnx.proto.TensorProto;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;

/**
 * Multiplies weights by the masks that {@code torch.nn.utils.prune} has left attached. PyTorch
 * exports such a weight as the product of {@code NAME_orig} and {@code NAME_mask}.
 */
final class AttachedMasks {

  private static final String ORIGINAL = "_orig";

  private AttachedMasks() {}

  static Graph applied(Graph graph) {
    Map<String, TensorProto> constants = new LinkedHashMap<>(graph.constants());
    Map<String, Node> producers = graph.producers();
    Map<String, String> renamed = new HashMap<>();
    List<Node> nodes = new ArrayList<>();
    for (Node node : graph.nodes()) {
      Node cast = producers.get(node.input(0));
      TensorProto mask =
          constants.get(cast != null && cast.type().equals("Cast") ? cast.input(0) : node.input(0));
      TensorProto weight = constants.get(node.input(1));
      if (node.type().equals("Mul")
          && isPair(mask, weight)
          && !isTaken(name(weight), constants, producers)) {
        constants.put(name(weight), product(mask, weight));
        renamed.put(node.output(), name(weight));
      } else {
        nodes.add(
            node.withInputs(
                node.inputs().stream().map(name -> renamed.getOrDefault(name, name)).toList()));
      }
    }
    return graph.with(graph.output(), constants, nodes);
  }

  private static boolean isTaken(String name, Map<String, ?> constants, Map<String, ?> variables) {
    return constants.containsKey(name) || variables.containsKey(name);
  }

  private static boolean isPair(TensorProto mask, TensorProto weight) {
    return mask != null
        && weight != null
        && weight.getName().endsWith(ORIGINAL)
        && mask.getDimsList().equals(weight.getDimsList());
  }

  private static String name(TensorProto weight) {
    return weight.getName().substring(0, weight.getName().length() - ORIGINAL.length());
  }

  private static TensorProto product(TensorProto mask, TensorProto weight) {
    float[] factors = Tensor.floats(mask);
    float[] values = Tensor.floats(weight);
    return Protos.tensor(
        name(weight),
        weight.getDimsList().stream().map(Math::toIntExact).toList(),
        floats(values.length, i -> factors[i] * values[i]));
  }
}
