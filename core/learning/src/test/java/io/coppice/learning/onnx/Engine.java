package io.coppice.learning.onnx;

import io.coppice.common.model.ParameterTensor;
import io.coppice.common.model.Weights;
import io.coppice.engine.KernelPolicy;
import io.coppice.engine.Network;
import io.coppice.engine.nn.LayerStack;
import io.coppice.learning.onnx.proto.ModelProto;

/** Computes any graph that {@link GraphReader} reads with our engine, classifier or not. */
final class Engine {

  private Engine() {}

  /**
   * @param training whether batch normalisation uses the batch's statistics
   * @throws IllegalArgumentException if the graph is refused
   */
  static float[] outputs(ModelProto model, float[] inputs, boolean training) {
    Graph graph = Graph.of(model);
    GraphReader.Result result = GraphReader.read(graph);
    if (!result.softmax().isEmpty()) {
      return classify(OnnxNetwork.of(model), inputs);
    }
    LayerStack stack =
        new LayerStack(result.input().maps(), result.output().layersSince(result.input()));
    float[] parameters = new float[stack.layout().size()];
    for (ParameterTensor tensor : stack.layout().tensors()) {
      Tensor.Origin origin = result.origins().get(tensor.layer()).get(tensor.role());
      float[] values = Tensor.floats(graph.constants().get(origin.initializer()));
      int rows = tensor.shape().getFirst();
      int columns = tensor.size() / rows;
      for (int i = 0; i < values.length; i++) {
        parameters[tensor.offset() + i] =
            values[origin.transposed() ? i % columns * rows + i / columns : i];
      }
    }
    return compute(stack, parameters, inputs, training);
  }

  /** The outputs of a classifier. */
  static float[] classify(OnnxNetwork network, float[] inputs) {
    return network.results(compute(network.stack(), network.parameters(), inputs, false));
  }

  private static float[] compute(
      LayerStack stack, float[] parameters, float[] inputs, boolean training) {
    int samples = inputs.length / stack.input().size();
    float[] outputs = new float[samples * stack.output().size()];
    Network network =
        training
            ? Network.forTraining(stack, samples, KernelPolicy.DEFAULT)
            : Network.forInference(stack, samples, KernelPolicy.DEFAULT);
    network.load(Weights.full(stack.layout(), parameters));
    network.forward(inputs, outputs);
    return outputs;
  }
}
