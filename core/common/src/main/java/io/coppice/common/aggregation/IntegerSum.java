package io.coppice.common.aggregation;

import static io.coppice.common.Preconditions.checkArgument;

import java.nio.ByteBuffer;
import java.nio.ByteOrder;

/**
 * A sum of vectors of whole numbers modulo 2^16, 2^32 or 2^64. Additions wrap, so their order does
 * not matter. In bytes, numbers are little-endian and in two's complement.
 */
public final class IntegerSum {

  /**
   * The numbers side by side, as in their bytes. A sum then takes no more memory than one update,
   * and one addition covers up to four numbers.
   */
  private final long[] words;

  private final int size;
  private final int bits;

  /**
   * @param values length of the vectors
   * @param bytesPerValue 2, 4 or 8
   */
  public IntegerSum(int values, int bytesPerValue) {
    this.words = new long[Math.ceilDiv(values, Long.BYTES / bytesPerValue)];
    this.size = values;
    this.bits = Byte.SIZE * bytesPerValue;
  }

  /** Length of the vectors. */
  public int size() {
    return size;
  }

  public int bytesPerValue() {
    return bits / Byte.SIZE;
  }

  public IntegerSum add(ByteBuffer numbers) {
    return addWords(wordsOf(numbers), 0);
  }

  public IntegerSum add(long[] values) {
    long[] packed = new long[words.length];
    for (int i = 0; i < size; i++) {
      packed[word(i)] |= (values[i] << (Long.SIZE - bits)) >>> bitsAbove(i);
    }
    return addWords(packed, 0);
  }

  public IntegerSum subtract(ByteBuffer numbers) {
    return addWords(wordsOf(numbers), ~0L);
  }

  /**
   * Adds the sign bits separately, so that no carry reaches the next number (Warren, "Hacker's
   * Delight", 2-18).
   *
   * @param flip 0 to add; all ones to subtract, because a - b = ~(~a + b)
   */
  private IntegerSum addWords(long[] other, long flip) {
    long signs = 0;
    for (int bit = bits - 1; bit < Long.SIZE; bit += bits) {
      signs |= 1L << bit;
    }
    for (int w = 0; w < words.length; w++) {
      long a = words[w] ^ flip;
      long b = other[w];
      words[w] = ((a & ~signs) + (b & ~signs)) ^ ((a ^ b) & signs) ^ flip;
    }
    return this;
  }

  /** Copies in bulk: single reads from a buffer would take most of the time. */
  private long[] wordsOf(ByteBuffer numbers) {
    ByteBuffer in = numbers.slice().order(ByteOrder.LITTLE_ENDIAN);
    checkArgument(
        in.limit() == size * bytesPerValue(), "%d bytes are not %d numbers.", in.limit(), size);
    long[] packed = new long[words.length];
    int whole = in.limit() / Long.BYTES;
    in.asLongBuffer().get(packed, 0, whole);
    for (int b = whole * Long.BYTES; b < in.limit(); b++) {
      packed[whole] |= Byte.toUnsignedLong(in.get(b)) << (b % Long.BYTES * Byte.SIZE);
    }
    return packed;
  }

  private int word(int i) {
    return (int) (((long) i * bits) >>> 6);
  }

  /** How many bits of its word lie above a number. */
  private int bitsAbove(int i) {
    return Long.SIZE - bits - ((i * bits) & (Long.SIZE - 1));
  }

  private long value(int i) {
    return (words[word(i)] << bitsAbove(i)) >> (Long.SIZE - bits);
  }

  /** The sum in bytes. */
  public ByteBuffer toBytes() {
    ByteBuffer out = ByteBuffer.allocate(size * bytesPerValue()).order(ByteOrder.LITTLE_ENDIAN);
    int whole = out.limit() / Long.BYTES;
    out.asLongBuffer().put(words, 0, whole);
    for (int b = whole * Long.BYTES; b < out.limit(); b++) {
      out.put(b, (byte) (words[whole] >>> (b % Long.BYTES * Byte.SIZE)));
    }
    return out.order(ByteOrder.BIG_ENDIAN);
  }

  /** Whether every value is from -limit to limit. */
  public boolean isWithin(long limit) {
    for (int i = 0; i < size; i++) {
      long value = value(i);
      if (value < -limit || value > limit) {
        return false;
      }
    }
    return true;
  }

  /** Every value times {@code unit}, divided by {@code divisor}; rounded once to float. */
  public float[] times(double unit, long divisor) {
    float[] product = new float[size];
    for (int i = 0; i < size; i++) {
      product[i] = (float) (value(i) * unit / divisor);
    }
    return product;
  }
}
