package io.coppice.protocol.privacy;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.coppice.schemas.Signatures;
import java.security.InvalidKeyException;
import java.security.KeyPair;
import java.util.Arrays;
import java.util.Random;
import javax.crypto.KEM;
import javax.crypto.SecretKey;
import org.junit.jupiter.api.Test;

class DhKemTest {

  private final KeyPair keeper = Signatures.newKeyPair(HybridKem.X25519);

  private SecretKey openedByTheJdk(byte[] encapsulation) throws Exception {
    return KEM.getInstance("DHKEM").newDecapsulator(keeper.getPrivate()).decapsulate(encapsulation);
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
