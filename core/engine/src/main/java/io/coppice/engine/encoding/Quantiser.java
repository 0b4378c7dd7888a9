package io.coppice.engine.encoding;

import java.nio.ByteBuffer;

/**
 * Symmetric quantisation with a scale for each group of 256 values, so that an outlier coarsens
 * only its neighbours (Dettmers et al., "8-bit Optimizers via Block-wise Quantization", 2022).
 *
 * <p>All scales come first, then all codes. A value is its code times its scale. If one value is
 * not finite, none of its group is.
 *
 * @param bits of a code, 8 or 4. Of two codes in a byte, the first has the low bits
 */
record Quantiser(int bits) {

  private static final int GROUP = 256;

  long bytes(int count) {
    return scaleBytes(count) + Math.ceilDiv((long) count * bits, Byte.SIZE);
  }

  private static int scaleBytes(int count) {
    return Math.ceilDiv(count, GROUP) * Float.BYTES;
  }

  /** Rounds to the nearest, so that an audit gets the same bytes. */
  void write(float[] values, int from, int count, ByteBuffer out) {
    int most = (1 << (bits - 1)) - 1;
    byte[] bytes = out.array();
    long bit = (long) scaleBytes(count) * Byte.SIZE;
    for (int start = 0; start < count; start += GROUP) {
      int end = Math.min(count, start + GROUP);
      float largest = 0;
      for (int i = start; i < end; i++) {
        largest = Math.max(largest, Math.abs(values[from + i]));
      }
      float scale = largest / most;
      out.putFloat(scaleBytes(start), scale);
      for (int i = start; i < end; i++, bit += bits) {
        int code =
            scale == 0 ? 0 : Math.clamp((int) Math.rint(values[from + i] / scale), -most, most);
        bytes[(int) (bit >> 3)] |= (byte) ((code & ((1 << bits) - 1)) << (bit & 7));
      }
    }
  }

  void read(ByteBuffer in, float[] values, int from, int count) {
    byte[] codes = new byte[in.remaining() - scaleBytes(count)];
    in.get(scaleBytes(count), codes);
    int unused = Integer.SIZE - bits;
    long bit = 0;
    for (int start = 0; start < count; start += GROUP) {
      int end = Math.min(count, start + GROUP);
      float scale = in.getFloat(scaleBytes(start));
      for (int i = start; i < end; i++, bit += bits) {
        int code = (codes[(int) (bit >> 3)] << (unused - (bit & 7))) >> unused;
        values[from + i] = code * scale;
      }
    }
  }
}
