package io.coppice.run;

import java.nio.ByteBuffer;
import java.nio.ByteOrder;

/**
 * The vector of an update, or of an aggregate. Its type says whether the aggregator averages
 * updates, or sums them exactly.
 */
@SuppressWarnings("ArrayRecordComponent") // handed over, never compared
public sealed interface Values {

  int size();

  /**
   * The values of a {@link Mean}, without a copy.
   *
   * @throws IllegalStateException if this is a {@link Sum}
   */
  default float[] floats() {
    throw new IllegalStateException("An exact sum has no floats.");
  }

  /**
   * The values of a {@link Sum}, without a copy.
   *
   * @throws IllegalStateException if this is a {@link Mean}
   */
  default long[] longs() {
    throw new IllegalStateException("A mean has no whole numbers.");
  }

  /** The aggregate is the weighted mean of the updates, rounded to the run's encoding. */
  record Mean(float[] floats) implements Values {
    @Override
    public int size() {
      return floats.length;
    }
  }

  /** The aggregate is the exact sum of the updates, in 64 bits. */
  record Sum(long[] longs) implements Values {
    @Override
    public int size() {
      return longs.length;
    }

    /**
     * Encodes {@code count} values, starting at index {@code from}, as little-endian {@code INT64}.
     */
    public ByteBuffer encode(int from, int count) {
      ByteBuffer bytes = ByteBuffer.allocate(count * Long.BYTES);
      bytes.duplicate().order(ByteOrder.LITTLE_ENDIAN).asLongBuffer().put(longs, from, count);
      return bytes;
    }
  }
}
