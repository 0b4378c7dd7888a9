package io.coppice.pruning;

import io.coppice.common.model.Mask;
import io.coppice.common.model.ParameterLayout;
import io.coppice.common.model.ParameterTensor;
import io.coppice.common.model.ParameterTensor.Role;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.BitSet;
import java.util.List;
import java.util.stream.IntStream;

/** Connects units with masks and models. A cut unit has no active weight that makes or reads it. */
public record UnitMasks(Units units, ParameterLayout layout) {

  /**
   * Returns the importance of every unit: the sum of (w x dw)² over all weights w that read it.
   *
   * @param before the model before a round, all parameters in layout order
   * @param delta what the round added to it, in the same order
   * @return {@link Units#count} values, each at least 0
   */
  public double[] importance(float[] before, float[] delta) {
    double[] importance = new double[units.count()];
    for (Units.Layer layer : units.layers()) {
      ParameterTensor weight = layout.find(layer.name(), Role.WEIGHT).orElseThrow();
      int length = layer.read().length * layer.kernel();
      for (int row = weight.offset(); length > 0 && row < weight.end(); row += length) {
        for (int i = 0; i < length; i++) {
          double product = (double) before[row + i] * (double) delta[row + i];
          importance[layer.read()[i / layer.kernel()]] += product * product;
        }
      }
    }
    return importance;
  }

  /**
   * Returns the units that any active weight reads, and those that are never cut. Bit i stands for
   * unit i.
   */
  public BitSet active(Mask mask) {
    BitSet active = new BitSet();
    units.groups().stream()
        .filter(Units.Group::fixed)
        .flatMapToInt(group -> Arrays.stream(group.units()))
        .forEach(active::set);
    for (int l = 0; l < layout.prunable().size(); l++) {
      Units.Layer layer = layer(layout.prunable().get(l));
      BitSet bits = mask.bits(l);
      int length = layer.read().length * layer.kernel();
      BitSet inAnyRow = new BitSet();
      for (int row = 0; row < layer.made().length; row++) {
        inAnyRow.or(bits.get(row * length, (row + 1) * length));
      }
      inAnyRow.stream().forEach(i -> active.set(layer.read()[i / layer.kernel()]));
    }
    return active;
  }

  private Units.Layer layer(ParameterTensor weight) {
    return units.layers().stream()
        .filter(layer -> layer.name().equals(weight.layer()))
        .findFirst()
        .orElseThrow();
  }

  /**
   * Returns the mask in which a weight is active if the units that it makes and reads both are.
   *
   * @param active bit i for unit i; must include the units that are never cut
   */
  public Mask mask(BitSet active) {
    List<BitSet> bits = new ArrayList<>();
    for (ParameterTensor tensor : layout.prunable()) {
      Units.Layer layer = layer(tensor);
      BitSet own = new BitSet(tensor.size());
      int length = layer.columns() * layer.kernel();
      int[] read = IntStream.range(0, length).filter(i -> layer.isRead(i, active)).toArray();
      for (int row = 0; row < layer.made().length; row++) {
        for (int i = 0; i < read.length && active.get(layer.made()[row]); i++) {
          own.set(row * length + read[i]);
        }
      }
      bits.add(own);
    }
    return Mask.of(layout, bits);
  }
}
