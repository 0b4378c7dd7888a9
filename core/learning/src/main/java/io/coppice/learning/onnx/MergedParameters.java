package io.coppice.learning.onnx;

import io.coppice.learning.onnx.proto.TensorProto;
import io.coppice.learning.onnx.proto.TensorProto.DataType;
import java.util.ArrayList;
import java.util.HashSet;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.stream.IntStream;

/**
 * Gives every layer its own parameters. Exporters store equal tensors once, such as the biases of
 * an untrained network, which are all zero. Weights that layers share on purpose stay shared.
 */
final class MergedParameters {

  private final Map<String, TensorProto> constants;
  private final Set<String> used = new HashSet<>();

  private MergedParameters(Graph graph) {
    this.constants = new LinkedHashMap<>(graph.constants());
  }

  static Graph separated(Graph graph) {
    MergedParameters parameters = new MergedParameters(graph);
    List<Node> nodes = new ArrayList<>();
    for (Node node : graph.nodes()) {
      if (node.type().equals("Identity") && parameters.mayBeCopied(node.input(0))) {
        // PyTorch writes a merged parameter as an Identity of another one, to keep its name.
        parameters.copy(node.input(0), node.output());
      } else {
        nodes.add(node.withInputs(node.inputs().stream().map(parameters::own).toList()));
      }
    }
    return graph.with(graph.output(), parameters.constants, nodes);
  }

  /**
   * Returns the tensor's name on its first use. Later uses get the name of a fresh copy, if the
   * tensor may be copied.
   */
  private String own(String name) {
    if (used.add(name) || !mayBeCopied(name)) {
      return name;
    }
    String copy = name;
    for (int i = 2; constants.containsKey(copy); i++) {
      copy = name + "_" + i;
    }
    copy(name, copy);
    used.add(copy);
    return copy;
  }

  private void copy(String name, String copy) {
    constants.put(copy, constants.get(name).toBuilder().setName(copy).build());
  }

  /**
   * Whether a tensor has one value for each channel, or the same value everywhere. If such a tensor
   * is shared but no weight matrix is, the exporter has merged it, not the author.
   */
  private boolean mayBeCopied(String name) {
    TensorProto tensor = constants.get(name);
    if (tensor == null
        || tensor.getDataType() != DataType.FLOAT_VALUE
        || tensor.getDimsCount() == 0) {
      return false;
    }
    return tensor.getDimsList().stream().filter(length -> length != 1).count() <= 1
        || isUniform(Tensor.floats(tensor));
  }

  private static boolean isUniform(float[] values) {
    return IntStream.range(0, values.length).allMatch(i -> values[i] == values[0]);
  }
}
