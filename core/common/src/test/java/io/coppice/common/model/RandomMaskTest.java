package io.coppice.common.model;

import static org.assertj.core.api.Assertions.assertThat;

import io.coppice.common.random.SplitMix64;
import java.util.BitSet;
import java.util.List;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;

class RandomMaskTest {

  private static final ParameterLayout LAYOUT =
      ParameterLayout.builder()
          .weight("conv", List.of(4, 3, 5, 5))
          .bias("conv", 4)
          .weight("fc", List.of(100, 77))
          .bias("fc", 100)
          .build();

  @ParameterizedTest
  @CsvSource({"1, 300, 7700", "0.5, 150, 3850", "0.01, 3, 77", "0.1234, 37, 950", "1e-9, 1, 1"})
  void everyLayerHasExactlyTheDensity(double density, int conv, int fc) {
    Mask mask = RandomMask.of(LAYOUT, density, 3);
    assertThat(mask.keptPerLayer()).containsExactly(conv, fc);
  }

  @Test
  void allWeightsAreEquallyLikely() {
    int seeds = 2000;
    int[] kept = new int[300];
    for (int seed = 0; seed < seeds; seed++) {
      BitSet active = RandomMask.of(LAYOUT, 0.3, seed).bits(0);
      for (int i = 0; i < kept.length; i++) {
        kept[i] += active.get(i) ? 1 : 0;
      }
    }
    // Within six standard deviations of a binomial distribution.
    double deviation = Math.sqrt(seeds * 0.3 * 0.7);
    for (int count : kept) {
      assertThat((double) count)
          .isBetween(0.3 * seeds - 6 * deviation, 0.3 * seeds + 6 * deviation);
    }
  }

  @ParameterizedTest
  @CsvSource({"0, 1", "7, 64", "150, 3850"})
  void grownWeightsAreNewAndNotExcluded(int conv, int fc) {
    Mask excluded = RandomMask.of(LAYOUT, 0.5, 1);
    Mask mask = excluded.filter(_ -> i -> i % 3 == 0);
    int[] counts = {conv, fc};

    Mask grown = RandomMask.grown(mask, counts, excluded, new int[] {1, 0}, new SplitMix64(1));

    assertThat(mask.grownSince(grown)).containsOnly(0);
    assertThat(grown.grownSince(mask)).isEqualTo(counts);
    assertThat(grown.grownSince(excluded)).isEqualTo(counts);
  }

  /** Auditors repeat the draws, so the use of the generator must never change. */
  @Test
  void grownWeightsAreTheFirstFreeOnesThatTheGeneratorNames() {
    Mask mask = RandomMask.of(LAYOUT, 0.2, 1);
    int[] counts = {100, 500};
    int[] order = {1, 0};
    SplitMix64 random = new SplitMix64(2);
    List<BitSet> expected = List.of(mask.bits(0), mask.bits(1));
    for (int l : order) {
      while (expected.get(l).cardinality() < mask.kept(l) + counts[l]) {
        expected.get(l).set(random.nextInt(LAYOUT.prunable().get(l).size()));
      }
    }

    assertThat(RandomMask.grown(mask, counts, mask, order, new SplitMix64(2)))
        .isEqualTo(Mask.of(LAYOUT, expected));
  }

  @Test
  void maskDependsOnTheSeed() {
    assertThat(RandomMask.of(LAYOUT, 0.3, 1)).isEqualTo(RandomMask.of(LAYOUT, 0.3, 1));
    assertThat(RandomMask.of(LAYOUT, 0.3, 1)).isNotEqualTo(RandomMask.of(LAYOUT, 0.3, 2));
  }
}
