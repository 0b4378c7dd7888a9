package io.coppice.protocol.privacy;

import java.io.ByteArrayOutputStream;
import java.security.GeneralSecurityException;
import javax.crypto.KDF;
import javax.crypto.SecretKey;
import javax.crypto.spec.HKDFParameterSpec;

/** Calls the JDK's HKDF-SHA256 (RFC 5869), without a salt, for keys of 32 bytes. */
final class Hkdf {

  private static final int KEY_BYTES = 32;

  /**
   * One instance per thread, because searching the security providers takes longer than deriving a
   * key.
   */
  private static final ThreadLocal<KDF> INSTANCE = new ThreadLocal<>();

  private Hkdf() {}

  /** HKDF-Extract: derives a pseudorandom key from the concatenated parts. */
  static SecretKey extract(byte[]... material) throws GeneralSecurityException {
    return derive("Generic", HKDFParameterSpec.ofExtract().addIKM(concat(material)).extractOnly());
  }

  /** HKDF-Expand: derives a key for an algorithm. The concatenated parts are the info string. */
  static SecretKey expand(SecretKey extracted, String algorithm, byte[]... info)
      throws GeneralSecurityException {
    return derive(algorithm, HKDFParameterSpec.expandOnly(extracted, concat(info), KEY_BYTES));
  }

  private static SecretKey derive(String algorithm, HKDFParameterSpec step)
      throws GeneralSecurityException {
    if (INSTANCE.get() == null) {
      INSTANCE.set(KDF.getInstance("HKDF-SHA256"));
    }
    return INSTANCE.get().deriveKey(algorithm, step);
  }

  private static byte[] concat(byte[]... parts) {
    ByteArrayOutputStream all = new ByteArrayOutputStream();
    for (byte[] part : parts) {
      all.writeBytes(part);
    }
    return all.toByteArray();
  }
}
