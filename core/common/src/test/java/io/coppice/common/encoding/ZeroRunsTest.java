package io.coppice.common.encoding;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.coppice.common.model.Mask;
import io.coppice.common.model.ParameterLayout;
import java.util.HexFormat;
import java.util.List;
import java.util.Random;
import java.util.stream.IntStream;
import net.jqwik.api.ForAll;
import net.jqwik.api.Property;
import net.jqwik.api.constraints.IntRange;
import net.jqwik.api.constraints.Size;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;

class ZeroRunsTest {

  private static Mask.Span span(int count, int... active) {
    ParameterLayout layout = ParameterLayout.builder().weight("w", List.of(1, count)).build();
    return Mask.of(layout, new int[][] {active}).span(0);
  }

  @ParameterizedTest
  @CsvSource({"0", "0.0001", "0.005", "0.1", "0.13", "0.79", "1"})
  void masksKeepTheirBitsAndCostWhatIsActive(double density) {
    Random random = new Random(1);
    int count = 200_003;
    Mask.Span active =
        span(count, IntStream.range(0, count).filter(_ -> random.nextDouble() < density).toArray());

    byte[] bytes = ZeroRuns.encode(active);

    assertThat(ZeroRuns.decode(bytes, count)).isEqualTo(active.indexes());
    double runs = 1.1 * active.length() * ZeroRuns.bytesPerRun(density);
    assertThat(bytes.length).isLessThanOrEqualTo((int) Math.min(Math.ceilDiv(count, 8), runs));
  }

  @Test
  void runsAreWrittenOnlyIfTheyAreShorterThanTheBitmap() {
    assertThat(ZeroRuns.encode(span(400, 2, 303))).asHexString().isEqualTo("02AC02");
    assertThat(ZeroRuns.encode(span(16, 9))).asHexString().isEqualTo("09");
    assertThat(ZeroRuns.encode(span(16, 1, 10))).asHexString().isEqualTo("0204");
  }

  @ParameterizedTest
  @CsvSource({
    "64, beyond the last entry",
    "6300, beyond the last entry",
    "ffffffff7f, beyond the last entry",
    "80, incomplete",
    "808080808000, incomplete",
    "00000000000000000000000010, a bit beyond its 100 weights",
    "0000000000000000000000000000, 100 weights need 13"
  })
  void invalidBytesAreRefused(String hex, String message) {
    assertThatThrownBy(() -> ZeroRuns.decode(HexFormat.of().parseHex(hex), 100))
        .isInstanceOf(IllegalArgumentException.class)
        .hasMessageContaining(message);
  }

  @Property
  void anyBytesAreRefusedOrGiveAValidMask(
      @ForAll @Size(max = 8) byte[] bytes, @ForAll @IntRange(min = 1) int count) {
    int[] indexes;
    try {
      indexes = ZeroRuns.decode(bytes, count);
    } catch (IllegalArgumentException _) {
      return;
    }
    if (indexes != null) {
      assertThat(indexes).isSorted().doesNotHaveDuplicates();
      assertThat(IntStream.of(indexes).allMatch(i -> i >= 0 && i < count)).isTrue();
      assertThat(indexes.length).isLessThanOrEqualTo(Byte.SIZE * bytes.length);
    }
  }
}
