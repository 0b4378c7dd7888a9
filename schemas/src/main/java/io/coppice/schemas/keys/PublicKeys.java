package io.coppice.schemas.keys;

import io.coppice.schemas.ContentDigest;
import io.coppice.schemas.Signatures;
import java.nio.ByteBuffer;
import java.security.PublicKey;
import java.util.Base64;
import java.util.HexFormat;

/** Shows public keys to people, and reads them back. */
public final class PublicKeys {

  private PublicKeys() {}

  /** Base64 of its X.509 SubjectPublicKeyInfo in DER: 60 characters. */
  public static String base64(PublicKey key) {
    return Base64.getEncoder().encodeToString(key.getEncoded());
  }

  /**
   * The inverse of {@link #base64}.
   *
   * @return the key in the form of the log
   */
  public static ByteBuffer fromBase64(String text) {
    try {
      ByteBuffer der = ByteBuffer.wrap(Base64.getDecoder().decode(text));
      if (Signatures.isKey(der)) {
        return der;
      }
    } catch (IllegalArgumentException e) {
      // Same message as for other bytes, below.
    }
    throw new IllegalArgumentException(
        "'%s' is not an Ed25519 public key: 60 characters of base64, as 'coppice keys show' prints."
            .formatted(text));
  }

  /** SHA-256 of its DER form in hexadecimal, to compare keys by telephone. */
  public static String fingerprint(PublicKey key) {
    return fingerprint(Signatures.encode(key));
  }

  /** The same for a key from the log, which is empty if an agent does not sign. */
  public static String fingerprint(ByteBuffer der) {
    return !der.hasRemaining()
        ? "none"
        : HexFormat.of().formatHex(ContentDigest.ofBytes(der).array());
  }
}
