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

  /** Encodes an Ed25519 key as 60 characters: base64 of its X.509 SubjectPublicKeyInfo in DER. */
  public static String base64(PublicKey key) {
    return Base64.getEncoder().encodeToString(key.getEncoded());
  }

  /**
   * Decodes a key from the text of {@link #base64}.
   *
   * @return the key in the form of {@link Signatures#encode}
   * @throws IllegalArgumentException if the text is not an Ed25519 public key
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

  /** Returns the SHA-256 of a key's DER form as 64 hexadecimal digits, for people to compare. */
  public static String fingerprint(PublicKey key) {
    return fingerprint(Signatures.encode(key));
  }

  /** Returns the {@linkplain #fingerprint(PublicKey) fingerprint} of a key from the log. */
  public static String fingerprint(ByteBuffer der) {
    return HexFormat.of().formatHex(ContentDigest.ofBytes(der).array());
  }
}
