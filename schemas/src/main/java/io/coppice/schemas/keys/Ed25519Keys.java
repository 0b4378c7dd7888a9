package io.coppice.schemas.keys;

import io.coppice.schemas.Signatures;
import java.security.KeyFactory;
import java.security.KeyPair;
import java.security.NoSuchAlgorithmException;
import java.security.PrivateKey;
import java.security.PublicKey;
import java.security.spec.EdECPrivateKeySpec;
import java.security.spec.InvalidKeySpecException;
import java.security.spec.PKCS8EncodedKeySpec;
import java.util.Arrays;

/** Reads Ed25519 (RFC 8032) keys. */
final class Ed25519Keys {

  private Ed25519Keys() {}

  /**
   * Returns the key pair of a private key in PKCS#8.
   *
   * @param where the file, for messages
   * @throws KeyFileException if the bytes are not an Ed25519 private key
   */
  static KeyPair pair(String where, byte[] pkcs8) {
    try {
      KeyFactory factory = KeyFactory.getInstance("Ed25519");
      PrivateKey read = factory.generatePrivate(new PKCS8EncodedKeySpec(pkcs8));
      // Partners derive secrets from the key's encoding, so it must not keep optional fields.
      PrivateKey key = factory.generatePrivate(factory.getKeySpec(read, EdECPrivateKeySpec.class));
      return new KeyPair(Signatures.publicKey(Signatures.derivePublicKey(key)), key);
    } catch (InvalidKeySpecException e) {
      throw new KeyFileException(
          e, "%s holds no Ed25519 key; 'coppice keys create' makes such a key.", where);
    } catch (NoSuchAlgorithmException e) {
      throw new AssertionError("every Java platform since 15 has Ed25519", e);
    }
  }

  /** Checks that a public key belongs to a pair. */
  static void checkFits(String where, KeyPair pair, PublicKey publicKey) {
    if (!Arrays.equals(pair.getPublic().getEncoded(), publicKey.getEncoded())) {
      throw new KeyFileException(
          where + " holds a public key that does not belong to its private key.");
    }
  }
}
