package io.coppice.engine.kernels;

import static io.coppice.engine.kernels.VectorRuns.Q;

import jdk.incubator.vector.FloatVector;

/**
 * Sums of a vector's lanes in a defined order. The Vector API's own reduction does not define one,
 * and it does change once a method is compiled. Then the same training would not give the same
 * bits.
 */
final class Lanes {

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
    FloatVector four = (FloatVector) v.reinterpretShape(Q, 0);
    if (v.length() >= 8) {
      four = four.add((FloatVector) v.reinterpretShape(Q, 1));
    }
    if (v.length() >= 16) {
      four = four.add((FloatVector) v.reinterpretShape(Q, 2));
      four = four.add((FloatVector) v.reinterpretShape(Q, 3));
    }
    return four;
  }
}
