package io.coppice.schemas;

import io.coppice.common.Buffers;
import io.coppice.common.Caches;
import java.nio.ByteBuffer;
import java.security.KeyFactory;
import java.security.KeyPair;
import java.security.KeyPairGenerator;
import java.security.NoSuchAlgorithmException;
import java.security.PrivateKey;
import java.security.PublicKey;
import java.security.interfaces.EdECPrivateKey;
import java.security.spec.InvalidKeySpecException;
import java.security.spec.X509EncodedKeySpec;
import java.util.Arrays;
import java.util.HexFormat;
import java.util.Map;
import org.bouncycastle.math.ec.rfc8032.Ed25519;

/**
 * Ed25519 (RFC 8032) signatures over a {@link ContentDigest}. Agents sign their submissions. Shards
 * need no signature, because the submission has their SHA-256.
 *
 * <p>Bouncy Castle computes them, because it is several times faster than the JDK. Libraries differ
 * in which crafted signatures they accept, so services, partners and audits all use this class.
 */
public final class Signatures {

  /** The length of a signature: 64 bytes. */
  public static final int BYTES = Ed25519.SIGNATURE_SIZE;

  /** What is wrong with bytes that {@link #isKey} refuses. */
  public static final String NOT_A_KEY =
      "The public key is not an Ed25519 key as X.509 SubjectPublicKeyInfo in DER.";

  private static final String ALGORITHM = "Ed25519";

  /** What precedes the 32 bytes of a public key in DER (RFC 8410). */
  private static final byte[] DER_PREFIX = HexFormat.of().parseHex("302a300506032b6570032100");

  /**
   * Digests of the latest signatures that were valid, each with its message and key. A partner
   * meets each signature three times: to unblind, to verify the round, and to recompute the model.
   */
  private static final Map<ByteBuffer, Boolean> VALID = Caches.lru(4096);

  private Signatures() {}

  /** Generates an Ed25519 key pair from the platform's secure random numbers. */
  public static KeyPair newKeyPair() {
    return newKeyPair(ALGORITHM);
  }

  /**
   * Generates a key pair from the platform's secure random numbers.
   *
   * @param algorithm a standard name that every Java platform has, such as {@code X25519}
   */
  public static KeyPair newKeyPair(String algorithm) {
    try {
      return KeyPairGenerator.getInstance(algorithm).generateKeyPair();
    } catch (NoSuchAlgorithmException e) {
      throw missing(e);
    }
  }

  /**
   * Encodes a public key as the log has it: X.509 SubjectPublicKeyInfo in DER, 44 bytes for
   * Ed25519.
   */
  public static ByteBuffer encode(PublicKey key) {
    return ByteBuffer.wrap(key.getEncoded());
  }

  /**
   * Decodes a public key from the form of {@link #encode}.
   *
   * @throws IllegalArgumentException if the bytes are not an Ed25519 public key
   */
  public static PublicKey publicKey(ByteBuffer der) {
    if (!isKey(der)) {
      throw new IllegalArgumentException(NOT_A_KEY);
    }
    try {
      return KeyFactory.getInstance(ALGORITHM)
          .generatePublic(new X509EncodedKeySpec(Buffers.toArray(der)));
    } catch (InvalidKeySpecException e) {
      throw new IllegalArgumentException(NOT_A_KEY, e);
    } catch (NoSuchAlgorithmException e) {
      throw missing(e);
    }
  }

  /**
   * Signs the {@link ContentDigest} of a submission, and leaves the submission unchanged.
   *
   * @param submission complete except for its signature
   * @return the value for {@link UpdateSubmitted#setSignature}, 64 bytes
   * @throws IllegalArgumentException unless the key is an Ed25519 key
   */
  public static ByteBuffer sign(UpdateSubmitted submission, PrivateKey key) {
    return sign(ContentDigest.of(submission), key);
  }

  /**
   * Signs a digest. The same digest and key always give the same 64 bytes.
   *
   * @throws IllegalArgumentException unless the key is an Ed25519 key
   */
  public static ByteBuffer sign(ByteBuffer digest, PrivateKey key) {
    if (!(key instanceof EdECPrivateKey secret)
        || !secret.getParams().getName().equals(ALGORITHM)) {
      throw new IllegalArgumentException(
          "Nothing can be signed: the key is not an Ed25519 private key.");
    }
    byte[] message = Buffers.toArray(digest);
    byte[] signature = new byte[Ed25519.SIGNATURE_SIZE];
    Ed25519.sign(secret.getBytes().orElseThrow(), 0, message, 0, message.length, signature, 0);
    return ByteBuffer.wrap(signature);
  }

