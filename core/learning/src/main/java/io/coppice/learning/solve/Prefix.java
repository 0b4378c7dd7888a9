package io.coppice.learning.solve;

import io.coppice.common.model.ParameterTensor;
import io.coppice.common.model.Weights;
import io.coppice.data.Dataset;
import io.coppice.engine.nn.LayerSpec;
import io.coppice.engine.nn.LayerStack;
import java.nio.FloatBuffer;
import java.util.List;
import java.util.Optional;
import java.util.stream.Stream;

/**
 * The beginning of a network, up to one layer and its batch normalisation. If that layer is the
 * last of a residual block, the prefix ends with the block's sum, because the layer can then make
 * up for the errors of both branches.
 *
 * @param normalisation the batch normalisation that directly follows the layer
 */
record Prefix(LayerStack stack, Optional<LayerSpec.BatchNorm> normalisation) {

  private record Part(List<LayerSpec> layers, Optional<LayerSpec.BatchNorm> normalisation) {

    Part after(List<LayerSpec> earlier, List<LayerSpec> own) {
      return new Part(Stream.concat(earlier.stream(), own.stream()).toList(), normalisation);
    }
  }

  static Prefix of(LayerStack network, String layer) {
    Part part = upTo(network, layer).orElseThrow();
    return new Prefix(new LayerStack(network.input(), part.layers), part.normalisation);
  }

  private static Optional<Part> upTo(LayerStack chain, String name) {
    List<LayerSpec> layers = chain.layers();
    for (int i = 0; i < layers.size(); i++) {
      if (layers.get(i) instanceof LayerSpec.Parameterised own && own.name().equals(name)) {
        return Optional.of(
            i + 1 < layers.size() && layers.get(i + 1) instanceof LayerSpec.BatchNorm norm
                ? new Part(layers.subList(0, i + 2), Optional.of(norm))
                : new Part(layers.subList(0, i + 1), Optional.empty()));
      }
      if (layers.get(i) instanceof LayerSpec.Branching block) {
        List<LayerStack> branches =
            block.stacks(chain.input(i)).stream()
                .filter(b -> !b.parameterised().isEmpty())
                .toList();
        for (LayerStack branch : branches) {
          if (upTo(branch, name).orElse(null) instanceof Part inner) {
            boolean endsBlock =
                block instanceof LayerSpec.Residual
                    && branch.equals(branches.getLast())
                    && inner.layers.equals(branch.layers());
            return Optional.of(
                inner.after(layers.subList(0, i), endsBlock ? List.of(block) : inner.layers));
          }
        }
      }
    }
    return Optional.empty();
  }

  /**
   * @param whole a model of the whole network
   */
  ForwardPass pass(Weights whole, Dataset images) {
    float[] all = whole.dense();
    FloatBuffer values = FloatBuffer.allocate(stack.layout().size());
    for (ParameterTensor tensor : stack.layout().tensors()) {
      int from = whole.layout().find(tensor.layer(), tensor.role()).orElseThrow().offset();
      values.put(all, from, tensor.size());
    }
    return new ForwardPass(stack, Weights.full(stack.layout(), values.array()), images);
  }
}
