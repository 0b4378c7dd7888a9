package io.coppice.common;

import java.nio.ByteBuffer;

/** Reads byte buffers without moving their position, so that threads can share them. */
public final class Buffers {

  private Buffers() {}

  /** Returns a copy of the bytes between the buffer's position and its limit. */
  public static byte[] toArray(ByteBuffer buffer) {
    byte[] bytes = new byte[buffer.remaining()];
    buffer.get(buffer.position(), bytes);
    return bytes;
  }

  /** Like {@link #toArray}, as a new buffer. */
  public static ByteBuffer copy(ByteBuffer buffer) {
    return ByteBuffer.wrap(toArray(buffer));
  }
}
