package io.coppice.protocol.privacy;

import io.coppice.schemas.ContentDigest;
import io.coppice.schemas.KeeperKeys;
import io.coppice.schemas.ShardKind;
import java.nio.ByteBuffer;
import java.security.GeneralSecurityException;
import javax.crypto.Cipher;
import javax.crypto.SecretKey;
import javax.crypto.spec.IvParameterSpec;

/**
 * The secret that an agent and a keeper share for one update. Both derive the same pads from it:
 * one random number for each value of a shard.
 */
final class PadSecret {

  private static final IvParameterSpec COUNTER_FROM_ZERO = new IvParameterSpec(new byte[16]);

  /**
   * One cipher per thread, because looking it up takes longer than generating a small model's pad.
   */
  private static final ThreadLocal<Cipher> CIPHER = new ThreadLocal<>();

  private final SecretKey secret;
  private final ByteBuffer context;

  private PadSecret(SecretKey secret, ByteBuffer context) {
    this.secret = secret;
    this.context = context;
  }

  /**
   * What a secret is bound to. The same secret gives different pads in another context.
   *
   * @param definition digest of the run's definition
   * @param agentId the update's sender
   */
  record Context(ByteBuffer definition, int round, String agentId, String keeper, KeeperKeys keys) {
    private ByteBuffer digest(ByteBuffer encapsulation) {
      return ContentDigest.ofValues(
          "PadSecret",
          definition,
          round,
          agentId,
          keeper,
          keys.getX25519(),
          keys.getMlKem(),
          encapsulation);
    }
  }

  /**
   * @param encapsulation the ciphertext from which the keeper recovers the secret
   */
  record Fresh(PadSecret secret, ByteBuffer encapsulation) {}

  /** A new secret, for the agent. */
  static Fresh create(Context context) throws GeneralSecurityException {
    HybridKem.Encapsulated fresh = HybridKem.encapsulate(context.keys());
    ByteBuffer encapsulation = fresh.encapsulation();
    return new Fresh(new PadSecret(fresh.secret(), context.digest(encapsulation)), encapsulation);
  }

  /** The secret in an encapsulation, for the keeper. */
  static PadSecret open(Context context, RunKeys keys, ByteBuffer encapsulation)
      throws GeneralSecurityException {
    return new PadSecret(HybridKem.decapsulate(keys, encapsulation), context.digest(encapsulation));
  }

  /**
   * A secret that only the keeper knows, which seeds the noise of one sum. It is deterministic, so
   * that a keeper adds the same noise after a crash. Otherwise an attacker could average two
   * unblindings of one sum to reduce the noise.
   *
   * @param sum a digest of everything that determines the sum
   */
  static PadSecret ofKeeper(RunKeys keys, ByteBuffer sum) throws GeneralSecurityException {
    return new PadSecret(
        Hkdf.extract(
            keys.x25519().getPrivate().getEncoded(), keys.mlKem().getPrivate().getEncoded()),
        sum);
  }

  /**
   * Derives a shard's pad: an AES-CTR key stream, under a key for this shard alone.
   *
   * @param bytes the pad's length
   */
  ByteBuffer pad(ShardKind kind, int shard, int bytes) throws GeneralSecurityException {
    byte[] info = new byte[ContentDigest.BYTES];
    ContentDigest.ofValues("Pad", context, kind, shard).get(info);
    if (CIPHER.get() == null) {
      CIPHER.set(Cipher.getInstance("AES/CTR/NoPadding"));
    }
    Cipher cipher = CIPHER.get();
    cipher.init(Cipher.ENCRYPT_MODE, Hkdf.expand(secret, "AES", info), COUNTER_FROM_ZERO);
    return ByteBuffer.wrap(cipher.doFinal(new byte[bytes]));
  }
}
