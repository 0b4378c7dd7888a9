package io.coppice.protocol.privacy;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.coppice.schemas.KeeperKeys;
import java.nio.ByteBuffer;
import java.security.GeneralSecurityException;
import java.util.HexFormat;
import java.util.stream.Stream;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.MethodSource;

class HybridKemTest {

  private final RunKeys keeper = RunKeys.create();

  private KeeperKeys publicKeys(byte[] x25519) {
    return new KeeperKeys(
        ByteBuffer.wrap(x25519),
        ByteBuffer.wrap(keeper.mlKem().getPublic().getEncoded()),
        ByteBuffer.allocate(0));
  }

  /** Each also with its top bit set, which RFC 7748 ignores. */
  static Stream<byte[]> pointsOfSmallOrder() {
    return Stream.of(
            "00".repeat(32),
            "01" + "00".repeat(31),
            "e0eb7a7c3b41b8ae1656e3faf19fc46ada098deb9c32b1fd866205165f49b800",
            "5f9c95bca3508c24b1d0b1559c83ef5b04445cc4581c8e86d8224eddd09f1157",
            "ec" + "ff".repeat(30) + "7f",
            "ed" + "ff".repeat(30) + "7f",
            "ee" + "ff".repeat(30) + "7f")
        .map(HexFormat.of()::parseHex)
        .flatMap(
            point -> {
              byte[] withTopBit = point.clone();
              withTopBit[31] |= (byte) 0x80;
              return Stream.of(point, withTopBit);
            });
  }

  @Test
  void theKeeperFindsTheSecretWhichIsNewEachTime() throws Exception {
    KeeperKeys keys = publicKeys(keeper.x25519().getPublic().getEncoded());
    HybridKem.Encapsulated sent = HybridKem.encapsulate(keys);

    assertThat(sent.secret())
        .isEqualTo(HybridKem.decapsulate(keeper, sent.encapsulation()))
        .isNotEqualTo(HybridKem.encapsulate(keys).secret());
  }

  /** Audits repeat this decision, so it must be the same in every version. */
  @ParameterizedTest
  @MethodSource("pointsOfSmallOrder")
  void aKeyOfSmallOrderIsUnusable(byte[] point) {
    byte[] der = keeper.x25519().getPublic().getEncoded();
    System.arraycopy(point, 0, der, der.length - point.length, point.length);

    assertThat(RunKeys.isUsable(publicKeys(der))).isFalse();
  }

  @ParameterizedTest
  @MethodSource("pointsOfSmallOrder")
  void refusesAnEncapsulationOfSmallOrder(byte[] point) {
    ByteBuffer sent = ByteBuffer.allocate(HybridKem.ENCAPSULATION_BYTES).put(0, point);

    assertThatThrownBy(() -> HybridKem.decapsulate(keeper, sent))
        .isInstanceOf(GeneralSecurityException.class);
  }
}
