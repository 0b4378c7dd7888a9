package io.coppice.pruning;

import io.coppice.common.Figures;
import java.util.ArrayList;
import java.util.EnumMap;
import java.util.List;
import java.util.Map;

/** Why the channels or neurons of a layer cannot be cut. */
public enum Obstacle {
  INPUT_OR_OUTPUT("they are tied to the network's input or output"),
  GROUP_NORM("a group normalisation needs all of them"),
  LAYER_NORM("a layer normalisation needs all of them"),
  GROUPED_CONVOLUTION("a grouped convolution makes or reads them"),
  SCALING("each is scaled by a constant of its own"),
  REARRANGEMENT(
      "Coppice cannot follow them through a reshape, or through a layer with transposed axes"),
  UNPRUNABLE("a layer that is never pruned makes or reads them"),
  POINTWISE(
      "the policy surgeon needs 16 to 1,024 channels, and a 1 x 1 convolution as their only reader"),
  PRETRAINED(
      "a pretrained layer needs at least 16 channels, and each layer that reads them may have at most 1,024 inputs, and must come after all grouped convolutions");

  private static final int NAMED_LAYERS = 12;

  private final String reason;

  Obstacle(String reason) {
    this.reason = reason;
  }

  /**
   * Returns a sentence for each kind of obstacle, with the names of its layers.
   *
   * @param obstacles by the name of a layer
   */
  public static List<String> explain(Map<String, Obstacle> obstacles) {
    Map<Obstacle, List<String>> layers = new EnumMap<>(Obstacle.class);
    obstacles.forEach(
        (layer, why) -> layers.computeIfAbsent(why, _ -> new ArrayList<>()).add(layer));
    return layers.entrySet().stream()
        .map(
            entry ->
                "The channels or neurons of %s cannot be cut, because %s."
                    .formatted(Figures.list(entry.getValue(), NAMED_LAYERS), entry.getKey().reason))
        .toList();
  }
}
