package io.coppice.run;

import java.nio.ByteBuffer;
import java.nio.ByteOrder;

/** The vector of an update, or of an aggregate. Its type says how the log combines updates. */
@SuppressWarnings("ArrayRecordComponent") // handed over, never compared
public sealed interface Values {

  /** Number of values. */
  int size();

  /**
   * @throws IllegalStateException if this is no {@link Mean}
   */
  default float[] floats() {
    throw new IllegalStateException("An exact sum has no floats.");
  }

  /**
   * @throws IllegalStateException if this is no {@link Sum}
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

    /** Some of the values in the encoding {@code INT64}. */
    public ByteBuffer encode(int from, int count) {
      ByteBuffer bytes = ByteBuffer.allocate(count * Long.BYTES);
      bytes.duplicate().order(ByteOrder.LITTLE_ENDIAN).asLongBuffer().put(longs, from, count);
      return bytes;
    }
  }
}
