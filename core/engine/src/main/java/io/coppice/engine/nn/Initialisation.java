package io.coppice.engine.nn;

import io.coppice.common.random.SplitMix64;
import java.util.function.DoubleSupplier;

/** The distribution of a layer's initial weights. A seed gives the same bits on every machine. */
public sealed interface Initialisation permits KaimingUniform, KaimingNormal {

  /** Whether the fan-in or the fan-out sets the scale of the weights. */
  enum Fan {
    /** The number of values that go into one output. */
    IN,
    /**
     * The number of outputs that one value goes into: output channels x kernel positions, or output
     * features.
     */
    OUT;

    int of(int fanIn, int fanOut) {
      return this == IN ? fanIn : fanOut;
    }
  }

  /**
   * The weights of a layer, in row-major order.
   *
   * @param fanIn number of values that go into one output, at least 1
   * @param fanOut number of outputs that one value goes into, at least 1
   */
  DoubleSupplier weights(int fanIn, int fanOut, SplitMix64 random);
}
