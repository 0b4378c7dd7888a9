package io.coppice.engine;

/**
 * Helps to collect non-zero values without a branch, which would often be mispredicted: write every
 * value, then move on by its flag.
 */
final class NonZero {

  private NonZero() {}

  /** 0 for zero and minus zero, else 1. */
  static int flag(float value) {
    // Without the sign, either the bits or their negative have the highest bit set.
    int bits = Float.floatToRawIntBits(value) << 1;
    return (bits | -bits) >>> 31;
  }
}
