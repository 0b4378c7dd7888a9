package io.coppice.learning.onnx;

import io.coppice.engine.nn.LayerSpec;
import java.util.HashSet;
import java.util.List;
import java.util.Set;
import java.util.stream.Collectors;

/**
 * Finds the feature maps of a network that a new head can read instead of the last ones.
 *
 * <p>These are the activations outside any block, and those after a sum, a concatenation or a
 * depthwise convolution. An inverted residual block thus ends with its wide maps, which suit a head
 * better than the narrow ones that it passes on.
 */
final class BlockEnds {

  /** The operators that read finished maps, unlike the parts of a composed activation. */
  private static final Set<String> READERS =
      Set.of("Conv", "Pad", "MaxPool", "AveragePool", "GlobalAveragePool", "ReduceMean");

  private BlockEnds() {}

  /** The names of the maps, in the order of the graph. */
  static List<String> of(Graph graph, GraphReader.Result read) {
    Set<Value> outside = new HashSet<>();
    for (Value value = read.output(); value != null; value = value.parent()) {
      outside.add(value);
    }
    Set<String> finished =
        graph.nodes().stream()
            .filter(node -> READERS.contains(node.type()))
            .map(node -> node.input(0))
            .collect(Collectors.toCollection(HashSet::new));
    finished.add(graph.output());
    return graph.nodes().stream()
        .map(Node::output)
        .filter(name -> finished.contains(name) && read.variables().containsKey(name))
        .filter(name -> isEnd(read.variables().get(name), outside))
        .toList();
  }

  private static boolean isEnd(Value value, Set<Value> outside) {
    if (!value.isComputed() || value.isInput() || value.maps().positions() == 1) {
      return false;
    }
    if (value.layer() instanceof LayerSpec.Concatenation) {
      return outside.contains(value);
    }
    Value source = value;
    while (isActivation(source) || source.layer() instanceof LayerSpec.Normalisation) {
      source = source.parent();
    }
    return isActivation(value)
        && (outside.contains(value)
            || source.layer() instanceof LayerSpec.Residual
            || source.layer() instanceof LayerSpec.Concatenation
            || source.layer() instanceof LayerSpec.DepthwiseConvolution);
  }

  private static boolean isActivation(Value value) {
    return value.layer() instanceof LayerSpec.Relu || value.layer() instanceof LayerSpec.Activation;
  }
}
