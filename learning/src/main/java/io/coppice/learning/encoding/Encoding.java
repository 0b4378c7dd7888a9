package io.coppice.learning.encoding;

import static io.coppice.learning.Preconditions.checkArgument;

import java.nio.ByteBuffer;
import java.nio.ByteOrder;
import java.util.Optional;

/** The byte format of a block of a tensor's values: little-endian, without padding. */
public enum Encoding {

  /** IEEE 754 binary32, 4 bytes per value. */
  FLOAT32(Float.BYTES) {
    @Override
    ByteBuffer write(float[] values, int from, int count) {
      ByteBuffer out = ByteBuffer.allocate(count * Float.BYTES).order(ByteOrder.LITTLE_ENDIAN);
      out.asFloatBuffer().put(values, from, count);
      return out;
    }

    @Override
    void read(ByteBuffer in, float[] values, int from, int count) {
      in.asFloatBuffer().get(values, from, count);
    }
  },

  /**
   * The upper half of binary32: 8 bits of exponent, 7 of fraction; 2 bytes per value. Rounded to
   * nearest, ties to even. NaN stays NaN. Values beyond the largest BFLOAT16 become infinite.
   */
  BFLOAT16(Short.BYTES) {
    @Override
    ByteBuffer write(float[] values, int from, int count) {
      ByteBuffer out = ByteBuffer.allocate(count * Short.BYTES).order(ByteOrder.LITTLE_ENDIAN);
      short[] halves = new short[count];
      for (int i = 0; i < count; i++) {
        halves[i] = (short) (round(values[from + i]) >>> 16);
      }
      out.asShortBuffer().put(halves);
      return out;
    }

    @Override
    void read(ByteBuffer in, float[] values, int from, int count) {
      short[] halves = new short[count];
      in.asShortBuffer().get(halves);
      for (int i = 0; i < count; i++) {
        values[from + i] = Float.intBitsToFloat(halves[i] << 16);
      }
    }

    private int round(float value) {
      int bits = Float.floatToRawIntBits(value);
      if (Float.isNaN(value)) {
        return bits
            | 0x0040_0000; // quiet, so that dropping the lower half cannot turn it into an infinity
      }
      return bits + 0x7fff + ((bits >>> 16) & 1);
    }
  },

  /**
   * Non-negative values in 1 byte each, with 5 bits of exponent and 3 of fraction ({@link
   * MiniFloats}). The first byte is the block's unit, a power of two. A value within a factor of
   * 10^9 of the block's largest is at most 1/16 off.
   */
  UFLOAT8(Byte.BYTES) {
    @Override
    public long leastBytes(int count) {
      return 1L + count;
    }

    @Override
    ByteBuffer write(float[] values, int from, int count) {
      MiniFloats unit = MiniFloats.of(values, from, count);
      byte[] out = new byte[1 + count];
      out[0] = unit.header();
      for (int i = 0; i < count; i++) {
        out[1 + i] = unit.code(values[from + i]);
      }
      return ByteBuffer.wrap(out);
    }

    @Override
    Optional<String> defect(ByteBuffer in, int count) {
      return MiniFloats.defect(in.get(0));
    }

    @Override
    void read(ByteBuffer in, float[] values, int from, int count) {
      float[] decoded = MiniFloats.ofHeader(in.get(0)).values();
      for (int i = 0; i < count; i++) {
        values[from + i] = decoded[in.get(1 + i) & 0xff];
      }
    }
  },

  /**
   * The same for blocks with many zeros: the unit, a bitmap of the values that are not zero, and
   * their codes ({@link SparseBlock}).
   */
  SPARSE_UFLOAT8(Byte.BYTES) {
    @Override
    public long leastBytes(int count) {
      return SparseBlock.leastBytes(count);
    }

    @Override
    public long mostBytes(int count) {
      return SparseBlock.leastBytes(count) + count;
    }

    @Override
    public int maxValues() {
      return SparseBlock.MAX_VALUES;
    }

    @Override
    ByteBuffer write(float[] values, int from, int count) {
      return SparseBlock.write(values, from, count);
    }

    @Override
    Optional<String> defect(ByteBuffer in, int count) {
      return SparseBlock.defect(in, count);
    }

    @Override
    void read(ByteBuffer in, float[] values, int from, int count) {
      SparseBlock.read(in, values, from, count);
    }
  },

