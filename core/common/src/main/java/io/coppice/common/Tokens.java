package io.coppice.common;

import java.security.SecureRandom;
import java.util.HexFormat;

/** Makes passwords that nobody can guess. */
public final class Tokens {

  private Tokens() {}

  /** Returns 128 random bits as 32 hexadecimal digits. */
  public static String random() {
    byte[] bits = new byte[16];
    new SecureRandom().nextBytes(bits);
    return HexFormat.of().formatHex(bits);
  }
}
