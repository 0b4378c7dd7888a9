package io.coppice.run.settings;

import io.coppice.common.model.Mask;
import io.coppice.common.model.ParameterLayout;
import io.coppice.common.model.ParameterTensor;
import io.coppice.pruning.Growth;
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
   * Returns the parameters as they are if most layers are pruned. Otherwise it returns a copy whose
   * zero weights are {@link Growth#ACTIVE_ZERO}.
   *
   * @param parameters all parameters in layout order
   */
  static float[] read(ParameterLayout layout, float[] parameters) {
    Mask nonZero = Mask.ofNonZero(layout, parameters);
    if (nonZero.density() == 1 || areMostLayersPruned(nonZero)) {
      return parameters;
    }
    float[] marked = parameters.clone();
    for (int layer = 0; layer < layout.prunable().size(); layer++) {
      ParameterTensor weight = layout.prunable().get(layer);
      // A layer of only zeros, such as a new head, counts as unpruned already.
      if (nonZero.kept(layer) < weight.size()) {
        for (int i = weight.offset(); i < weight.end(); i++) {
          marked[i] = marked[i] == 0 ? Growth.ACTIVE_ZERO : marked[i];
        }
      }
    }
    return marked;
  }

  private static boolean areMostLayersPruned(Mask nonZero) {
    List<ParameterTensor> layers = nonZero.layout().prunable();
    int pruned = 0;
    for (int layer = 0; layer < layers.size(); layer++) {
      ParameterTensor weight = layers.get(layer);
      BitSet bits = nonZero.bits(layer);
      // Whole inputs of the first layer, and whole outputs of the last one, may just be new.
      int outputs = weight.shape().get(0);
      int inputs = weight.shape().get(1);
      int kernel = weight.size() / outputs / inputs;
      long usedInputs = layer == 0 ? used(bits, kernel, inputs) : inputs;
      long usedOutputs =
          layer == layers.size() - 1 ? used(bits, kernel * inputs, outputs) : outputs;
      if (nonZero.kept(layer) <= (1 - MIN_PRUNED_SHARE) * usedOutputs * usedInputs * kernel) {
        pruned++;
      }
    }
    return 2 * pruned > layers.size();
  }

  /** Counts the positions along one axis of a row-major tensor that have any weight left. */
  private static int used(BitSet bits, int stride, int length) {
    BitSet positions = new BitSet(length);
    bits.stream().forEach(i -> positions.set(i / stride % length));
    return positions.cardinality();
  }
}
