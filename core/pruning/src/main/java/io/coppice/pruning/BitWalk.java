package io.coppice.pruning;

import java.util.BitSet;

/**
 * Walks over millions of bits, a word at a time. {@link BitSet#nextSetBit} searches its word again
 * for every bit, which takes longer than what a decision does with the bit.
 */
final class BitWalk {

  private final long[] words;
  private final long flip;
  private final int size;
  private final int[] indices = new int[Long.SIZE];
  private int start = -Long.SIZE;

  private BitWalk(BitSet bits, int size, long flip) {
    this.words = bits.toLongArray();
    this.size = size;
    this.flip = flip;
  }

  /** Starts a walk over the set bits below {@code size}. */
  static BitWalk overSet(BitSet bits, int size) {
    return new BitWalk(bits, size, 0);
  }

  /** Starts a walk over the clear bits below {@code size}. */
  static BitWalk overClear(BitSet bits, int size) {
    return new BitWalk(bits, size, -1);
  }

  /** Moves to the next word. False after the last one. */
  boolean next() {
    start += Long.SIZE;
    return start < size;
  }

  /**
   * The indices of the current word's matching bits, ascending. {@link #fill} says how many are
   * valid.
   */
  int[] indices() {
    return indices;
  }

  /** Fills {@link #indices}, and returns their number. */
  int fill() {
    int w = start / Long.SIZE;
    long left = (w < words.length ? words[w] : 0) ^ flip;
    if (size - start < Long.SIZE) {
      left &= (1L << size - start) - 1;
    }
    int count = 0;
    if (left == -1) {
      while (count < Long.SIZE) {
        indices[count] = start + count;
        count++;
      }
      return count;
    }
    for (; left != 0; left &= left - 1) {
      indices[count++] = start + Long.numberOfTrailingZeros(left);
    }
    return count;
  }
}