  /**
   * Returns a submission's signature and public key for one of its shards, so that a shard
   * aggregator can verify it instead of the coordinator.
   *
   * @param key the Ed25519 key that has signed the submission
   */
  public static SignatureCopy copy(UpdateSubmitted signed, PrivateKey key) {
    return new SignatureCopy(derivePublicKey(key), signed.getSignature());
  }

  /**
   * Computes the public key of a private one (RFC 8032, section 5.1.5), in the form of {@link
   * #encode}. The JDK has no method for it.
   *
   * @param key must be an Ed25519 key
   */
  public static ByteBuffer derivePublicKey(PrivateKey key) {
    byte[] der = Arrays.copyOf(DER_PREFIX, DER_PREFIX.length + Ed25519.PUBLIC_KEY_SIZE);
    Ed25519.generatePublicKey(
        ((EdECPrivateKey) key).getBytes().orElseThrow(), 0, der, DER_PREFIX.length);
    return ByteBuffer.wrap(der);
  }

  /** Whether a shard has a copy of a signature that is not valid for its submission and key. */
  public static boolean hasWrongCopy(UpdateShard shard) {
    SignatureCopy copy = shard.getSigned();
    return copy != null
        && !isSigned(shard.getSubmission(), copy.getSignature(), copy.getPublicKey());
  }

  /**
   * Whether the bytes are an Ed25519 public key in its only valid encoding. So keys can be compared
   * as bytes.
   */
  public static boolean isKey(ByteBuffer der) {
    return isEncodedKey(der, DER_PREFIX, Ed25519.PUBLIC_KEY_SIZE);
  }

  /**
   * Whether the bytes are a prefix and a key of this length. Check foreign keys with it before the
   * JDK parses them, because its parser throws unchecked exceptions for some.
   */
  public static boolean isEncodedKey(ByteBuffer der, byte[] prefix, int keyBytes) {
    return der.remaining() == prefix.length + keyBytes
        && der.slice(der.position(), prefix.length).equals(ByteBuffer.wrap(prefix));
  }

  /**
   * Whether a submission is signed with its agent's key.
   *
   * @param key from {@link #encode}
   */
  public static boolean isSignedBy(UpdateSubmitted submission, ByteBuffer key) {
    return isSigned(ContentDigest.of(submission), submission.getSignature(), key);
  }

  /** Whether a submission has this key's valid signature. False for an unsigned one. */
  public static boolean isSignedBy(UpdateSubmitted submission, PublicKey key) {
    return isSigned(ContentDigest.of(submission), submission.getSignature(), key);
  }

  /** Whether {@code signed} is this key's valid signature over a digest. */
  public static boolean isSigned(ByteBuffer digest, ByteBuffer signed, PublicKey key) {
    return isSigned(digest, signed, encode(key));
  }

  /**
   * Whether {@code signed} is a key's valid signature over a digest. Malformed keys and signatures
   * give false, never an exception.
   *
   * @param der the public key in the form of {@link #encode}
   */
  public static boolean isSigned(ByteBuffer digest, ByteBuffer signed, ByteBuffer der) {
    ByteBuffer all = ContentDigest.ofValues("ValidSignature", digest, signed, der);
    boolean isValid = VALID.get(all) != null || verify(digest, signed, der);
    if (isValid) {
      VALID.put(all, true);
    }
    return isValid;
  }

  private static boolean verify(ByteBuffer digest, ByteBuffer signed, ByteBuffer der) {
    if (!isKey(der) || signed.remaining() != Ed25519.SIGNATURE_SIZE) {
      return false;
    }
    Ed25519.PublicPoint point =
        Ed25519.validatePublicKeyPartialExport(Buffers.toArray(der), DER_PREFIX.length);
    // There is no point for a key of small order, in whose name anybody could sign.
    return point != null
        && Ed25519.verify(
            Buffers.toArray(signed), 0, point, Buffers.toArray(digest), 0, digest.remaining());
  }

  private static AssertionError missing(NoSuchAlgorithmException e) {
    return new AssertionError("every Java platform since 24 has this algorithm", e);
  }
}
