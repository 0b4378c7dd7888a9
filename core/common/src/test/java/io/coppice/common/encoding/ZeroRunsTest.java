package io.coppice.common.encoding;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import java.nio.ByteBuffer;
import java.util.Arrays;
import java.util.BitSet;
import java.util.HexFormat;
import java.util.Random;
import java.util.stream.IntStream;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;

class ZeroRunsTest {

  @ParameterizedTest
  @CsvSource({"0", "0.0001", "0.005", "0.1", "0.13", "0.79", "0.81", "1"})
  void masksAndModelsKeepTheirBitsAndCostWhatIsActive(double density) {
    Random random = new Random(1);
    int count = 200_003;
    float[] values = new float[count];
    BitSet bits = new BitSet();
    IntStream.range(0, count).filter(_ -> random.nextDouble() < density).forEach(bits::set);
    bits.stream().forEach(i -> values[i] = i % 7 == 0 ? -0f : random.nextFloat(1, 2));
    byte[] bitmap = Arrays.copyOf(bits.toByteArray(), Math.ceilDiv(count, 8));

    byte[] mask = ZeroRuns.encodeBits(bitmap);
    ByteBuffer model = ZeroRuns.encodeFloats(values, 0, count);

    assertThat(ZeroRuns.decodeBits(mask, count)).isEqualTo(bitmap);
    assertThat(ZeroRuns.decodeFloats(model, count)).isEqualTo(values);
    double runs = 1.1 * bits.cardinality() * ZeroRuns.bytesPerRun(density);
    assertThat(mask.length).isLessThanOrEqualTo((int) Math.min(bitmap.length, runs));
    assertThat(model.remaining())
        .isLessThanOrEqualTo((int) Math.min(4 * count, runs + 4 * bits.cardinality()));
  }

  @Test
  void theExampleOfTheLogFormatHolds() {
    float[] values = new float[400];
    values[2] = 1;
    values[303] = -2;
    assertThat(ZeroRuns.encodeFloats(values, 0, 400).array())
        .asHexString()
        .isEqualTo("020000803FAC02000000C0");
  }

  @ParameterizedTest
  @CsvSource({"640000803f", "630000803f000000803f", "80", "ffffffff7f0000803f", "808080808000"})
  void runsBeyondTheEndAndIncompleteOnesAreRefused(String hex) {
    byte[] bytes = HexFormat.of().parseHex(hex);
    assertThat(ZeroRuns.areFloats(ByteBuffer.wrap(bytes), 100)).isFalse();
    assertThatThrownBy(() -> ZeroRuns.decodeBits(bytes, 100))
        .isInstanceOf(IllegalArgumentException.class);
  }
}
