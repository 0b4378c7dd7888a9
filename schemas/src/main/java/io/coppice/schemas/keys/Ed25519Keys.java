package io.coppice.schemas.keys;

import java.security.GeneralSecurityException;
import java.security.InvalidAlgorithmParameterException;
import java.security.KeyFactory;
import java.security.KeyPair;
import java.security.KeyPairGenerator;
import java.security.NoSuchAlgorithmException;
import java.security.PrivateKey;
import java.security.PublicKey;
import java.security.SecureRandom;
import java.security.interfaces.EdECPrivateKey;
import java.security.spec.InvalidKeySpecException;
import java.security.spec.NamedParameterSpec;
import java.security.spec.PKCS8EncodedKeySpec;
import java.util.Arrays;

/** Reads Ed25519 (RFC 8032) keys. */
final class Ed25519Keys {

  private static final String ALGORITHM = "Ed25519";

  private Ed25519Keys() {}

  /**
   * Returns the key pair of a private key in PKCS#8.
   *
   * <p>The public key follows from the private one, but Java has no method for it. Its generator
   * does the same: it takes 32 random bytes as the private key. Here it gets the bytes of our key.
   * The result is checked.
   *
   * @param where the file, for messages
   */
  static KeyPair pair(String where, byte[] pkcs8) {
    byte[] secret = secret(where, pkcs8);
    try {
      KeyPairGenerator generator = KeyPairGenerator.getInstance(ALGORITHM);
      generator.initialize(NamedParameterSpec.ED25519, new Given(secret));
      KeyPair pair = generator.generateKeyPair();
      if (!(pair.getPrivate() instanceof EdECPrivateKey again)
          || !Arrays.equals(again.getBytes().orElse(null), secret)) {
        throw new AssertionError("the generator of Ed25519 keys draws more than a private key");
      }
      return pair;
    } catch (NoSuchAlgorithmException | InvalidAlgorithmParameterException e) {
      throw missing(e);
    }
  }

  private static byte[] secret(String where, byte[] pkcs8) {
    try {
      PrivateKey key =
          KeyFactory.getInstance(ALGORITHM).generatePrivate(new PKCS8EncodedKeySpec(pkcs8));
      return ((EdECPrivateKey) key).getBytes().orElseThrow();
    } catch (InvalidKeySpecException e) {
      throw new KeyFileException(
          e, "%s holds no Ed25519 key; 'coppice keys create' makes such a key.", where);
    } catch (NoSuchAlgorithmException e) {
      throw missing(e);
    }
  }

  /** Checks that a public key belongs to a pair. */
  static void checkFits(String where, KeyPair pair, PublicKey publicKey) {
    if (!Arrays.equals(pair.getPublic().getEncoded(), publicKey.getEncoded())) {
      throw new KeyFileException(
          where + " holds a public key that does not belong to its private key.");
    }
  }

  private static AssertionError missing(GeneralSecurityException e) {
    return new AssertionError("every Java platform since 15 has Ed25519", e);
  }

  /** "Random" bytes for the generator. */
  private static final class Given extends SecureRandom {
    private static final long serialVersionUID = 1;

    private final byte[] bytes;

    Given(byte[] bytes) {
      this.bytes = bytes;
    }

    @Override
    public void nextBytes(byte[] into) {
      System.arraycopy(bytes, 0, into, 0, into.length);
    }
  }
}
