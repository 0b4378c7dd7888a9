package io.coppice.pruning;

import static org.assertj.core.api.Assertions.assertThat;

import io.coppice.common.model.Mask;
import io.coppice.common.model.ParameterLayout;
import io.coppice.common.model.RandomMask;
import io.coppice.common.model.Weights;
import java.util.List;
import java.util.Random;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;

class LampTest {

  private static final Mask FULL = Mask.full(layout(4, 4));

  /** A bias lies between the two layers. */
  private static ParameterLayout layout(int first, int second) {
    return ParameterLayout.builder()
        .weight("a", List.of(1, first))
        .bias("a", 1)
        .weight("b", List.of(1, second))
        .build();
  }

  /**
   * The scores are 4/29, 1, 1/30 and 9/25 in one layer, and 1, 1/106, 4/104 and 1/105 in the other.
   */
  @ParameterizedTest
  @CsvSource(
      delimiter = '|',
      textBlock =
          """
          1     | {0, 1, 2, 3} | {0, 1, 2, 3}
          0.875 | {0, 1, 2, 3} | {0, 2, 3}
          0.75  | {0, 1, 2, 3} | {0, 2}
          0.625 | {0, 1, 3}    | {0, 2}
          0.5   | {0, 1, 3}    | {0}
          0.01  | {1}          | {0}
          """)
  void removesTheLowestScoresWhateverALayersScale(double density, String first, String second) {
    Mask mask =
        Lamp.prune(
            Weights.ofDense(FULL, new float[] {2, -4, 1, 3, 99, 1000, 100, -200, 100}), density);

    assertThat(mask.bits(0)).hasToString(first);
    assertThat(mask.bits(1)).hasToString(second);
  }

  @Test
  void aLayerThatStartsWithZerosKeepsItsShare() {
    assertThat(
            Lamp.prune(Weights.ofDense(FULL, new float[] {0, 0, 0, 0, 0, 7, 7, 7, 7}), 0.5)
                .keptPerLayer())
        .containsExactly(2, 2);
  }

  @Test
  void meetsTheDensityDespiteTiesAndRegrowsNothing() {
    Random random = new Random(1);
    for (int trial = 0; trial < 200; trial++) {
      ParameterLayout layout = layout(random.nextInt(20, 200), random.nextInt(20, 200));
      Mask before = RandomMask.of(layout, 0.8, trial);
      float[] parameters = new float[layout.size()];
      for (int i = 0; i < parameters.length; i++) {
        parameters[i] = random.nextInt(-1, 3);
      }
      int wanted = random.nextInt(2, before.kept(0) + before.kept(1));
      double density = (double) wanted / layout.prunableSize();

      Mask after = Lamp.prune(Weights.ofDense(before, parameters), density);

      assertThat(after.kept(0) + after.kept(1)).isEqualTo(wanted);
      assertThat(after.grownSince(before)).containsOnly(0);
    }
  }

  @Test
  void aRuinedModelStillGetsAMask() {
    float[] parameters = {1, Float.NaN, 2, 3, 0, Float.POSITIVE_INFINITY, 1, Float.MAX_VALUE, 0};

    assertThat(Lamp.prune(Weights.ofDense(FULL, parameters), 0.5).density()).isBetween(0.5, 0.625);
  }

  @Test
  void aDivergedModelStillGetsAMask() {
    Mask full = Mask.full(ParameterLayout.builder().weight("fc", List.of(1, 100)).build());
    float[] parameters = new float[100];
    parameters[3] = Float.NaN;
    assertThat(Lamp.prune(Weights.ofDense(full, parameters), 0.1).kept()).isEqualTo(10);
  }
}
