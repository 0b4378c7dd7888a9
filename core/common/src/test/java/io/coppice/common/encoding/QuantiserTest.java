package io.coppice.common.encoding;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.within;

import java.util.HexFormat;
import java.util.Random;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

class QuantiserTest {

  @Test
  void bytesAreThoseOfTheLogFormat() {
    assertThat(hex(-63.5f, 1.25f, 0.8f)).isEqualTo("0000003f810202");
    float[] twoGroups = new float[257];
    twoGroups[256] = 127;
    assertThat(hex(twoGroups)).isEqualTo("000000000000803f" + "00".repeat(256) + "7f");
  }

  @Test
  void eachGroupIsPreciseAtItsOwnScale() {
    float[] sizes = {1e30f, 1e-30f, 0, 1};
    float[] values = new float[1 + 3 * 256 + 77];
    Random random = new Random(1);
    for (int i = 1; i < values.length; i++) {
      values[i] = sizes[(i - 1) / 256] * random.nextFloat(-1, 1);
    }
    float[] read = new float[values.length];
    Encoding.INT8.decode(
        Encoding.INT8.encode(values, 1, values.length - 1), read, 1, values.length - 1);
    for (int i = 1; i < values.length; i++) {
      assertThat(read[i]).isCloseTo(values[i], within(sizes[(i - 1) / 256] / 254));
    }
  }

  @ParameterizedTest
  @ValueSource(floats = {Float.NaN, Float.NEGATIVE_INFINITY})
  void divergedUpdateDoesNotBecomeFinite(float value) {
    float[] values = {1, value, 2};
    Encoding.INT8.decode(Encoding.INT8.encode(values, 0, 3), values, 0, 3);
    assertThat(values[1]).isNaN();
  }

  private static String hex(float... values) {
    return HexFormat.of().formatHex(Encoding.INT8.encode(values, 0, values.length).array());
  }
}
