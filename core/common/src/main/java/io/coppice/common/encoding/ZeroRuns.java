package io.coppice.common.encoding;

import static io.coppice.common.Preconditions.checkArgument;

import java.nio.ByteBuffer;
import java.nio.ByteOrder;
import java.util.Arrays;
import java.util.BitSet;

/**
 * Run-length encodes the zeros of masks and models, so that a pruned network costs about what its
 * active weights cost. Each other entry is preceded by the number of zeros since the last one, in
 * unsigned LEB128. This form is used only if it is shorter, so the length tells the two apart.
 */
public final class ZeroRuns {

  private ZeroRuns() {}

  /** Returns the shorter of a bitmap, as in {@link BitSet#toByteArray}, and its runs of zeros. */
  public static byte[] encodeBits(byte[] bitmap) {
    BitSet bits = BitSet.valueOf(bitmap);
    ByteBuffer out = buffer(bitmap.length);
    for (int next = 0, i = bits.nextSetBit(0); i >= 0; i = bits.nextSetBit(next)) {
      putRun(i - next, out);
      next = i + 1;
      if (out.position() >= bitmap.length) {
        return bitmap;
      }
    }
    return Arrays.copyOf(out.array(), out.position());
  }

  /**
   * The inverse of {@link #encodeBits}.
   *
   * @param count the number of bits, which bounds the result's length
   * @throws IllegalArgumentException if a run is incomplete, or leads beyond the last bit
   */
  public static byte[] decodeBits(byte[] bytes, int count) {
    if (bytes.length >= Math.ceilDiv(count, 8)) {
      return bytes;
    }
    byte[] bitmap = new byte[Math.ceilDiv(count, 8)];
    ByteBuffer in = ByteBuffer.wrap(bytes);
    for (int i = 0; in.hasRemaining(); i++) {
      i += getRun(in, count - i);
      bitmap[i / 8] |= (byte) (1 << (i % 8));
    }
    return bitmap;
  }

  /**
   * Encodes values in {@link Encoding#FLOAT32}, with runs of zeros if that is shorter. Minus zero
   * counts as a value, so that all bits are kept.
   */
  public static ByteBuffer encodeFloats(float[] values, int from, int count) {
    ByteBuffer out = buffer(Float.BYTES * count);
    for (int i = from, next = from; i < from + count; i++) {
      if (Float.floatToRawIntBits(values[i]) != 0) {
        putRun(i - next, out);
        out.putFloat(values[i]);
        next = i + 1;
        if (out.position() >= Float.BYTES * count) {
          return Encoding.FLOAT32.encode(values, from, count);
        }
      }
    }
    return ByteBuffer.wrap(Arrays.copyOf(out.array(), out.position()));
  }

  /**
   * The inverse of {@link #encodeFloats}.
   *
   * @param bytes between position and limit; not changed
   * @param count the result's length. Check it first, because a few bytes can stand for any number
   * @throws IllegalArgumentException if the bytes are not so many values
   */
  public static float[] decodeFloats(ByteBuffer bytes, int count) {
    float[] values = new float[count];
    if (bytes.remaining() >= Encoding.FLOAT32.bytes(count)) {
      Encoding.FLOAT32.decode(bytes, values, 0, count);
      return values;
    }
    ByteBuffer in = bytes.slice().order(ByteOrder.LITTLE_ENDIAN);
    for (int i = 0; in.hasRemaining(); i++) {
      i += getRun(in, count - i);
      checkArgument(in.remaining() >= Float.BYTES, "A run of zeros lacks the value after it.");
      values[i] = in.getFloat();
    }
    return values;
  }

  /** Whether {@link #decodeFloats} accepts these bytes. */
  public static boolean areFloats(ByteBuffer bytes, int count) {
    try {
      return Encoding.FLOAT32.fits(bytes, count) || decodeFloats(bytes, count).length == count;
    } catch (IllegalArgumentException _) {
      return false;
    }
  }

  /** The mean bytes of a run, if this share of the entries is not zero, in random places. */
  public static double bytesPerRun(double density) {
    return 1 + Math.pow(1 - density, 1 << 7) + Math.pow(1 - density, 1 << 14);
  }

  /** Has room for one more run and value, because the length is checked after each. */
  private static ByteBuffer buffer(int denseBytes) {
    return ByteBuffer.allocate(denseBytes + 5 + Float.BYTES).order(ByteOrder.LITTLE_ENDIAN);
  }

  private static void putRun(int zeros, ByteBuffer out) {
    int rest = zeros;
    for (; rest > 0x7f; rest >>>= 7) {
      out.put((byte) (rest | 0x80));
    }
    out.put((byte) rest);
  }

  private static int getRun(ByteBuffer in, int entriesLeft) {
    long zeros = 0;
    for (int shift = 0; shift < Integer.SIZE && in.hasRemaining(); shift += 7) {
      byte part = in.get();
      zeros |= (part & 0x7fL) << shift;
      if (part >= 0) {
        checkArgument(zeros < entriesLeft, "A run of zeros leads beyond the last entry.");
        return (int) zeros;
      }
    }
    throw new IllegalArgumentException("The length of a run of zeros is incomplete.");
  }
}
