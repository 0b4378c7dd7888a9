package io.coppice.learning.onnx;

import io.coppice.common.model.ParameterTensor.Role;
import io.coppice.engine.nn.AddedNormalisation;
import io.coppice.engine.nn.Architecture;
import io.coppice.engine.nn.LayerSpec;
import io.coppice.engine.nn.LayerStack;
import io.coppice.learning.onnx.proto.GraphProto;
import io.coppice.learning.onnx.proto.ModelProto;
import io.coppice.learning.onnx.proto.NodeProto;
import java.util.HashSet;
import java.util.List;
import java.util.Set;
import java.util.stream.IntStream;

/**
 * Writes an {@link AddedNormalisation} into a user's graph, and takes it out again. All other nodes
 * stay, so the export can replace the user's file.
 */
public final class NormalisedGraph {

  private final OnnxNetwork network;
  private final ModelProto.Builder model;
  private final GraphProto.Builder graph;

  private NormalisedGraph(Architecture imported) {
    network = OnnxNetwork.of(imported.onnx());
    model = network.withoutParameters().toBuilder();
    graph = model.getGraphBuilder();
  }

  /** Does to an imported network what {@link AddedNormalisation#add} does to its layers. */
  public static Architecture add(Architecture imported) {
    NormalisedGraph own = new NormalisedGraph(imported);
    AddedNormalisation.lacking(imported.stack()).forEach(own::normalise);
    return own.result();
  }

  /** Does to an imported network what {@link AddedNormalisation#remove} does to its layers. */
  public static Architecture remove(Architecture imported) {
    NormalisedGraph own = new NormalisedGraph(imported);
    AddedNormalisation.having(imported.stack()).forEach(own::fold);
    return own.result();
  }

  /** The first reading drops the nodes and constants that nothing needs any longer. */
  private Architecture result() {
    return OnnxNetwork.of(OnnxNetwork.of(model.build()).withoutParameters()).architecture();
  }

  private void normalise(LayerSpec.Weighted layer) {
    String norm = AddedNormalisation.after(layer).name();
    LayerStack stack = network.stack();
    List<Integer> channels =
        stack.layout().find(layer.name(), Role.WEIGHT).orElseThrow().shape().subList(0, 1);
    int at = reader(layer, Role.WEIGHT);
    NodeProto.Builder convolution = graph.getNodeBuilder(at);
    if (layer.bias()) {
      NodeProto.Builder adder = graph.getNodeBuilder(reader(layer, Role.BIAS));
      Set<String> bias = derived(layer, Role.BIAS);
      List<String> others =
          adder.getInputList().stream().filter(name -> !bias.contains(name)).toList();
      adder.clearInput().addAllInput(others).setOpType(adder == convolution ? "Conv" : "Identity");
    }
    // The shift has the name of the bias that it becomes in the export.
    String shift = network.initializer(layer, Role.BIAS).orElse(layer.name() + ".bias");
    List<String> tensors =
        List.of(norm + ".weight", shift, norm + ".running_mean", norm + ".running_var");
    IntStream.range(0, graph.getInitializerCount())
        .filter(i -> graph.getInitializer(i).getName().equals(shift))
        .findAny()
        .ifPresent(graph::removeInitializer);
    tensors.forEach(name -> graph.addInitializer(Protos.withoutData(name, channels)));
    String output = convolution.getOutput(0);
    convolution.setOutput(0, norm + ".input");
    graph.addNode(
        at + 1,
        NodeProto.newBuilder()
            .setOpType("BatchNormalization")
            .setName(norm)
            .addInput(norm + ".input")
            .addAllInput(tensors)
            .addOutput(output));
  }

  private void fold(LayerSpec.Weighted layer) {
    int at = reader(AddedNormalisation.after(layer), Role.WEIGHT);
    NodeProto norm = graph.getNode(at);
    graph
        .getNodeBuilder(reader(layer, Role.WEIGHT))
        .addInput(norm.getInput(2))
        .setOutput(0, norm.getOutput(0));
    graph.removeNode(at);
  }

  /** The names of a layer's tensor, and of its copies with another shape or name. */
  private Set<String> derived(LayerSpec.Parameterised layer, Role role) {
    Set<String> names = new HashSet<>(Set.of(network.initializer(layer, role).orElseThrow()));
    for (NodeProto node : graph.getNodeList()) {
      if (!isLayer(node) && node.getInputCount() > 0 && names.contains(node.getInput(0))) {
        names.add(node.getOutput(0));
      }
    }
    return names;
  }

  private static boolean isLayer(NodeProto node) {
    return Set.of("Conv", "Add", "BatchNormalization").contains(node.getOpType());
  }

  /** The index of the node that applies a layer's tensor to the samples. */
  private int reader(LayerSpec.Parameterised layer, Role role) {
    Set<String> names = derived(layer, role);
    return IntStream.range(0, graph.getNodeCount())
        .filter(i -> isLayer(graph.getNode(i)))
        .filter(i -> graph.getNode(i).getInputList().stream().anyMatch(names::contains))
        .findFirst()
        .orElseThrow();
  }
}
