package io.coppice.learning.training;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.within;

import io.coppice.common.Numbers;
import io.coppice.common.model.Mask;
import io.coppice.common.model.Weights;
import io.coppice.data.Dataset;
import io.coppice.engine.nn.Architecture;
import io.coppice.engine.nn.InitialParameters;
import io.coppice.engine.nn.Loss;
import java.util.Arrays;
import java.util.stream.IntStream;
import org.junit.jupiter.api.Test;

class ClippingTest {

  private static final Architecture NETWORK = new Architecture("tabular", 4, 1, 1, 2);
  private static final Loss LOSS = Loss.SOFTMAX_CROSS_ENTROPY;
  private static final Mask MASK =
      Mask.ofNonZero(NETWORK.layout(), Numbers.floats(NETWORK.layout().size(), i -> i % 3));

  private final Weights model = Weights.ofDense(MASK, InitialParameters.of(NETWORK, 1));
  private final LocalTrainer trainer = new LocalTrainer(NETWORK, LOSS, 2, 2);

  private static Dataset rows(float size) {
    float[] row = {size, -size, size, 0};
    return Dataset.ofFloats(
        new Dataset.Shape(4, 1, 1, 2), new float[][] {row, row}, new int[] {0, 1});
  }

  private float[] delta(float size, float[] importance, int... samples) {
    return trainer
        .train(rows(size), samples, samples.length / 2, model, 0.1, importance)
        .activeDelta();
  }

  @Test
  void shortGradientsGivePlainSgdAndItsImportance() {
    float[] expected = new float[NETWORK.layout().size()];
    float[] importance = new float[NETWORK.layout().size()];
    int[] samples = {0, 0, 0, 1};
    LocalUpdate plain =
        new LocalTrainer(NETWORK, LOSS, 2).train(rows(0.1f), samples, 2, model, 0.1, expected);
    assertThat(delta(0.1f, importance, samples))
        .containsExactly(plain.activeDelta(), within(1e-6f));
    assertThat(importance).containsExactly(expected, within(1e-5f));
  }

  @Test
  void aLongGradientIsClipped() {
    float[] delta = delta(1000, null, 0, 1);
    assertThat(
            Math.sqrt(IntStream.range(0, delta.length).mapToDouble(i -> delta[i] * delta[i]).sum()))
        .isCloseTo(0.2, within(1e-4));
  }

  @Test
  void noModelGivesAPersonMoreThanTheCap() {
    assertThat(new CappedError(NETWORK, LOSS, 1.5).of(model, rows(1e6f)))
        .containsExactlyInAnyOrder(0, 1.5);
    Arrays.fill(model.values(), Float.NaN);
    assertThat(new CappedError(NETWORK, LOSS, 1.5).of(model, rows(1))).containsExactly(1.5, 1.5);
  }
}
