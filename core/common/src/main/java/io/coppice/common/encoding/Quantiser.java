package io.coppice.common.encoding;

import java.nio.ByteBuffer;

/**
 * Symmetric quantisation with a scale for each group of 256 values, so that an outlier coarsens
 * only its neighbours (Dettmers et al., "8-bit Optimizers via Block-wise Quantization", 2022).
 *
 * <p>All scales come first, then all codes of one byte each. A value is its code times its scale.
 * If one value is not finite, none of its group is.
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

  static void read(ByteBuffer in, float[] values, int from, int count) {
    byte[] codes = new byte[count];
    in.get(scaleBytes(count), codes);
    for (int start = 0; start < count; start += GROUP) {
      int end = Math.min(count, start + GROUP);
      float scale = in.getFloat(scaleBytes(start));
      for (int i = start; i < end; i++) {
        values[from + i] = codes[i] * scale;
      }
    }
  }
}
