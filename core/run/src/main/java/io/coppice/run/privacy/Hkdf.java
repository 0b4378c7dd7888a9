package io.coppice.run.privacy;

import java.security.GeneralSecurityException;
import javax.crypto.Mac;
import javax.crypto.SecretKey;
import javax.crypto.spec.SecretKeySpec;

/**
 * HKDF-SHA256 of RFC 5869, without a salt, for keys of 32 bytes. The JDK's searches the security
 * providers for every key, which takes longer than deriving it.
 */
final class Hkdf {

  private static final String HMAC = "HmacSHA256";
  private static final SecretKey NO_SALT = new SecretKeySpec(new byte[32], HMAC);
  private static final ThreadLocal<Mac> MAC = new ThreadLocal<>();

  private Hkdf() {}

  /** The pseudorandom key of the concatenated parts. */
  static SecretKey extract(byte[]... material) throws GeneralSecurityException {
    return new SecretKeySpec(hmac(NO_SALT, material).doFinal(), HMAC);
  }

  /** The key for an algorithm, and for the purpose that the concatenated parts name. */
  static SecretKey expand(SecretKey extracted, String algorithm, byte[]... info)
      throws GeneralSecurityException {
    return new SecretKeySpec(hmac(extracted, info).doFinal(new byte[] {1}), algorithm);
  }

  private static Mac hmac(SecretKey key, byte[]... parts) throws GeneralSecurityException {
    if (MAC.get() == null) {
      MAC.set(Mac.getInstance(HMAC));
    }
    Mac mac = MAC.get();
    mac.init(key);
    for (byte[] part : parts) {
      mac.update(part);
    }
    return mac;
  }
}
