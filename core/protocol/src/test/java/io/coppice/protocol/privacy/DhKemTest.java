package io.coppice.protocol.privacy;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.coppice.schemas.Signatures;
import java.security.InvalidKeyException;
import java.security.KeyFactory;
import java.security.KeyPair;
import java.security.spec.NamedParameterSpec;
import java.security.spec.X509EncodedKeySpec;
import java.security.spec.XECPrivateKeySpec;
import java.util.Arrays;
import java.util.HexFormat;
import java.util.Random;
import javax.crypto.KEM;
import javax.crypto.SecretKey;
import org.junit.jupiter.api.Test;

class DhKemTest {

  private static final HexFormat HEX = HexFormat.of();

  private final KeyPair keeper = Signatures.newKeyPair(HybridKem.X25519);

  private SecretKey openedByTheJdk(byte[] encapsulation) throws Exception {
    return KEM.getInstance("DHKEM").newDecapsulator(keeper.getPrivate()).decapsulate(encapsulation);
  }

  /** Opens an encapsulation with the recipient's keys of RFC 9180, appendix A.1.1. */
  private static String openedWithTheRfcKeys(String encapsulation) throws Exception {
    String point = "3948cfe0ad1ddb695d780e59077195da6c56506b027329794ab02bca80815c4d";
    String scalar = "4612c550263fc8ad58375df3f557aac531d26850903e55a9f23f21d8534e8ac8";
    var publicKey = new X509EncodedKeySpec(HEX.parseHex("302a300506032b656e032100" + point));
    var privateKey = new XECPrivateKeySpec(NamedParameterSpec.X25519, HEX.parseHex(scalar));
    KeyFactory keys = KeyFactory.getInstance(HybridKem.X25519);
    KeyPair recipient = new KeyPair(keys.generatePublic(publicKey), keys.generatePrivate(privateKey));
    return HEX.formatHex(DhKem.decapsulate(recipient, HEX.parseHex(encapsulation)).getEncoded());
  }

  @Test
  void reproducesTheVectorOfRfc9180() throws Exception {
    String sent = "37fda3567bdbd628e88668c3c8d7e97d1d1253b6d4ea6d44c150f741f1bf4431";

    assertThat(openedWithTheRfcKeys(sent))
        .isEqualTo("fe0e18c9f024ce43799ae393c7e8fe8fce9d218875e8227b0187c04e7d2ea1fc");
  }

  /** Keepers of all versions must find this secret. The JDK's DHKEM finds another one. */
  @Test
  void ignoresTheTopBitOnTheCurveButHashesIt() throws Exception {
    String sent = "37fda3567bdbd628e88668c3c8d7e97d1d1253b6d4ea6d44c150f741f1bf44b1";

    assertThat(openedWithTheRfcKeys(sent))
        .isEqualTo("5caf69382d2fbaa7da5cf49129d772820da26a69cf5a65180edb015705663855");
  }

  @Test
  void theJdkFindsTheSameSecretWhichIsNewEachTime() throws Exception {
    KEM.Encapsulated sent = DhKem.encapsulate(keeper.getPublic());

    assertThat(sent.key())
        .isEqualTo(openedByTheJdk(sent.encapsulation()))
        .isNotEqualTo(DhKem.encapsulate(keeper.getPublic()).key());
  }

  @Test
  void opensAnyPointAsTheJdkDoes() throws Exception {
    Random random = new Random(1);
    byte[] bytes = new byte[DhKem.BYTES];
    Arrays.fill(bytes, (byte) -1); // beyond the field's prime
    for (int i = 0; i < 20; i++) {
      bytes[DhKem.BYTES - 1] &= 0x7f; // RFC 7748 ignores the top bit, but the JDK does not

      assertThat(DhKem.decapsulate(keeper, bytes)).isEqualTo(openedByTheJdk(bytes));
      random.nextBytes(bytes);
    }
  }

  @Test
  void refusesAPointOfSmallOrder() {
    assertThatThrownBy(() -> DhKem.decapsulate(keeper, new byte[DhKem.BYTES]))
        .isInstanceOf(InvalidKeyException.class);
  }
}
