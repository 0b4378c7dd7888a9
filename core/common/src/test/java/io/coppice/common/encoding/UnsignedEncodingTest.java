package io.coppice.common.encoding;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import java.nio.ByteBuffer;
import java.util.Arrays;
import net.jqwik.api.Arbitraries;
import net.jqwik.api.Arbitrary;
import net.jqwik.api.Combinators;
import net.jqwik.api.ForAll;
import net.jqwik.api.Property;
import net.jqwik.api.Provide;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.EnumSource;
import org.junit.jupiter.params.provider.ValueSource;

class UnsignedEncodingTest {

  private static final double LAST = 15 * 0x1p30;
  private static final int LAST_HEADER = 243;

  /** The value of a code in units, by the definition and in exact arithmetic. */
  private static double units(int code) {
    int exponent = code / 8;
    int fraction = code % 8;
    return exponent == 0 ? fraction : (8 + fraction) * Math.pow(2, exponent - 1);
  }

  private static double unit(int header) {
    return Math.pow(2, header - 149);
  }

  @Property
  void roundsEveryValueToTheNearestCode(@ForAll("values") float[] values) {
    byte[] bytes = bytes(Encoding.UFLOAT8.encode(values, 0, values.length));
    double unit = unit(bytes[0] & 0xff);
    float[] decoded = decode(Encoding.UFLOAT8, ByteBuffer.wrap(bytes), values.length);
    for (int i = 0; i < values.length; i++) {
      int code = bytes[1 + i] & 0xff;
      assertThat((double) decoded[i]).isEqualTo(units(code) * unit);
      double error = Math.abs(values[i] - units(code) * unit);
      for (int other = Math.max(0, code - 1); other <= Math.min(255, code + 1); other++) {
        double otherError = Math.abs(values[i] - units(other) * unit);
        assertThat(error).isLessThanOrEqualTo(otherError);
        if (other != code && error == otherError) {
          assertThat(code % 2).isZero();
        }
      }
      if (values[i] >= 8 * unit) {
        assertThat(error).isLessThanOrEqualTo((double) values[i] / 16);
      } else {
        assertThat(error).isLessThanOrEqualTo(unit / 2);
      }
    }
  }

  @Property
  void usesTheSmallestPossibleUnit(@ForAll("values") float[] values) {
    float largest = 0;
    for (float value : values) {
      largest = Math.max(largest, value);
    }
    int header = bytes(Encoding.UFLOAT8.encode(values, 0, values.length))[0] & 0xff;
    // From 15.5 x 2^30 units on, a value would be nearer to the next code, which does not exist.
    double end = 15.5 * 0x1p30;
    assertThat(largest < end * unit(header) || header == LAST_HEADER).isTrue();
    assertThat(header == 0 || largest >= end * unit(header - 1)).isTrue();
    assertThat(LAST * unit(LAST_HEADER)).isLessThanOrEqualTo(Float.MAX_VALUE);
  }

  @Property
  void decodedValuesEncodeToTheSameBytes(@ForAll("values") float[] values) {
    ByteBuffer once = Encoding.UFLOAT8.encode(values, 0, values.length);
    float[] decoded = decode(Encoding.UFLOAT8, once, values.length);
    assertThat(Encoding.UFLOAT8.encode(decoded, 0, decoded.length)).isEqualTo(once);
  }

  @Property
  void damagedBlocksNeverGiveNegativeValues(
      @ForAll("values") float[] values, @ForAll int at, @ForAll byte change, @ForAll byte length) {
    byte[] block = bytes(Encoding.UFLOAT8.encode(values, 0, values.length));
    block[Math.floorMod(at, block.length)] ^= change;
    refusedOrNumbers(Encoding.UFLOAT8, block, values.length);
    refusedOrNumbers(
        Encoding.UFLOAT8,
        Arrays.copyOf(block, Math.max(0, block.length + length % 3)),
        values.length);
  }

  private static void refusedOrNumbers(Encoding encoding, byte[] bytes, int count) {
    ByteBuffer buffer = ByteBuffer.wrap(bytes);
    float[] values = new float[count];
    var fault = encoding.fault(buffer, count);
    if (fault.isPresent()) {
      assertThatThrownBy(() -> encoding.decode(buffer, values, 0, count))
          .isInstanceOf(IllegalArgumentException.class)
          .hasMessage(fault.get());
      return;
    }
    encoding.decode(buffer, values, 0, count);
    boolean nan = (bytes[0] & 0xff) == 0xff;
    for (float value : values) {
      assertThat(nan ? Float.isNaN(value) : value >= 0 && value <= Float.MAX_VALUE).isTrue();
    }
  }

