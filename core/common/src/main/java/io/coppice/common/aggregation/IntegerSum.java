package io.coppice.common.aggregation;

import static io.coppice.common.Preconditions.checkArgument;

import java.nio.ByteBuffer;
import java.nio.ByteOrder;

/**
 * A sum of vectors of whole numbers modulo 2^16, 2^32 or 2^64. Additions wrap, so their order does
 * not matter. In bytes, numbers are little-endian and in two's complement.
 */
public final class IntegerSum {

  /** Modulo 2^64, also for shorter numbers: their low bits are the same. */
  private final long[] sum;

  private final int bytesPerValue;

  /**
   * @param values length of the vectors
   * @param bytesPerValue 2, 4 or 8
   */
  public IntegerSum(int values, int bytesPerValue) {
    this.sum = new long[values];
    this.bytesPerValue = bytesPerValue;
  }

  /** Length of the vectors. */
  public int size() {
    return sum.length;
  }

  public int bytesPerValue() {
    return bytesPerValue;
  }

  public IntegerSum add(ByteBuffer numbers) {
    return add(numbers, 1);
  }

  public IntegerSum add(long[] values) {
    for (int i = 0; i < sum.length; i++) {
      sum[i] += values[i];
    }
    return this;
  }

  public IntegerSum subtract(ByteBuffer numbers) {
    return add(numbers, -1);
  }

  /** Copies in bulk: single reads from a buffer would take most of the time. */
  private IntegerSum add(ByteBuffer numbers, long sign) {
    ByteBuffer in = numbers.slice().order(ByteOrder.LITTLE_ENDIAN);
    checkArgument(
        in.remaining() == sum.length * bytesPerValue,
        "%d bytes are not %d numbers.",
        in.remaining(),
        sum.length);
    if (bytesPerValue == Long.BYTES) {
      long[] longs = new long[sum.length];
      in.asLongBuffer().get(longs);
      for (int i = 0; i < longs.length; i++) {
        sum[i] += sign * longs[i];
      }
    } else if (bytesPerValue == Short.BYTES) {
      short[] shorts = new short[sum.length];
      in.asShortBuffer().get(shorts);
      for (int i = 0; i < shorts.length; i++) {
        sum[i] += sign * shorts[i];
      }
    } else {
      int[] ints = new int[sum.length];
      in.asIntBuffer().get(ints);
      for (int i = 0; i < ints.length; i++) {
        sum[i] += sign * ints[i];
      }
    }
    return this;
  }

  private long value(int i) {
    int unused = Long.SIZE - Byte.SIZE * bytesPerValue;
    return (sum[i] << unused) >> unused;
  }

  /** The sum in bytes. */
  public ByteBuffer toBytes() {
    ByteBuffer out = ByteBuffer.allocate(sum.length * bytesPerValue).order(ByteOrder.LITTLE_ENDIAN);
    if (bytesPerValue == Long.BYTES) {
      out.asLongBuffer().put(sum);
    } else if (bytesPerValue == Short.BYTES) {
      short[] shorts = new short[sum.length];
      for (int i = 0; i < shorts.length; i++) {
        shorts[i] = (short) sum[i];
      }
      out.asShortBuffer().put(shorts);
    } else {
      int[] ints = new int[sum.length];
      for (int i = 0; i < ints.length; i++) {
        ints[i] = (int) sum[i];
      }
      out.asIntBuffer().put(ints);
    }
    return out.order(ByteOrder.BIG_ENDIAN);
  }

  /** Whether every value is from -limit to limit. */
  public boolean isWithin(long limit) {
    for (int i = 0; i < sum.length; i++) {
      long value = value(i);
      if (value < -limit || value > limit) {
        return false;
      }
    }
    return true;
  }

  /** Every value times {@code unit}, divided by {@code divisor}; rounded once to float. */
  public float[] times(double unit, long divisor) {
    float[] product = new float[sum.length];
    for (int i = 0; i < sum.length; i++) {
      product[i] = (float) (value(i) * unit / divisor);
    }
    return product;
  }
}
