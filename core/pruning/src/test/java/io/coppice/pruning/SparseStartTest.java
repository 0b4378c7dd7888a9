package io.coppice.pruning;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.within;

import io.coppice.common.model.Mask;
import io.coppice.common.model.ParameterLayout;
import io.coppice.common.model.ParameterTensor;
import io.coppice.common.model.Weights;
import io.coppice.common.random.SplitMix64;
import io.coppice.engine.nn.Architecture;
import io.coppice.engine.nn.InitialParameters;
import java.util.List;
import java.util.Random;
import net.jqwik.api.ForAll;
import net.jqwik.api.Property;
import net.jqwik.api.ShrinkingMode;
import net.jqwik.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

class SparseStartTest {

  @Test
  void eachNeuronKeepsItsNormUnlessTheNetworkHasBatchNormalisation() {
    ParameterLayout.Builder layout = ParameterLayout.builder().weight("fc", List.of(3, 2));

    assertThat(
            SparseStart.rescaled(
                    Weights.full(layout.build(), new float[] {3, 4, -12, 0.5f, 1, 1}), 0.34)
                .dense())
        .containsExactly(new float[] {0, 5, -12.01f, 0, 0, 0}, within(1e-3f));
    layout.add("bn", ParameterTensor.Role.RUNNING_MEAN, List.of(1), false);
    assertThat(
            SparseStart.rescaled(
                    Weights.full(layout.build(), new float[] {3, 4, -12, 0.5f, 1, 1, 7}), 0.34)
                .dense())
        .containsExactly(0, 4, -12, 0, 0, 0, 7);
  }

  /** The definition, on dense arrays: LAMP on all weights that are not 0. */
  private static Weights plainlyPruned(ParameterLayout layout, float[] dense, double density) {
    Weights all = Weights.ofNonZero(layout, dense);
    SplitMix64 random = new SplitMix64(0);
    for (Mask.Span span : all.mask().spans()) {
      if (span.tensor().prunable() && squares(all.values(), span.from(), span.length()) == 0) {
        for (int i = span.from(); i < span.to(); i++) {
          all.values()[i] = (float) (Growth.ACTIVE_ZERO * (1 + random.nextDouble()));
        }
      }
    }
    return all.under(Lamp.prune(all, density));
  }

  private static Weights plainlyRescaled(ParameterLayout layout, float[] dense, double density) {
    Weights pruned = plainlyPruned(layout, dense, density);
    float[] sparse = pruned.dense();
    for (ParameterTensor weight : layout.prunable()) {
      int inputs = weight.size() / weight.shape().getFirst();
      for (int row = weight.offset(); row < weight.end(); row += inputs) {
        double before = squares(dense, row, inputs);
        double after = squares(sparse, row, inputs);
        for (int i = row; i < row + inputs && before > 0 && after > 0; i++) {
          sparse[i] = (float) (sparse[i] * Math.sqrt(before / after));
        }
      }
    }
    return Weights.ofDense(pruned.mask(), sparse);
  }

  private static double squares(float[] values, int from, int length) {
    double sum = 0;
    for (int i = from; i < from + length; i++) {
      sum += (double) values[i] * values[i];
    }
    return sum;
  }

  /** Layers have ties, only zeros, or many pruned weights. Some results have too few weights. */
  @Property(tries = 500, shrinking = ShrinkingMode.OFF)
  @Tag("random")
  void streamingEqualsPruningAllWeightsAtOnce(@ForAll long seed) {
    Random random = new Random(seed);
    ParameterLayout.Builder builder = ParameterLayout.builder();
    for (int l = random.nextInt(12); l >= 0; l--) {
      int rows = random.nextInt(1, 6);
      builder.weight("fc" + l, List.of(rows, random.nextInt(1, 60))).bias("fc" + l, rows);
    }
    ParameterLayout layout = builder.build();
    float[] dense = new float[layout.size()];
    for (ParameterTensor tensor : layout.tensors()) {
      int kind = random.nextInt(5);
      for (int i = tensor.offset(); i < tensor.end(); i++) {
        dense[i] =
            switch (kind) {
              case 0 -> 0;
              case 1 -> random.nextInt(-2, 3);
              case 2 -> random.nextBoolean() ? 1 : -1;
              case 3 -> random.nextInt(10) == 0 ? random.nextFloat() : -0f;
              default -> (float) random.nextGaussian();
            };
      }
    }
    double density = Math.pow(1000, -random.nextDouble());

    for (Weights initial : List.of(Weights.full(layout, dense), Weights.ofNonZero(layout, dense))) {
      assertThat(SparseStart.pruned(initial, density))
          .isEqualTo(plainlyPruned(layout, dense, density));
      assertThat(SparseStart.rescaled(initial, density))
          .isEqualTo(plainlyRescaled(layout, dense, density));
    }
  }

  @ParameterizedTest
  @ValueSource(doubles = {0.002, 0.1, 1})
  void drawsTheInitialParametersOfTheSeed(double density) {
    Architecture network = new Architecture("lenet5", 1, 16, 16, 3);

    assertThat(SparseStart.drawn(network, 7, density))
        .isEqualTo(plainlyRescaled(network.layout(), InitialParameters.of(network, 7), density));
  }

  @Test
  void aLayerOfZerosKeepsWeightsForAllItsOutputs() {
    ParameterLayout layout = ParameterLayout.builder().weight("head", List.of(5, 100)).build();

    Mask mask = SparseStart.rescaled(Weights.zeros(Mask.full(layout)), 0.1).mask();

    assertThat(mask.kept()).isEqualTo(50);
    assertThat(mask.bits(0).stream().map(weight -> weight / 100).distinct()).hasSize(5);
  }
}
