package io.coppice.schemas;

import io.coppice.common.Buffers;
import java.nio.ByteBuffer;
import java.util.HexFormat;

/** Digests as text. */
public final class Digests {

  private static final int SHOWN_DIGITS = 16;

  private Digests() {}

  /** Returns the remaining bytes in lower-case hexadecimal: 64 digits for a SHA-256. */
  public static String hex(ByteBuffer digest) {
    return HexFormat.of().formatHex(Buffers.toArray(digest));
  }

  /** Returns the first 16 hexadecimal digits, for messages; {@code none} for an empty digest. */
  public static String brief(ByteBuffer digest) {
    String hex = hex(digest);
    return hex.isEmpty() ? "none" : hex.substring(0, Math.min(SHOWN_DIGITS, hex.length()));
  }

  /** The SHA-256 of some bytes, in hexadecimal. */
  public static String sha256(byte[] bytes) {
    return hex(ContentDigest.ofBytes(ByteBuffer.wrap(bytes)));
  }
}
