package io.coppice.pruning;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.within;

import io.coppice.common.model.Mask;
import io.coppice.common.model.ParameterLayout;
import io.coppice.common.model.ParameterTensor;
import java.util.List;
import org.junit.jupiter.api.Test;

class SparseStartTest {

  @Test
  void eachNeuronKeepsItsNormUnlessTheNetworkHasBatchNormalisation() {
    ParameterLayout.Builder layout = ParameterLayout.builder().weight("fc", List.of(3, 2));

    assertThat(SparseStart.rescaled(layout.build(), new float[] {3, 4, -12, 0.5f, 1, 1}, 0.34))
        .containsExactly(new float[] {0, 5, -12.01f, 0, 0, 0}, within(1e-3f));
    layout.add("bn", ParameterTensor.Role.RUNNING_MEAN, List.of(1), false);
    assertThat(SparseStart.rescaled(layout.build(), new float[] {3, 4, -12, 0.5f, 1, 1, 7}, 0.34))
        .containsExactly(0, 4, -12, 0, 0, 0, 7);
  }

  @Test
  void aLayerOfZerosKeepsWeightsForAllItsOutputs() {
    ParameterLayout layout = ParameterLayout.builder().weight("head", List.of(5, 100)).build();

    Mask mask = Mask.ofNonZero(layout, SparseStart.rescaled(layout, new float[500], 0.1));

    assertThat(mask.kept()).isEqualTo(50);
    assertThat(mask.bits(0).stream().map(weight -> weight / 100).distinct()).hasSize(5);
  }
}
