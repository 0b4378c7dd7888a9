package io.coppice.data;

/** Numbers in ascending order, each with its earlier index. Equal ones keep their order. */
public final class SortedValues {

  private static final int DIGIT_BITS = 8;
  private static final int DIGITS = 1 << DIGIT_BITS;

  /** Each has bits that sort like the number, without a sign, above its index. */
  private final long[] entries;

  private final int size;

  private SortedValues(long[] entries, int size) {
    this.entries = entries;
    this.size = size;
  }

  /**
   * Sorts the values that are within the bounds, and turns -0 into 0. It is a radix sort, because
   * comparisons would take most of the time of a large table.
   */
  public static SortedValues of(float[] values, Bounds kept) {
    long[] entries = new long[values.length];
    int size = 0;
    for (int i = 0; i < values.length; i++) {
      if (kept.contain(values[i])) {
        int bits = Float.floatToRawIntBits(values[i] + 0f);
        entries[size++] = (long) (bits < 0 ? ~bits : bits | Integer.MIN_VALUE) << Integer.SIZE | i;
      }
    }
    long[] other = new long[size];
    for (int shift = Integer.SIZE; shift < Long.SIZE; shift += 2 * DIGIT_BITS) {
      sortByDigit(entries, other, shift, size);
      sortByDigit(other, entries, shift + DIGIT_BITS, size);
    }
    return new SortedValues(entries, size);
  }

  private static void sortByDigit(long[] from, long[] to, int shift, int size) {
    int[] next = new int[DIGITS + 1];
    for (int i = 0; i < size; i++) {
      next[((int) (from[i] >>> shift) & (DIGITS - 1)) + 1]++;
    }
    for (int digit = 1; digit < DIGITS; digit++) {
      next[digit] += next[digit - 1];
    }
    for (int i = 0; i < size; i++) {
      to[next[(int) (from[i] >>> shift) & (DIGITS - 1)]++] = from[i];
    }
  }

  public int size() {
    return size;
  }

  public float value(int rank) {
    int bits = (int) (entries[rank] >>> Integer.SIZE);
    return Float.intBitsToFloat(bits < 0 ? bits & Integer.MAX_VALUE : ~bits);
  }

  public int index(int rank) {
    return (int) entries[rank];
  }
}
