package io.coppice.common.model;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.coppice.common.random.SplitMix64;
import java.util.Arrays;
import java.util.BitSet;
import java.util.List;
import net.jqwik.api.ForAll;
import net.jqwik.api.Property;
import org.junit.jupiter.api.Test;

class WeightsTest {

  private static final ParameterLayout LAYOUT =
      ParameterLayout.builder()
          .weight("a", List.of(1, 3))
          .bias("a", 1)
          .weight("b", List.of(2, 1))
          .build();

  /** A copy of all parameters, with another value in the place of the pruned ones. */
  private static float[] masked(float[] dense, Mask mask, float pruned) {
    float[] masked = dense.clone();
    for (int l = 0; l < mask.layout().prunable().size(); l++) {
      ParameterTensor tensor = mask.layout().prunable().get(l);
      BitSet active = mask.bits(l);
      for (int i = active.nextClearBit(0); i < tensor.size(); i = active.nextClearBit(i + 1)) {
        masked[tensor.offset() + i] = pruned;
      }
    }
    return masked;
  }

  @Property
  void behavesLikeADenseModelWithZeros(@ForAll long seed) {
    SplitMix64 random = new SplitMix64(seed);
    ParameterLayout layout = MaskTest.layout(random);
    Mask mask = MaskTest.mask(layout, random);
    Mask next = MaskTest.mask(layout, random);
    float[] dense = new float[layout.size()];
    for (int i = 0; i < dense.length; i++) {
      dense[i] = i + 1;
    }

    Weights model = Weights.ofDense(mask, dense);

    assertThat(model.values()).doesNotContain(0).isSorted();
    assertThat(model.dense()).isEqualTo(masked(dense, mask, 0));
    assertThat(model.under(next).dense()).isEqualTo(masked(masked(dense, mask, 0), next, 0));
    assertThat(model.under(mask)).isEqualTo(model);
    assertThat(model.under(mask).values()).isNotSameAs(model.values());
    float[] target = new float[dense.length];
    Arrays.fill(target, -1);
    model.copyTo(target);
    assertThat(target).isEqualTo(masked(dense, mask, -1));
  }

  @Test
  void zerosArePrunedUnlessTheyFillALayer() {
    Weights model = Weights.ofNonZero(LAYOUT, new float[] {-0f, 5, 0, 0, 0, 0});

    assertThat(model.mask().keptPerLayer()).containsExactly(1, 2);
    assertThat(model.values()).containsExactly(5, 0, 0, 0);
    assertThat(model.values(LAYOUT.prunable().getFirst())).containsExactly(5);
  }

  @Test
  void rejectsValuesAndMasksThatDoNotFit() {
    assertThatThrownBy(() -> new Weights(Mask.empty(LAYOUT), new float[6]))
        .hasMessage("The mask has 1 active parameters, but there are 6 values.");
    Mask foreign = Mask.full(ParameterLayout.builder().weight("a", List.of(1, 6)).build());
    assertThatThrownBy(() -> Weights.zeros(Mask.full(LAYOUT)).under(foreign))
        .hasMessage("The masks belong to different networks.");
  }
}