  /** Whole numbers in 4 bytes each. Values are rounded to the nearest, ties to even. */
  INT32(Integer.BYTES) {
    @Override
    ByteBuffer write(float[] values, int from, int count) {
      ByteBuffer out = ByteBuffer.allocate(count * Integer.BYTES).order(ByteOrder.LITTLE_ENDIAN);
      for (int i = from; i < from + count; i++) {
        out.putInt((int) Math.rint(values[i]));
      }
      return out.flip();
    }

    @Override
    void read(ByteBuffer in, float[] values, int from, int count) {
      for (int i = 0; i < count; i++) {
        values[from + i] = in.getInt(i * Integer.BYTES);
      }
    }
  },

  /** Whole numbers in 8 bytes each. Values are rounded to the nearest, ties to even. */
  INT64(Long.BYTES) {
    @Override
    ByteBuffer write(float[] values, int from, int count) {
      ByteBuffer out = ByteBuffer.allocate(count * Long.BYTES).order(ByteOrder.LITTLE_ENDIAN);
      for (int i = from; i < from + count; i++) {
        out.putLong((long) Math.rint(values[i]));
      }
      return out.flip();
    }

    @Override
    void read(ByteBuffer in, float[] values, int from, int count) {
      for (int i = 0; i < count; i++) {
        values[from + i] = in.getLong(i * Long.BYTES);
      }
    }
  };

  private final int bytesPerValue;

  Encoding(int bytesPerValue) {
    this.bytesPerValue = bytesPerValue;
  }

  /**
   * Bytes per value, without what a block has once. In {@link #SPARSE_UFLOAT8} only for values that
   * are not zero.
   */
  public int bytesPerValue() {
    return bytesPerValue;
  }

  /** The fewest bytes that a block of {@code count} values has. */
  public long leastBytes(int count) {
    return (long) count * bytesPerValue;
  }

  /** The most bytes that a block of {@code count} values has. */
  public long mostBytes(int count) {
    return leastBytes(count);
  }

  /** The most values that a block may have. */
  public int maxValues() {
    return Integer.MAX_VALUE;
  }

  /**
   * Encodes {@code count} values from index {@code from} on.
   *
   * @throws IllegalArgumentException if they are more than a block may have
   */
  public ByteBuffer encode(float[] values, int from, int count) {
    checkArgument(
        count <= maxValues(), "%s takes at most %d values, not %d.", this, maxValues(), count);
    return write(values, from, count).order(ByteOrder.BIG_ENDIAN);
  }

  /** Whether {@code count} values may have that many bytes. */
  public boolean fits(long bytes, int count) {
    return count >= 0
        && count <= maxValues()
        && bytes >= leastBytes(count)
        && bytes <= mostBytes(count);
  }

  /**
   * Why bytes cannot be decoded.
   *
   * @param bytes between position and limit; not changed
   * @return one sentence; empty if they are {@code count} values
   */
  public Optional<String> fault(ByteBuffer bytes, int count) {
    return fits(bytes.remaining(), count)
        ? defect(bytes.slice().order(ByteOrder.LITTLE_ENDIAN), count)
        : Optional.of(
            String.format("%d bytes are not %d values in %s.", bytes.remaining(), count, this));
  }

  /**
   * Decodes values.
   *
   * @param bytes exactly {@code count} encoded values between position and limit; not changed
   * @param values takes the values
   * @param from index of the first value in {@code values}
   * @throws IllegalArgumentException if {@link #fault} finds one
   */
  public void decode(ByteBuffer bytes, float[] values, int from, int count) {
    Optional<String> fault = fault(bytes, count);
    checkArgument(fault.isEmpty(), fault.orElse(""));
    read(bytes.slice().order(ByteOrder.LITTLE_ENDIAN), values, from, count);
  }

  /** What is wrong with bytes of a possible length. */
  Optional<String> defect(ByteBuffer in, int count) {
    return Optional.empty();
  }

  abstract ByteBuffer write(float[] values, int from, int count);

  abstract void read(ByteBuffer in, float[] values, int from, int count);
}
