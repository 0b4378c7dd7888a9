package io.coppice.fuzz;

import static java.nio.charset.StandardCharsets.US_ASCII;
import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatIllegalArgumentException;

import com.code_intelligence.jazzer.junit.FuzzTest;
import io.coppice.protocol.privacy.Blinder;
import io.coppice.protocol.privacy.RunKeys;
import io.coppice.protocol.privacy.Unblinder;
import io.coppice.protocol.privacy.Voucher;
import io.coppice.run.TrainingPlan;
import io.coppice.schemas.ContentDigest;
import io.coppice.schemas.KeeperKeys;
import io.coppice.schemas.ShardKind;
import io.coppice.schemas.SignatureCopy;
import io.coppice.schemas.Signatures;
import io.coppice.schemas.TrustedKey;
import io.coppice.schemas.UpdateShard;
import io.coppice.schemas.UpdateSubmitted;
import io.coppice.schemas.keys.PublicKeys;
import io.coppice.testing.Definitions;
import io.coppice.testing.Partners;
import io.coppice.testing.Submissions;
import java.nio.ByteBuffer;
import java.security.KeyPair;
import java.util.Base64;
import java.util.Map;
import java.util.TreeMap;
import java.util.stream.Stream;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.params.provider.MethodSource;

/** Any bytes may stand where a partner's key, signature or encapsulation belongs. */
@Tag("slow")
class KeysFuzzTest {

  /** The first byte of an input says what the others are. Findings rely on this order. */
  private enum Kind {
    KEY,
    SIGNATURE,
    X25519,
    ML_KEM,
    ENCAPSULATION
  }

  private static final String KEEPER = "east";
  private static final Partners PARTNERS = new Partners(KEEPER);
  private static final KeyPair IDENTITY = PARTNERS.key(KEEPER);
  private static final ByteBuffer KEY = Signatures.encode(IDENTITY.getPublic());
  private static final TrainingPlan RUN =
      TrainingPlan.of(
          PARTNERS.makePrivate(Definitions.run("run"), new TreeMap<>(Map.of("agent", KEY))).build(),
          0);
  private static final RunKeys SECRETS = RunKeys.create();
  private static final KeeperKeys PUBLISHED = SECRETS.publish(RUN, KEEPER, IDENTITY.getPrivate());
  private static final ByteBuffer SIGNATURE =
      Signatures.sign(Submissions.of("run", 0, "agent"), IDENTITY.getPrivate());

  static Stream<byte[]> seeds() {
    return Stream.of(
        seed(Kind.KEY, KEY),
        seed(Kind.SIGNATURE, SIGNATURE),
        seed(Kind.X25519, PUBLISHED.getX25519()),
        seed(Kind.ML_KEM, PUBLISHED.getMlKem()),
        seed(Kind.ENCAPSULATION, encapsulate(PUBLISHED)));
  }

  private static byte[] seed(Kind kind, ByteBuffer bytes) {
    return ByteBuffer.allocate(1 + bytes.remaining())
        .put((byte) kind.ordinal())
        .put(bytes.duplicate())
        .array();
  }

  @MethodSource("seeds")
  @FuzzTest(maxDuration = "10m")
  void keys(byte[] input) {
    if (input.length == 0) {
      return;
    }
    ByteBuffer bytes = ByteBuffer.wrap(input, 1, input.length - 1).slice();
    switch (Kind.values()[Math.floorMod(input[0], Kind.values().length)]) {
      case KEY -> key(bytes);
      case SIGNATURE -> assertThat(verify(KEY, bytes)).isEqualTo(bytes.equals(SIGNATURE));
      case X25519 -> keeper(bytes, PUBLISHED.getMlKem());
      case ML_KEM -> keeper(PUBLISHED.getX25519(), bytes);
      case ENCAPSULATION -> {
        Unblinder unblinder = new Unblinder(RUN, 0, KEEPER, SECRETS, PUBLISHED, RUN.digestBytes());
        unblinder.add("agent", bytes);
        unblinder.part(ShardKind.DELTA, 0, 1);
      }
    }
  }

  private static void key(ByteBuffer key) {
    assertThat(verify(key, SIGNATURE)).isEqualTo(key.equals(KEY));
    assertThat(Voucher.isGenuine(new TrustedKey("agent", key, KEEPER, SIGNATURE, 0), key))
        .isFalse();
    String text = new String(Base64.getEncoder().encode(key.duplicate()).array(), US_ASCII);
    if (Signatures.isKey(key)) {
      assertThat(Signatures.encode(Signatures.publicKey(key))).isEqualTo(key);
      assertThat(PublicKeys.fromBase64(text)).isEqualTo(key);
    } else {
      assertThatIllegalArgumentException().isThrownBy(() -> Signatures.publicKey(key));
      assertThatIllegalArgumentException().isThrownBy(() -> PublicKeys.fromBase64(text));
    }
  }

  /** The checks of a submission and of a shard must agree. */
  private static boolean verify(ByteBuffer key, ByteBuffer signature) {
    UpdateSubmitted submission = Submissions.of("run", 0, "agent");
    submission.setSignature(signature);
    UpdateShard shard = new UpdateShard();
    shard.setSubmission(ContentDigest.of(submission));
    shard.setSigned(new SignatureCopy(key, signature));
    boolean isSigned = Signatures.isSignedBy(submission, key);
    assertThat(Signatures.hasWrongCopy(shard)).isNotEqualTo(isSigned);
    return isSigned;
  }

  /** A partner can sign any keys. Agents must be able to use those that the ledger accepts. */
  private static void keeper(ByteBuffer x25519, ByteBuffer mlKem) {
    ByteBuffer content =
        ContentDigest.ofValues("KeeperKeys", RUN.digestBytes(), KEEPER, x25519, mlKem);
    KeeperKeys keys =
        new KeeperKeys(x25519, mlKem, Signatures.sign(content, IDENTITY.getPrivate()));
    if (RunKeys.isGenuine(RUN, KEEPER, keys)) {
      encapsulate(keys);
    } else {
      assertThat(keys).isNotEqualTo(PUBLISHED);
    }
  }

  private static ByteBuffer encapsulate(KeeperKeys keys) {
    return new Blinder(RUN, Map.of(KEEPER, keys), 0, "agent").encapsulations().getFirst();
  }
}