  /** The example of docs/log-format.md. */
  @Test
  void layoutMatchesTheDocumentation() {
    float[] values = {1, 0, 0.3f, 1000};
    assertThat(bytes(Encoding.UFLOAT8.encode(values, 0, 4)))
        .containsExactly(0x7e, 0xa8, 0x00, 0x9a, 0xf8);
    assertThat(decode(Encoding.UFLOAT8, Encoding.UFLOAT8.encode(values, 0, 4), 4))
        .containsExactly(1, 0, 0.3125f, 1024);
  }

  @Test
  void encodesTheLimitsOfBinary32() {
    assertThat(bytes(Encoding.UFLOAT8.encode(new float[] {Float.MIN_VALUE, 0}, 0, 2)))
        .containsExactly(0, 1, 0);
    assertThat(bytes(Encoding.UFLOAT8.encode(new float[] {Float.MAX_VALUE, 0}, 0, 2)))
        .containsExactly(LAST_HEADER, 255, 0);
    assertThat(bytes(Encoding.UFLOAT8.encode(new float[] {-0f}, 0, 1))).containsExactly(0, 0);
  }

  @ParameterizedTest
  @ValueSource(floats = {-1, -Float.MIN_VALUE, Float.NaN, Float.POSITIVE_INFINITY})
  void valueWithoutACodeMakesTheBlockNan(float odd) {
    ByteBuffer bytes = Encoding.UFLOAT8.encode(new float[] {3, odd, 5}, 0, 3);
    assertThat(decode(Encoding.UFLOAT8, bytes, 3)).containsOnly(Float.NaN);
    assertThat(bytes.remaining()).isEqualTo((int) Encoding.UFLOAT8.bytes(3));
  }

  @Test
  void namesTheFaultOfABlock() {
    assertThat(fault(Encoding.UFLOAT8, 2, 244, 0, 0))
        .isEqualTo("A block of 8-bit floats must start with 0 to 243 or 255, not 244.");
    assertThat(fault(Encoding.UFLOAT8, 2, 0, 0)).isEqualTo("2 bytes are not 2 values in UFLOAT8.");
  }

  @ParameterizedTest
  @EnumSource
  void rejectsCountsThatOverflow(Encoding encoding) {
    for (int count : new int[] {-1, Integer.MIN_VALUE, 1 << 30, Integer.MAX_VALUE}) {
      assertThat(encoding.fits(ByteBuffer.allocate(0), count)).as("%d", count).isFalse();
      assertThat(encoding.fault(ByteBuffer.allocate(4), count)).as("%d", count).isPresent();
    }
  }

  /** Values of any size, and values near each other, both mixed with zeros. */
  @Provide
  Arbitrary<float[]> values() {
    Arbitrary<Float> any =
        Arbitraries.integers()
            .between(0, 0x7f7f_ffff)
            .edgeCases(edges -> edges.add(0, 1, 0x007f_ffff, 0x0080_0000, 0x7f7f_ffff, 0x7f78_0000))
            .map(Float::intBitsToFloat);
    Arbitrary<Float> near =
        Combinators.combine(
                Arbitraries.integers().between(0, 0x7f_ffff),
                Arbitraries.integers().between(90, 130))
            .as((fraction, exponent) -> Float.intBitsToFloat(exponent << 23 | fraction));
    // Ties: a fraction of four bits.
    Arbitrary<Float> ties =
        Combinators.combine(
                Arbitraries.integers().between(0, 15), Arbitraries.integers().between(100, 130))
            .as((fraction, exponent) -> Float.intBitsToFloat(exponent << 23 | fraction << 19));
    Arbitrary<Float> zero = Arbitraries.of(0f, -0f);
    return Arbitraries.oneOf(
        Arbitraries.oneOf(any, zero).array(float[].class).ofMaxSize(40),
        Arbitraries.oneOf(near, ties, zero).array(float[].class).ofMaxSize(40));
  }

  private static String fault(Encoding encoding, int count, int... bytes) {
    return encoding.fault(buffer(bytes), count).orElse("none");
  }

  private static ByteBuffer buffer(int... values) {
    ByteBuffer buffer = ByteBuffer.allocate(values.length);
    for (int value : values) {
      buffer.put((byte) value);
    }
    return buffer.flip();
  }

  private static float[] decode(Encoding encoding, ByteBuffer bytes, int count) {
    float[] values = new float[count];
    encoding.decode(bytes, values, 0, count);
    return values;
  }

  private static byte[] bytes(ByteBuffer buffer) {
    byte[] bytes = new byte[buffer.remaining()];
    buffer.duplicate().get(bytes);
    return bytes;
  }
}
