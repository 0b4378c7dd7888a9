package io.coppice.schemas.keys;

import static org.assertj.core.api.Assertions.assertThat;

import java.security.KeyPair;
import java.util.HexFormat;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

class Ed25519KeysTest {

  private static final String SEED =
      "000102030405060708090a0b0c0d0e0f101112131415161718191a1b1c1d1e1f";
  private static final String PKCS8 = "302e020100300506032b657004220420" + SEED;
  private static final String WITH_ATTRIBUTES = "3030020100300506032b657004220420" + SEED + "a000";

  /** The expected values come from the JDK's key generator. */
  @ParameterizedTest
  @ValueSource(strings = {PKCS8, WITH_ATTRIBUTES})
  void aSeedAlwaysGivesTheSameEncodedKeys(String pkcs8) {
    KeyPair pair = Ed25519Keys.pair("key.pem", HexFormat.of().parseHex(pkcs8));

    assertThat(PublicKeys.base64(pair.getPublic()))
        .isEqualTo("MCowBQYDK2VwAyEAA6EHv/POEL4dcN0Y50vAmWfk1jCbpQ1fHdyGZBJVMbg=");
    assertThat(HexFormat.of().formatHex(pair.getPrivate().getEncoded())).isEqualTo(PKCS8);
  }
}
