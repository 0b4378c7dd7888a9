package io.coppice.pruning;

import static io.coppice.common.Preconditions.checkArgument;
import static io.coppice.common.Preconditions.illegal;

import io.coppice.common.model.ParameterLayout;
import java.util.Arrays;

/**
 * How long a round takes: {@code fixedSeconds + sum over layers of activeWeights[l] x
 * secondsPerWeight(l)} (T(M) in PruneFL). Biases cost nothing.
 *
 * @param name where the numbers come from
 * @param fixedSeconds seconds that do not depend on the mask, at least 0
 * @param communicationSecondsPerWeight seconds to send one active weight up and down, at least 0
 * @param computationSecondsPerWeight one entry per prunable layer: seconds to compute with one
 *     active weight in all local steps of a round, at least 0
 */
@SuppressWarnings("ArrayRecordComponent") // never compared
public record CostModel(
    String name,
    double fixedSeconds,
    double communicationSecondsPerWeight,
    double[] computationSecondsPerWeight) {

  /** Number of prunable layers. */
  public int layers() {
    return computationSecondsPerWeight.length;
  }

  /**
   * Returns the seconds per round to send and to compute one active weight.
   *
   * @param layer index among the prunable layers, from 0
   */
  public double secondsPerWeight(int layer) {
    return communicationSecondsPerWeight + computationSecondsPerWeight[layer];
  }

  /**
   * Returns the seconds of one round, including the fixed ones.
   *
   * @param activeWeights one count per prunable layer, as from {@code Mask.keptPerLayer}
   */
  public double roundSeconds(int[] activeWeights) {
    double seconds = fixedSeconds;
    for (int l = 0; l < activeWeights.length; l++) {
      seconds += activeWeights[l] * secondsPerWeight(l);
    }
    return seconds;
  }

  /** Like {@link #roundSeconds}, without communication. */
  public double trainingSeconds(int[] activeWeights) {
    return roundSeconds(activeWeights)
        - communicationSecondsPerWeight * Arrays.stream(activeWeights).sum();
  }

  /**
   * Checks that the model fits a network.
   *
   * @throws IllegalArgumentException if it has other layers, or a weight costs nothing: then
   *     pruning it would be pointless
   */
  void checkFits(ParameterLayout layout) {
    checkArgument(
        layers() == layout.prunable().size(),
        "The cost model %s is made for %d prunable layers, but the model has %d.",
        name,
        layers(),
        layout.prunable().size());
    for (int l = 0; l < layers(); l++) {
      double seconds = secondsPerWeight(l);
      if (!(seconds > 0 && seconds < Double.POSITIVE_INFINITY)) {
        throw illegal(
            "Cost model %s: a weight of layer %s takes %s seconds; it must take more than 0.",
            name, layout.prunable().get(l).layer(), seconds);
      }
    }
  }
}
