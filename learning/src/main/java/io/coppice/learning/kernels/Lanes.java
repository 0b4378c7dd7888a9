package io.coppice.learning.kernels;

import jdk.incubator.vector.FloatVector;
import jdk.incubator.vector.VectorSpecies;

/**
 * Sums of a vector's lanes in a defined order. The Vector API's own reduction does not define one,
 * and it does change once a method is compiled. Then the same training would not give the same
 * bits.
 */
final class Lanes {

  /** Four lanes, which every processor has. */
  static final VectorSpecies<Float> QUAD = FloatVector.SPECIES_128;

  private Lanes() {}

  /**
   * The sum of four lanes. Other vectors are folded first. A check here would meet both lengths,
   * and the compiler would create an object per vector.
   */
  static float sum(FloatVector four) {
    return (four.lane(0) + four.lane(2)) + (four.lane(1) + four.lane(3));
  }

  /** Adds a vector's lanes up to four. */
  static FloatVector fold(FloatVector v) {
    FloatVector four = (FloatVector) v.reinterpretShape(QUAD, 0);
    if (v.length() >= 8) {
      four = four.add((FloatVector) v.reinterpretShape(QUAD, 1));
    }
    if (v.length() >= 16) {
      four = four.add((FloatVector) v.reinterpretShape(QUAD, 2));
      four = four.add((FloatVector) v.reinterpretShape(QUAD, 3));
    }
    return four;
  }
}
