package io.coppice.protocol.privacy;

import io.coppice.common.Buffers;
import io.coppice.common.Caches;
import io.coppice.schemas.KeeperKeys;
import io.coppice.schemas.Signatures;
import java.nio.ByteBuffer;
import java.security.GeneralSecurityException;
import java.security.InvalidKeyException;
import java.security.KeyFactory;
import java.security.ProviderException;
import java.security.PublicKey;
import java.security.spec.X509EncodedKeySpec;
import java.util.HexFormat;
import java.util.Map;
import javax.crypto.DecapsulateException;
import javax.crypto.KEM;
import javax.crypto.SecretKey;

/**
 * A key encapsulation mechanism, which gives an agent and a keeper a shared secret without a reply
 * from the keeper. It combines DHKEM(X25519, HKDF-SHA256) of RFC 9180 with ML-KEM-768 of FIPS 203,
 * and is secure if either is. Both are used because the log is kept forever, and a future quantum
 * computer may break X25519.
 */
final class HybridKem {

  static final String X25519 = "X25519";
  static final String ML_KEM = "ML-KEM-768";

  private static final int X25519_BYTES = 32;
  private static final int ML_KEM_BYTES = 1088;
  private static final int ML_KEM_KEY_BYTES = 1184;

  // The fixed headers before a raw public key in its DER encoding.
  private static final byte[] X25519_PREFIX = HexFormat.of().parseHex("302a300506032b656e032100");
  private static final byte[] ML_KEM_PREFIX =
      HexFormat.of().parseHex("308204b2300b0609608648016503040402038204a100");

  static final int ENCAPSULATION_BYTES = X25519_BYTES + ML_KEM_BYTES;

  /**
   * @param encapsulation the ciphertext from which the keeper recovers the secret
   */
  record Encapsulated(SecretKey secret, ByteBuffer encapsulation) {}

  private record Encoded(String algorithm, ByteBuffer der) {}

  /** Caches parsed public keys, because an agent uses the same keys in every round. */
  private static final Map<Encoded, PublicKey> KEYS = Caches.lru(256);

  private HybridKem() {}

  /** A new secret for the owner of these keys. */
  static Encapsulated encapsulate(KeeperKeys keys) throws GeneralSecurityException {
    if (!Signatures.isEncodedKey(keys.getX25519(), X25519_PREFIX, X25519_BYTES)
        || !Signatures.isEncodedKey(keys.getMlKem(), ML_KEM_PREFIX, ML_KEM_KEY_BYTES)) {
      throw new InvalidKeyException("A keeper's keys must be X25519 and ML-KEM-768 keys in DER.");
    }
    KEM.Encapsulated x25519 = encapsulateX25519(key(X25519, keys.getX25519()));
    KEM.Encapsulated mlKem =
        KEM.getInstance("ML-KEM").newEncapsulator(key(ML_KEM, keys.getMlKem())).encapsulate();
    return new Encapsulated(
        combine(x25519.key(), mlKem.key()),
        ByteBuffer.allocate(ENCAPSULATION_BYTES)
            .put(x25519.encapsulation())
            .put(mlKem.encapsulation())
            .flip());
  }

  private static KEM.Encapsulated encapsulateX25519(PublicKey key) throws GeneralSecurityException {
    try {
      return KEM.getInstance("DHKEM").newEncapsulator(key).encapsulate();
    } catch (ProviderException e) {
      throw new InvalidKeyException("The X25519 key has small order.", e);
    }
  }

  /** The secret in an encapsulation. */
  static SecretKey decapsulate(RunKeys keys, ByteBuffer encapsulation)
      throws GeneralSecurityException {
    if (encapsulation.remaining() != ENCAPSULATION_BYTES) {
      throw new DecapsulateException("An encapsulation has " + ENCAPSULATION_BYTES + " bytes.");
    }
    byte[] x25519 = new byte[X25519_BYTES];
    byte[] mlKem = new byte[ML_KEM_BYTES];
    encapsulation.duplicate().get(x25519).get(mlKem);
    // RFC 7748 ignores the top bit. The JDK does not, so it would miss a point of small order.
    x25519[X25519_BYTES - 1] &= 0x7f;
    return combine(
        KEM.getInstance("DHKEM").newDecapsulator(keys.x25519().getPrivate()).decapsulate(x25519),
        KEM.getInstance("ML-KEM").newDecapsulator(keys.mlKem().getPrivate()).decapsulate(mlKem));
  }

  private static SecretKey combine(SecretKey x25519, SecretKey mlKem)
      throws GeneralSecurityException {
    return Hkdf.extract(x25519.getEncoded(), mlKem.getEncoded());
  }

  /** Reads a public key from its X.509 encoding. */
  static PublicKey key(String algorithm, ByteBuffer der) throws GeneralSecurityException {
    byte[] bytes = Buffers.toArray(der);
    Encoded encoded = new Encoded(algorithm, ByteBuffer.wrap(bytes));
    PublicKey key = KEYS.get(encoded);
    if (key == null) {
      key = KeyFactory.getInstance(algorithm).generatePublic(new X509EncodedKeySpec(bytes));
      KEYS.put(encoded, key);
    }
    return key;
  }
}
