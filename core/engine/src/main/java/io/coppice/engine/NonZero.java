package io.coppice.engine;

/**
 * Helps to list non-zero values without a branch, which would often be mispredicted. The caller
 * writes every value, and then advances its index by {@link #flag}.
 */
final class NonZero {

  private NonZero() {}

  /** 0 for zero and minus zero, else 1. */
  static int flag(float value) {
    // The shift drops the sign. For any other value than 0, bits or -bits has the top bit set.
    int bits = Float.floatToRawIntBits(value) << 1;
    return (bits | -bits) >>> 31;
  }
}
