package io.coppice.pruning;

import io.coppice.common.model.Mask;
import io.coppice.common.model.ParameterLayout;
import io.coppice.common.model.ParameterTensor;
import io.coppice.engine.nn.Architecture;
import io.coppice.engine.nn.InitialParameters;
import java.util.Arrays;
import java.util.BitSet;
import java.util.stream.IntStream;

/**
 * Gives a trained model new units and new classes. In all parameters here, a weight is pruned if it
 * is 0. Values are only copied or drawn from a seed, so every machine gets the same bits.
 */
public final class Growth {

  /** The units to add, as a percentage of their group's size in the full network. */
  private static final int NEW_PERCENT = 30;

  /** Replaces 0 in an active weight. It is too small to change a prediction. */
  public static final float ACTIVE_ZERO = 0x1p-40f;

  private Growth() {}

  /**
   * Returns a copy of a model's parameters in which only the pruned weights are 0. Active zeros
   * become {@link #ACTIVE_ZERO}, and so does the first weight of a layer without active ones.
   *
   * @param parameters all parameters, in the order of the mask's layout
   */
  public static float[] marked(float[] parameters, Mask mask) {
    float[] marked = parameters.clone();
    for (ParameterTensor weight : mask.layout().prunable()) {
      for (int i = weight.offset(); i < weight.end(); i++) {
        marked[i] = marked[i] == 0 ? ACTIVE_ZERO : marked[i];
      }
    }
    mask.zeroPruned(marked);
    // A layer of zeros would count as not pruned at all, so it keeps one weight.
    IntStream.range(0, mask.layout().prunable().size())
        .filter(layer -> mask.kept(layer) == 0)
        .forEach(layer -> marked[mask.layout().prunable().get(layer).offset()] = ACTIVE_ZERO);
    return marked;
  }

  /**
   * Adds outputs whose weights and biases are 0 or {@link #ACTIVE_ZERO}, so that they start at
   * about 0. A new weight is active if any older output reads the same input.
   *
   * @param parameters {@linkplain #marked marked}, in the order of {@code layout}
   * @param wider the tensors of {@code layout}, some with more rows
   * @return a new array in the order of {@code wider}
   */
  public static float[] withClasses(
      float[] parameters, ParameterLayout layout, ParameterLayout wider) {
    float[] grown = new float[wider.size()];
    for (int t = 0; t < layout.tensors().size(); t++) {
      ParameterTensor before = layout.tensors().get(t);
      ParameterTensor after = wider.tensors().get(t);
      System.arraycopy(parameters, before.offset(), grown, after.offset(), before.size());
      int columns = before.size() / before.shape().getFirst();
      BitSet read = new BitSet();
      IntStream.range(0, before.size())
          .filter(i -> before.prunable() && parameters[before.offset() + i] != 0)
          .forEach(i -> read.set(i % columns));
      for (int i = before.size(); i < after.size(); i++) {
        grown[after.offset() + i] = read.get(i % columns) ? ACTIVE_ZERO : 0;
      }
    }
    return grown;
  }

  /**
   * Puts new units where others were cut: up to 30 % of each group's full size, rounded up to whole
   * blocks of channels. They get ordinary initial weights on both sides, because units that start
   * with zero weights learn almost nothing.
   *
   * @param parameters {@linkplain #marked marked}, in the network's layout order; not changed
   * @param seed of the initial weights
   * @return a new array of marked parameters
   */
  public static float[] withUnits(float[] parameters, Architecture network, long seed) {

    Units units = Units.of(network.stack());
    UnitMasks masks = new UnitMasks(units, network.layout());
    BitSet old = masks.active(Mask.ofNonZero(network.layout(), parameters));
    BitSet wanted = (BitSet) old.clone();
    for (Units.Group group : units.groups()) {
      Arrays.stream(group.units())
          .filter(unit -> !old.get(unit))
          .limit(Math.ceilDiv(group.units().length * NEW_PERCENT, 100))
          .forEach(wanted::set);
    }
    float[] fresh = marked(InitialParameters.of(network, seed), masks.mask(units.filled(wanted)));
    float[] kept = masks.mask(old).factors();
    for (ParameterTensor tensor : network.layout().tensors()) {
      int[] rows = units.rows(tensor.layer());
      for (int i = tensor.offset(); i < tensor.end(); i++) {
        int unit = rows[(i - tensor.offset()) / (tensor.size() / rows.length)];
        fresh[i] = kept[i] != 0 && old.get(unit) ? parameters[i] : fresh[i];
      }
    }
    return fresh;
  }
}
