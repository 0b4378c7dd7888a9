package io.coppice.learning.pruning;

import io.coppice.learning.model.Mask;
import io.coppice.learning.model.ParameterLayout;
import io.coppice.learning.model.ParameterTensor;
import io.coppice.learning.model.ParameterTensor.Role;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.BitSet;
import java.util.List;

/** Connects units with masks and models. A cut unit has no active weight that makes or reads it. */
public record UnitMasks(Units units, ParameterLayout layout) {

  /**
   * The importance of every unit: the sum of (w x dw)² over all weights w that read it.
   *
   * @param before the model before a round
   * @param delta what the round added to it
   */
  public double[] importance(float[] before, float[] delta) {
    double[] importance = new double[units.count()];
    for (Units.Layer layer : units.layers()) {
      ParameterTensor weight = layout.find(layer.name(), Role.WEIGHT).orElseThrow();
      for (int i = 0; layer.read().length > 0 && i < weight.size(); i++) {
        double product = (double) before[weight.offset() + i] * (double) delta[weight.offset() + i];
        importance[layer.read()[i / layer.kernel() % layer.columns()]] += product * product;
      }
    }
    return importance;
  }

  /** The units that any active weight reads, and those that are never cut. */
  public BitSet active(Mask mask) {
    BitSet active = fixed();
    for (int l = 0; l < layout.prunable().size(); l++) {
      Units.Layer layer = layer(layout.prunable().get(l));
      BitSet bits = mask.bits(l);
      if (layer.read().length > 0) {
        for (int i = bits.nextSetBit(0); i >= 0; i = bits.nextSetBit(i + 1)) {
          active.set(layer.read()[i / layer.kernel() % layer.columns()]);
        }
      }
    }
    return active;
  }

  private Units.Layer layer(ParameterTensor weight) {
    return units.layers().stream()
        .filter(layer -> layer.name().equals(weight.layer()))
        .findFirst()
        .orElseThrow();
  }

  private BitSet fixed() {
    BitSet fixed = new BitSet();
    units.groups().stream()
        .filter(Units.Group::fixed)
        .flatMapToInt(group -> Arrays.stream(group.units()))
        .forEach(fixed::set);
    return fixed;
  }

  /** The mask that cuts all other units. */
  public Mask mask(BitSet active) {
    List<BitSet> bits = new ArrayList<>();
    for (ParameterTensor tensor : layout.prunable()) {
      Units.Layer layer = layer(tensor);
      BitSet own = new BitSet(tensor.size());
      for (int i = 0; i < tensor.size(); i++) {
        int column = i / layer.kernel();
        boolean made = active.get(layer.made()[column / layer.columns()]);
        own.set(
            i,
            made
                && (layer.read().length == 0
                    || active.get(layer.read()[column % layer.columns()])));
      }
      bits.add(own);
    }
    return Mask.of(layout, bits);
  }
}
