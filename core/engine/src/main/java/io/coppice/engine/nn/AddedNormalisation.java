package io.coppice.engine.nn;

import io.coppice.engine.nn.LayerStack.Placed;
import java.util.ArrayList;
import java.util.List;
import java.util.Set;
import java.util.stream.Collectors;

/**
 * The batch normalisation that a network for images gets only for its training, because narrow
 * layers learn much better with it. Exports fold it into the convolutions.
 *
 * <p>Definitions state only whether a network has it, so where it goes must never change.
 */
public final class AddedNormalisation {

  /** Follows the convolution's name, so that the mark survives in an ONNX graph. */
  private static final String SUFFIX = "~norm";

  private AddedNormalisation() {}

  /** The normalisation that follows a convolution. */
  public static LayerSpec.BatchNorm after(LayerSpec.Weighted convolution) {
    return new LayerSpec.BatchNorm(convolution.name() + SUFFIX);
  }

  /** The convolutions that make maps of an image, and have no normalisation after them. */
  public static List<LayerSpec.Weighted> lacking(LayerStack network) {
    List<Placed> all = network.parameterised();
    List<LayerSpec.Weighted> found = new ArrayList<>();
    for (int i = 0; i + 1 < all.size() && network.input().height() > 1; i++) {
      if (all.get(i).layer() instanceof LayerSpec.Weighted layer
          && layer.output(all.get(i).input()).positions() > 1
          && all.get(i + 1).layer() instanceof LayerSpec.Weighted) {
        found.add(layer);
      }
    }
    return found;
  }

  /** The convolutions that have an added normalisation after them. */
  public static List<LayerSpec.Weighted> having(LayerStack network) {
    Set<String> names =
        network.parameterised().stream().map(own -> own.layer().name()).collect(Collectors.toSet());
    return network.parameterised().stream()
        .map(Placed::layer)
        .filter(LayerSpec.Weighted.class::isInstance)
        .map(LayerSpec.Weighted.class::cast)
        .filter(layer -> names.contains(layer.name() + SUFFIX))
        .toList();
  }

  /** Normalises each convolution that is {@link #lacking} it. Its bias would have no effect. */
  public static LayerStack add(LayerStack network) {
    List<LayerSpec.Weighted> lacking = lacking(network);
    return network.replaced(
        spec ->
            spec instanceof LayerSpec.Weighted layer && lacking.contains(layer)
                ? List.of(layer.withBias(false), after(layer))
                : List.of(spec));
  }

  /** The layers of an export: a bias replaces each added normalisation. */
  public static LayerStack remove(LayerStack network) {
    List<LayerSpec.Weighted> having = having(network);
    if (having.isEmpty()) {
      return network;
    }
    return network.replaced(
        spec ->
            switch (spec) {
              case LayerSpec.Weighted layer when having.contains(layer) ->
                  List.of(layer.withBias(true));
              case LayerSpec.BatchNorm norm when norm.name().endsWith(SUFFIX) -> List.of();
              default -> List.of(spec);
            });
  }
}
