package io.coppice.learning.onnx;

import io.coppice.common.Diagnostic;
import io.coppice.common.model.Mask;
import io.coppice.common.model.ParameterTensor;
import io.coppice.common.model.Weights;
import io.coppice.engine.nn.LayerSpec;
import io.coppice.engine.nn.LayerStack;
import java.util.List;
import java.util.Optional;

/**
 * Finds a deep network without normalisation that still has PyTorch's default initial weights. Each
 * such ReLU layer divides the signal's variance by six, so the outputs hardly depend on the input
 * (He et al., "Delving Deep into Rectifiers", 2015).
 */
public final class VanishingSignal {

  /** LeNet-5 has five such layers, and learns well. */
  private static final int MIN_DEPTH = 6;

  private final Weights initial;

  private VanishingSignal(Weights initial) {
    this.initial = initial;
  }

  /** Returns a warning with the remedy if a network's initial weights have this fault. */
  public static Optional<Diagnostic> in(LayerStack stack, Weights initial) {
    int depth = new VanishingSignal(initial).depth(stack.layers(), 0);
    if (depth < MIN_DEPTH) {
      return Optional.empty();
    }
    return Optional.of(
        Diagnostic.warning(
                "vanishing-signal",
                "The network has %d layers in a row with PyTorch's default initial weights and no normalisation, so it may learn slowly or not at all.",
                depth)
            .withRemedy(
                "Use He initialisation: before the export, call torch.nn.init.kaiming_uniform_(layer.weight) for each convolution and linear layer."));
  }

  /** Counts the layers with default weights since the last normalisation, on the shortest path. */
  private int depth(List<LayerSpec> layers, int start) {
    int depth = start;
    for (LayerSpec layer : layers) {
      int before = depth;
      depth =
          switch (layer) {
            case LayerSpec.Normalisation _ -> 0;
            case LayerSpec.Weighted weighted when hasDefaultWeights(weighted) -> before + 1;
            case LayerSpec.Branching block ->
                block.branches().stream()
                    .mapToInt(branch -> depth(branch, before))
                    .min()
                    .orElse(before);
            default -> before;
          };
    }
    return depth;
  }

  /**
   * PyTorch draws uniformly up to 1 / sqrt(inputs). Training soon moves some weight beyond that.
   */
  private boolean hasDefaultWeights(LayerSpec.Weighted layer) {
    ParameterTensor weight =
        initial.layout().find(layer.name(), ParameterTensor.Role.WEIGHT).orElseThrow();
    double largest = 0;
    Mask.Span span = initial.mask().span(weight);
    for (int i = span.from(); i < span.to(); i++) {
      largest = Math.max(largest, Math.abs(initial.values()[i]));
    }
    double share = largest * Math.sqrt((double) weight.size() / weight.shape().getFirst());
    return share > 0.8 && share < 1.001;
  }
}
