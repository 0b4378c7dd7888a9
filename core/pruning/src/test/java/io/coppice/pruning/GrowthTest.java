package io.coppice.pruning;

import static org.assertj.core.api.Assertions.assertThat;

import io.coppice.common.model.Mask;
import io.coppice.common.model.ParameterLayout;
import io.coppice.common.model.ParameterTensor;
import io.coppice.common.model.Weights;
import io.coppice.engine.nn.Architecture;
import io.coppice.engine.nn.InitialParameters;
import java.util.Arrays;
import java.util.BitSet;
import java.util.List;
import org.junit.jupiter.api.Test;

class GrowthTest {

  private static final float ZERO = Growth.ACTIVE_ZERO;

  private static ParameterLayout layout(int classes) {
    return ParameterLayout.builder()
        .weight("hidden", List.of(3, 1))
        .weight("head", List.of(classes, 3))
        .bias("head", classes)
        .build();
  }

  @Test
  void theZerosOfAMarkedModelShowItsMask() {
    Mask mask = Mask.of(layout(1), new int[][] {{}, {0, 2}});

    Weights marked = Growth.marked(new Weights(mask, new float[] {0, 5, 0}));

    assertThat(marked.dense()).containsExactly(ZERO, 0, 0, ZERO, 0, 5, 0);
    assertThat(Weights.ofNonZero(layout(1), marked.dense())).isEqualTo(marked);
  }

  @Test
  void aNewClassReadsWhatAnyOlderClassReads() {
    Weights model = Weights.ofNonZero(layout(2), new float[] {1, 0, 2, 3, 0, 0, 0, 0, 4, 5, 6});

    assertThat(Growth.withClasses(model, layout(3)))
        .isEqualTo(
            Weights.ofNonZero(
                layout(3), new float[] {1, 0, 2, 3, 0, 0, 0, 0, 4, ZERO, 0, ZERO, 5, 6, 0}));
  }

  @Test
  void aDenseModelStaysDenseWithANewClass() {
    Weights model = Weights.full(layout(1), new float[] {1, 2, 3, 4, 5, 6, 7});

    assertThat(Growth.withClasses(model, layout(2)).values())
        .containsExactly(1, 2, 3, 4, 5, 6, ZERO, ZERO, ZERO, 7, 0);
  }

  @Test
  void newUnitsGetInitialWeightsAndOldOnesKeepTheirs() {
    Architecture network = new Architecture("mlp", 1, 2, 2, 3);
    Units units = Units.of(network.stack());
    UnitMasks masks = new UnitMasks(units, network.layout());
    BitSet active = units.all();
    units.groups().forEach(group -> Arrays.stream(group.units()).skip(4).forEach(active::clear));
    Weights model = Weights.ofDense(masks.mask(active), InitialParameters.of(network, 1));

    Weights grown = Growth.withUnits(model, network, 2);

    BitSet now = masks.active(grown.mask());
    assertThat(grown.mask()).isEqualTo(masks.mask(now));
    for (Units.Group group : units.groups()) {
      int size = group.units().length;
      assertThat(Arrays.stream(group.units()).filter(now::get).count())
          .isEqualTo(group.fixed() ? size : 4 + Math.ceilDiv(3 * size, 10));
    }
    float[] expected = InitialParameters.of(network, 2);
    model.copyTo(expected);
    for (ParameterTensor weight : network.layout().prunable()) {
      assertThat(grown.values(weight))
          .isEqualTo(Weights.ofDense(grown.mask(), expected).values(weight));
    }
  }
}
