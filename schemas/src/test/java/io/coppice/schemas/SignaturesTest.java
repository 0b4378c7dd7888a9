package io.coppice.schemas;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;
import static org.bouncycastle.util.Arrays.reverse;

import java.math.BigInteger;
import java.nio.ByteBuffer;
import java.security.KeyPair;
import java.security.MessageDigest;
import java.security.PublicKey;
import java.security.Signature;
import java.security.interfaces.EdECPrivateKey;
import java.util.Arrays;
import java.util.HexFormat;
import java.util.List;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

class SignaturesTest {

  private final KeyPair keys = Signatures.newKeyPair();

  @Test
  void signatureIsValidOnlyForItsKeyAndContent() {
    UpdateSubmitted submission = submission();
    submission.setSignature(Signatures.sign(submission, keys.getPrivate()));

    assertThat(submission.getSignature().remaining()).isEqualTo(64);
    assertThat(Signatures.isSignedBy(submission, keys.getPublic())).isTrue();
    assertThat(Signatures.isSignedBy(submission, Signatures.newKeyPair().getPublic())).isFalse();

    submission.setWeight(submission.getWeight() + 1);
    assertThat(Signatures.isSignedBy(submission, keys.getPublic())).isFalse();
  }

  @Test
  void rejectsBytesThatAreNotASignature() {
    UpdateSubmitted submission = submission();
    submission.setSignature(Signatures.sign(submission, keys.getPrivate()));
    assertThat(Signatures.isSignedBy(submission, keys.getPublic()))
        .as("now it is remembered")
        .isTrue();
    for (int length : new int[] {0, 63, 64, 65}) {
      submission.setSignature(ByteBuffer.allocate(length));
      assertThat(Signatures.isSignedBy(submission, keys.getPublic())).as("%d", length).isFalse();
    }
  }

  @Test
  void signsExactlyAsTheJdkDoes() throws Exception {
    ByteBuffer digest = ContentDigest.of(submission());
    Signature jdk = Signature.getInstance("Ed25519");
    jdk.initSign(keys.getPrivate());
    jdk.update(digest.duplicate());

    assertThat(Signatures.sign(digest, keys.getPrivate()).array()).isEqualTo(jdk.sign());
  }

  @Test
  void refusesAKeyOfSmallOrderForWhichAnybodyCanSign() {
    byte[] neutralPoint = Arrays.copyOf(new byte[] {1}, 32);
    PublicKey key = Signatures.publicKey(Signatures.encode(keys.getPublic()).put(12, neutralPoint));
    ByteBuffer signature = ByteBuffer.allocate(64).put(0, neutralPoint);
    ByteBuffer digest = ContentDigest.of(submission());

    assertThat(Signatures.isSigned(digest, signature, key)).isFalse();
  }

  /** R has order 4, and S = H(R, A, M) a. Only the equation with the cofactor holds. */
  @Test
  void verifiesWithTheCofactor() throws Exception {
    UpdateSubmitted submission = submission();
    ByteBuffer key = Signatures.encode(keys.getPublic());
    MessageDigest sha512 = MessageDigest.getInstance("SHA-512");
    byte[] secret =
        Arrays.copyOf(
            sha512.digest(((EdECPrivateKey) keys.getPrivate()).getBytes().orElseThrow()), 32);
    secret[0] &= (byte) 0xf8;
    secret[31] = (byte) ((secret[31] & 0x7f) | 0x40);
    sha512.update(new byte[32]);
    sha512.update(key.slice(12, 32));
    sha512.update(ContentDigest.of(submission));
    BigInteger order = new BigInteger("27742317777372353535851937790883648493").setBit(252);
    BigInteger s =
        new BigInteger(1, reverse(sha512.digest()))
            .multiply(new BigInteger(1, reverse(secret)))
            .mod(order);
    submission.setSignature(ByteBuffer.allocate(64).put(32, reverse(s.toByteArray())));

    assertThat(Signatures.isSignedBy(submission, key)).isTrue();
  }

  @Test
  void readsBackAPublicKey() {
    ByteBuffer der = Signatures.encode(keys.getPublic());
    assertThat(Signatures.publicKey(der)).isEqualTo(keys.getPublic());
    assertThat(der.position()).isZero();
  }

  /** The JDK throws an ArrayIndexOutOfBoundsException for the first one, a key without bits. */
  @ParameterizedTest
  @ValueSource(
      strings = {
        "300a300506032b6570030100",
        "302a300506032b6570032100",
        "0000000000000000000000000000000000000000000000000000000000000000000000000000000000000000"
      })
  void rejectsBytesThatAreNotAPublicKey(String hex) {
    ByteBuffer key = ByteBuffer.wrap(HexFormat.of().parseHex(hex));
    UpdateSubmitted submission = submission();
    submission.setSignature(Signatures.sign(submission, keys.getPrivate()));
    UpdateShard shard = new UpdateShard();
    shard.setSubmission(ContentDigest.of(submission));
    shard.setSigned(new SignatureCopy(key, submission.getSignature()));

    assertThat(Signatures.isKey(key)).isFalse();
    assertThat(Signatures.isSignedBy(submission, key)).isFalse();
    assertThat(Signatures.hasWrongCopy(shard)).isTrue();
    assertThatThrownBy(() -> Signatures.publicKey(key))
        .isInstanceOf(IllegalArgumentException.class)
        .hasMessageContaining("not an Ed25519 key");
  }

  private static UpdateSubmitted submission() {
    return new UpdateSubmitted(
        "run",
        3,
        "agent",
        1,
        100L,
        0.5,
        1.25,
        8L,
        List.of(new ShardDigest(ShardKind.DELTA, 0, 2, ByteBuffer.allocate(32))),
        null,
        ByteBuffer.allocate(0),
        null,
        null,
        ByteBuffer.allocate(0));
  }
}
