package io.coppice.pruning;

import static org.assertj.core.api.Assertions.assertThat;

import io.coppice.common.model.ParameterLayout;
import io.coppice.common.model.ParameterTensor;
import java.util.Arrays;
import java.util.BitSet;
import java.util.List;
import net.jqwik.api.ForAll;
import net.jqwik.api.Property;
import net.jqwik.api.constraints.FloatRange;
import net.jqwik.api.constraints.Size;
import org.junit.jupiter.api.Test;

class SmallestWeightsTest {

  @Test
  void offeredCountIsRoundedDown() {
    float[] hundred = new float[100];
    for (int i = 0; i < 100; i++) {
      hundred[i] = (i % 2 == 0 ? -1 : 1) * (100 - i);
    }
    // In double arithmetic 0.29 x 100 is a little below 29.
    BitSet kept = largest(hundred, 0.29);
    assertThat(kept.cardinality()).isEqualTo(72);
    assertThat(kept.nextClearBit(0)).isEqualTo(72);
  }

  @Test
  void tiesWithTheThresholdStay() {
    float[] weights = {1, -2, 2, 2, 3, 0};
    assertThat(largest(weights, 0.5)).isEqualTo(BitSet.valueOf(new long[] {0b011110}));
  }

  @Test
  void manyZerosStay() {
    assertThat(largest(new float[] {0, 0, 0, 1}, 0.5).cardinality()).isEqualTo(4);
  }

  @Test
  void ignoresPrunedWeights() {
    BitSet active = BitSet.valueOf(new long[] {0b1100});
    assertThat(SmallestWeights.largest(tensor(4), active, new float[] {Float.NaN, 9, 2, 1}, 0.5))
        .isEqualTo(BitSet.valueOf(new long[] {0b0100}));
  }

  @Property
  void thresholdIsTheSortedValue(
      @ForAll @Size(min = 1, max = 200) float[] values,
      @ForAll @FloatRange(min = 0, max = 0.99f) float place) {
    int rank = (int) (values.length * place);
    int[] bits = new int[values.length];
    for (int i = 0; i < bits.length; i++) {
      values[i] = Math.abs(values[i]);
      bits[i] = Float.floatToRawIntBits(values[i]);
    }
    Arrays.sort(values);
    assertThat(RadixSelect.select(bits, rank)).isEqualTo(values[rank]);
  }

  private static BitSet largest(float[] weights, double fraction) {
    BitSet all = new BitSet();
    all.set(0, weights.length);
    return SmallestWeights.largest(tensor(weights.length), all, weights, fraction);
  }

  private static ParameterTensor tensor(int weights) {
    return ParameterLayout.builder().weight("w", List.of(1, weights)).build().prunable().getFirst();
  }
}
