package io.coppice.engine.kernels;

import static io.coppice.engine.kernels.VectorRuns.Q;

import jdk.incubator.vector.FloatVector;

/**
 * Sums a SIMD vector's lanes in a fixed order. The Vector API's own reduction leaves the order
 * open, and it does change once the JIT compiles a method. Training would then not be reproducible
 * bit for bit.
 */
final class Lanes {

  private Lanes() {}

  /**
   * Sums a vector of four lanes. Callers must {@link #fold} longer vectors first. If this method
   * saw vectors of two lengths, the JIT compiler would allocate an object for each vector.
   */
  static float sum(FloatVector four) {
    return (four.lane(0) + four.lane(2)) + (four.lane(1) + four.lane(3));
  }

  /** Reduces a vector to four lanes, by adding its groups of four. */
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
