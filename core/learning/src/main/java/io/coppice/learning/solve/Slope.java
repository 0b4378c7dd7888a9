package io.coppice.learning.solve;

import io.coppice.engine.nn.ActivationFunction;
import io.coppice.engine.nn.LayerSpec;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Optional;

/**
 * Estimates how much of an error passes from the previous layer to a layer's input, as the mean
 * squared slope of what lies between them. If smooth activations and gates counted as always open,
 * early layers would seem exponentially too important, and the cut would ruin the last ones.
 *
 * @param isSmooth whether an activation such as SiLU lies between, which passes positive values
 * @param gate the last layer of a gate that scales the input
 * @param factor a constant on top
 */
record Slope(boolean isSmooth, Optional<String> gate, double factor) {

  /** For no activation, a ReLU or a ReLU6. */
  private static final Slope PLAIN = new Slope(false, Optional.empty(), 1);

  /** The largest squared slope of the sigmoid that ends a gate. */
  private static final double OF_SIGMOID = 1.0 / 16;

  /** The slope before each convolution and linear layer, by name. */
  static Map<String, Slope> of(List<LayerSpec> network) {
    Map<String, Slope> slopes = new HashMap<>();
    follow(network, PLAIN, slopes);
    return slopes;
  }

  private static Slope follow(List<LayerSpec> layers, Slope first, Map<String, Slope> slopes) {
    Slope slope = first;
    for (LayerSpec layer : layers) {
      slope = slope.after(layer, slopes);
    }
    return slope;
  }

  private Slope after(LayerSpec layer, Map<String, Slope> slopes) {
    return switch (layer) {
      case LayerSpec.Weighted own -> {
        slopes.put(own.name(), this);
        yield PLAIN;
      }
      case LayerSpec.Activation own
          when own.curve() != ActivationFunction.CLIP && own.curve() != ActivationFunction.LINE ->
          new Slope(true, gate, factor);
      case LayerSpec.Gated own -> {
        Slope body = follow(own.body(), this, slopes);
        follow(own.gate(), this, slopes);
        Optional<String> last =
            own.gate().reversed().stream()
                .filter(LayerSpec.Weighted.class::isInstance)
                .map(weighted -> ((LayerSpec.Weighted) weighted).name())
                .findFirst();
        last.ifPresent(
            name ->
                slopes.compute(name, (_, old) -> new Slope(old.isSmooth, old.gate, OF_SIGMOID)));
        yield new Slope(body.isSmooth, last, body.factor);
      }
      case LayerSpec.Branching own -> {
        own.branches().forEach(branch -> follow(branch, this, slopes));
        yield PLAIN;
      }
      default -> this;
    };
  }

  /**
   * Adds the estimate for each channel of the current image to the sums.
   *
   * @param maps the layer's input
   * @param at the index of the first channel's sum
   */
  void add(ForwardPass pass, float[] maps, int channels, double[] sums, int at) {
    int positions = maps.length / channels;
    float[] logits = gate.map(pass::output).filter(all -> all.length == channels).orElse(null);
    for (int c = 0; c < channels; c++) {
      int open = 0;
      for (int i = c * positions; i < (c + 1) * positions; i++) {
        open += (isSmooth ? maps[i] > 0 : maps[i] != 0 && maps[i] != 6) ? 1 : 0;
      }
      double scale = logits == null ? 1 : 1 / (1 + Math.exp(-logits[c]));
      sums[at + c] += factor * scale * scale * open / positions;
    }
  }
}
