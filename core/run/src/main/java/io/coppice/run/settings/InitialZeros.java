package io.coppice.run.settings;

import io.coppice.common.model.Mask;
import io.coppice.common.model.ParameterTensor;
import io.coppice.common.model.Weights;
import io.coppice.pruning.Growth;
import java.util.Arrays;
import java.util.BitSet;
import java.util.List;

/**
 * Decides what the zeros in a user's initial weights mean. A run takes each zero as pruned, but
 * people also use zeros for new weights that are to learn, such as those of another input channel.
 */
final class InitialZeros {

  /** Rounding a trained layer to 8 bits already turns a few percent of its weights into zeros. */
  private static final double MIN_PRUNED_SHARE = 0.1;

  private InitialZeros() {}

  /**
   * Returns the model as it is if most layers are pruned. Otherwise it returns an unpruned copy, in
   * which the missing weights are {@link Growth#ACTIVE_ZERO}.
   *
   * @param nonZero a model whose zeros were taken as pruned
   */
  static Weights read(Weights nonZero) {
    if (nonZero.mask().density() == 1 || areMostLayersPruned(nonZero.mask())) {
      return nonZero;
    }
    float[] marked = new float[nonZero.layout().size()];
    Arrays.fill(marked, Growth.ACTIVE_ZERO);
    nonZero.copyTo(marked);
    return Weights.full(nonZero.layout(), marked);
  }

  private static boolean areMostLayersPruned(Mask nonZero) {
    List<ParameterTensor> layers = nonZero.layout().prunable();
    int pruned = 0;
    for (int layer = 0; layer < layers.size(); layer++) {
      ParameterTensor weight = layers.get(layer);
      Mask.Span active = nonZero.span(layer);
      // Whole inputs of the first layer, and whole outputs of the last one, may just be new.
      int outputs = weight.shape().get(0);
      int inputs = weight.shape().get(1);
      int kernel = weight.size() / outputs / inputs;
      long usedInputs = layer == 0 ? used(active, kernel, inputs) : inputs;
      long usedOutputs =
          layer == layers.size() - 1 ? used(active, kernel * inputs, outputs) : outputs;
      if (nonZero.kept(layer) <= (1 - MIN_PRUNED_SHARE) * usedOutputs * usedInputs * kernel) {
        pruned++;
      }
    }
    return 2 * pruned > layers.size();
  }

  /** Counts the positions along one axis of a row-major tensor that have any weight left. */
  private static int used(Mask.Span active, int stride, int length) {
    BitSet positions = new BitSet(length);
    active.stream().forEach(i -> positions.set(i / stride % length));
    return positions.cardinality();
  }
}
