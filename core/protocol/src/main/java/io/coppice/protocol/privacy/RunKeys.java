package io.coppice.protocol.privacy;

import static io.coppice.schemas.Signatures.newKeyPair;

import io.coppice.protocol.RunDefinition;
import io.coppice.schemas.ContentDigest;
import io.coppice.schemas.KeeperKeys;
import io.coppice.schemas.Signatures;
import java.nio.ByteBuffer;
import java.security.GeneralSecurityException;
import java.security.KeyPair;
import java.security.PrivateKey;

/**
 * A keeper's key pairs for one run. Without the private keys, nobody can derive the keeper's pads,
 * so the agents' single updates stay secret.
 */
public record RunKeys(KeyPair x25519, KeyPair mlKem) {

  public static RunKeys create() {
    return new RunKeys(newKeyPair(HybridKem.X25519), newKeyPair(HybridKem.ML_KEM));
  }

  /**
   * The public keys for the log.
   *
   * @param keeper the name of the partner
   * @param identity the partner's key, which signs them for this run only
   */
  public KeeperKeys publish(RunDefinition run, String keeper, PrivateKey identity) {
    KeeperKeys keys =
        new KeeperKeys(
            ByteBuffer.wrap(x25519.getPublic().getEncoded()),
            ByteBuffer.wrap(mlKem.getPublic().getEncoded()),
            ByteBuffer.allocate(0));
    keys.setSignature(Signatures.sign(signed(run, keeper, keys), identity));
    return keys;
  }

  /** Whether a keeper's partner has signed these keys for the run, and they can be used. */
  public static boolean isGenuine(RunDefinition run, String keeper, KeeperKeys keys) {
    return run.partnerKey(keeper)
            .filter(key -> Signatures.isSigned(signed(run, keeper, keys), keys.getSignature(), key))
            .isPresent()
        && isUsable(keys);
  }

  /**
   * Whether a trial encapsulation with these keys succeeds. Some well-formed keys fail only in use,
   * and no agent could then blind its update.
   */
  public static boolean isUsable(KeeperKeys keys) {
    try {
      HybridKem.encapsulate(keys);
      return true;
    } catch (GeneralSecurityException e) {
      return false;
    }
  }

  private static ByteBuffer signed(RunDefinition run, String keeper, KeeperKeys keys) {
    return ContentDigest.ofValues(
        "KeeperKeys", run.digestBytes(), keeper, keys.getX25519(), keys.getMlKem());
  }
}
