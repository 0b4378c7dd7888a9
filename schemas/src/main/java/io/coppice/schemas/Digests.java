package io.coppice.schemas;

import java.nio.ByteBuffer;
import java.util.HexFormat;
import org.apache.kafka.common.utils.Utils;

/** Digests as text. */
public final class Digests {

  private static final int SHOWN_DIGITS = 16;

  private Digests() {}

  /** All digits, in hexadecimal. */
  public static String hex(ByteBuffer digest) {
    return HexFormat.of().formatHex(Utils.toArray(digest));
  }

  /** Enough digits to tell two digests apart. */
  public static String brief(ByteBuffer digest) {
    String hex = hex(digest);
    return hex.isEmpty() ? "none" : hex.substring(0, Math.min(SHOWN_DIGITS, hex.length()));
  }

  /** The SHA-256 of some bytes, in hexadecimal. */
  public static String sha256(byte[] bytes) {
    return hex(ContentDigest.ofBytes(ByteBuffer.wrap(bytes)));
  }
}
