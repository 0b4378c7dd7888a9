package io.coppice.common.encoding;

import java.nio.ByteBuffer;
import java.util.BitSet;

/**
 * Symmetric quantisation with a scale for each group of 256 values, so that an outlier coarsens
 * only its neighbours (Dettmers et al., "8-bit Optimizers via Block-wise Quantization", 2022).
 *
 * <p>All scales come first, then all codes of one byte each. A value is its code times its scale.
 * If one value is not finite, none of its group is.
 *
 * <p>In a sparse block, a bitmap of the values that are not 0 follows the scales, and only these
 * have codes. It is always shorter, which tells the two forms apart.
 */
final class Quantiser {

  private static final int GROUP = 256;
  private static final int MAX_CODE = Byte.MAX_VALUE;

  private Quantiser() {}

  static long bytes(int count) {
    return scaleBytes(count) + (long) count;
  }

  private static int scaleBytes(int count) {
    return Math.ceilDiv(count, GROUP) * Float.BYTES;
  }

  /** Rounds to the nearest, so that an audit gets the same bytes. */
  static void write(float[] values, int from, int count, ByteBuffer out) {
    byte[] bytes = out.array();
    int codes = scaleBytes(count);
    for (int start = 0; start < count; start += GROUP) {
      int end = Math.min(count, start + GROUP);
      float largest = 0;
      for (int i = start; i < end; i++) {
        largest = Math.max(largest, Math.abs(values[from + i]));
      }
      float scale = largest / MAX_CODE;
      out.putFloat(scaleBytes(start), scale);
      for (int i = start; i < end; i++) {
        int code =
            scale == 0
                ? 0
                : Math.clamp((int) Math.rint(values[from + i] / scale), -MAX_CODE, MAX_CODE);
        bytes[codes + i] = (byte) code;
      }
    }
  }

  /** Returns the sparse form of a written block if that saves a quarter of the codes' bytes. */
  static ByteBuffer skipZeros(float[] values, int from, int count, ByteBuffer dense) {
    int length = bitmapBytes(count);
    for (int i = 0; i < count; i++) {
      length += values[from + i] == 0 ? 0 : 1;
    }
    if (4L * length > 3L * count) {
      return dense;
    }
    int scales = scaleBytes(count);
    byte[] sparse = new byte[scales + length];
    dense.get(0, sparse, 0, scales);
    int next = scales + bitmapBytes(count);
    for (int i = 0; i < count; i++) {
      if (values[from + i] != 0) {
        sparse[scales + i / 8] |= (byte) (1 << (i % 8));
        sparse[next++] = dense.get(scales + i);
      }
    }
    return ByteBuffer.wrap(sparse);
  }

  private static int bitmapBytes(int count) {
    return Math.ceilDiv(count, Byte.SIZE);
  }

  private static BitSet bitmap(ByteBuffer in, int count) {
    return BitSet.valueOf(in.slice(in.position() + scaleBytes(count), bitmapBytes(count)));
  }

  /** Whether the remaining bytes are a valid sparse block of {@code count} values. */
  static boolean isSparse(ByteBuffer in, int count) {
    int codes = in.remaining() - scaleBytes(count) - bitmapBytes(count);
    if (codes < 0 || in.remaining() >= bytes(count)) {
      return false;
    }
    BitSet coded = bitmap(in, count);
    return coded.cardinality() == codes && coded.length() <= count;
  }

  static void read(ByteBuffer in, float[] values, int from, int count) {
    byte[] codes = new byte[count];
    if (in.remaining() == bytes(count)) {
      in.get(scaleBytes(count), codes);
    } else {
      ByteBuffer stored = in.duplicate().position(scaleBytes(count) + bitmapBytes(count));
      bitmap(in, count).stream().forEach(i -> codes[i] = stored.get());
    }
    for (int start = 0; start < count; start += GROUP) {
      int end = Math.min(count, start + GROUP);
      float scale = in.getFloat(scaleBytes(start));
      for (int i = start; i < end; i++) {
        values[from + i] = codes[i] * scale;
      }
    }
  }
}
