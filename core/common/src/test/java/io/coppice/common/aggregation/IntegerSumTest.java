package io.coppice.common.aggregation;

import static org.assertj.core.api.Assertions.assertThat;

import java.nio.ByteBuffer;
import java.util.SplittableRandom;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

class IntegerSumTest {

  private static ByteBuffer bytes(long[] values, int width) {
    ByteBuffer bytes = ByteBuffer.allocate(values.length * width);
    for (int b = 0; b < bytes.limit(); b++) {
      bytes.put(b, (byte) (values[b / width] >> (8 * (b % width))));
    }
    return bytes;
  }

  @ParameterizedTest
  @ValueSource(ints = {2, 4, 8})
  void eachNumberWrapsWithoutTouchingItsNeighbours(int width) {
    SplittableRandom random = new SplittableRandom(1);
    for (int size = 0; size < 70; size++) {
      long[] a = random.longs(size).toArray();
      long[] b = random.longs(size).toArray();
      long[] c = random.longs(size).toArray();
      long[] expected = new long[size];
      float[] floats = new float[size];
      for (int i = 0; i < size; i++) {
        expected[i] = ((a[i] + b[i] - c[i]) << (64 - 8 * width)) >> (64 - 8 * width);
        floats[i] = (float) (double) expected[i];
      }

      IntegerSum sum =
          new IntegerSum(size, width).add(bytes(a, width)).add(b).subtract(bytes(c, width));

      assertThat(sum.toBytes()).isEqualTo(bytes(expected, width));
      assertThat(sum.times(1, 1)).isEqualTo(floats);
    }
  }
}
