package io.coppice.protocol.privacy;

import static java.nio.charset.StandardCharsets.US_ASCII;

import java.security.GeneralSecurityException;
import java.security.InvalidKeyException;
import java.security.KeyPair;
import java.security.PublicKey;
import java.security.SecureRandom;
import java.security.interfaces.XECPrivateKey;
import java.util.Arrays;
import javax.crypto.KEM;
import javax.crypto.SecretKey;
import org.bouncycastle.math.ec.rfc7748.X25519;

/**
 * DHKEM(X25519, HKDF-SHA256) of RFC 9180, section 4.1. It uses Bouncy Castle's X25519, which is
 * much faster than the JDK's, because every round needs one secret per agent and keeper.
 */
/*
 * The JDK's DHKEM cannot replace this class, because its secrets differ if a point has its top bit
 * set. The RFCs ignore that bit on the curve, but hash the bytes as they were sent. The JDK 25
 * takes it as part of an encapsulation's coordinate, and drops it from the hash of a recipient's
 * key. Clearing the bit first does not help, because that changes the hash.
 */
final class DhKem {

  /** The length in bytes of a key, of an encapsulation, and of a secret. */
  static final int BYTES = 32;

  /** HPKE's version label, followed by the suite id for KEM 0x0020. */
  private static final byte[] SUITE = ascii("HPKE-v1KEM\0\040");

  private static final SecureRandom RANDOM = new SecureRandom();

  private DhKem() {}

  /**
   * A new secret for the owner of an X25519 key.
   *
   * @throws InvalidKeyException if the key has small order
   */
  static KEM.Encapsulated encapsulate(PublicKey recipient) throws GeneralSecurityException {
    byte[] ephemeral = new byte[BYTES];
    byte[] encapsulation = new byte[BYTES];
    X25519.generatePrivateKey(RANDOM, ephemeral);
    X25519.generatePublicKey(ephemeral, 0, encapsulation, 0);
    byte[] point = point(recipient);
    return new KEM.Encapsulated(
        extractAndExpand(agree(ephemeral, point), encapsulation, point), encapsulation, null);
  }

  /**
   * The secret in an encapsulation.
   *
   * @throws InvalidKeyException if the encapsulation has small order
   */
  static SecretKey decapsulate(KeyPair recipient, byte[] encapsulation)
      throws GeneralSecurityException {
    byte[] scalar = ((XECPrivateKey) recipient.getPrivate()).getScalar().orElseThrow();
    return extractAndExpand(
        agree(scalar, encapsulation), encapsulation, point(recipient.getPublic()));
  }

  private static byte[] agree(byte[] scalar, byte[] point) throws InvalidKeyException {
    byte[] shared = new byte[BYTES];
    if (!X25519.calculateAgreement(scalar, 0, point, 0, shared, 0)) {
      throw new InvalidKeyException("The X25519 key has small order.");
    }
    return shared;
  }

  private static SecretKey extractAndExpand(byte[] shared, byte[] encapsulation, byte[] recipient)
      throws GeneralSecurityException {
    SecretKey extracted = Hkdf.extract(SUITE, ascii("eae_prk"), shared);
    byte[] length = {0, BYTES};
    return Hkdf.expand(
        extracted, "Generic", length, SUITE, ascii("shared_secret"), encapsulation, recipient);
  }

  /** Extracts the curve point, which is the last 32 bytes of a key's X.509 encoding. */
  private static byte[] point(PublicKey key) {
    byte[] der = key.getEncoded();
    return Arrays.copyOfRange(der, der.length - BYTES, der.length);
  }

  private static byte[] ascii(String text) {
    return text.getBytes(US_ASCII);
  }
}
