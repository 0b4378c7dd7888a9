package io.coppice.learning.training;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.within;

import io.coppice.common.model.Mask;
import io.coppice.data.Dataset;
import io.coppice.engine.nn.Architecture;
import io.coppice.engine.nn.InitialParameters;
import io.coppice.engine.nn.Loss;
import io.coppice.pruning.UnitMasks;
import java.util.Arrays;
import java.util.stream.IntStream;
import org.junit.jupiter.api.Test;

class NestedTrainerTest {

  private static final Architecture NETWORK = new Architecture("elastic", 4, 1, 1, 2);
  private static final Loss LOSS = Loss.SOFTMAX_CROSS_ENTROPY;
  private static final Mask MASK = UnitMasks.ofWidth(NETWORK.stack(), 32);

  private final float[] model = InitialParameters.of(NETWORK, 1);
  private final NestedTrainer trainer = new NestedTrainer(NETWORK, LOSS, 32, 2);

  private static Dataset rows(float size) {
    float[] row = {size, -size, size, 0};
    return Dataset.ofFloats(
        new Dataset.Shape(4, 1, 1, 2), new float[][] {row, row}, new int[] {0, 1});
  }

  private float[] delta(float size, boolean trainsHalf, int... samples) {
    return trainer.train(rows(size), samples, model, 0.1, trainsHalf, () -> true).activeDelta();
  }

  @Test
  void shortGradientsGivePlainSgd() {
    int[] samples = {0, 0, 0, 1};
    LocalUpdate plain =
        new LocalTrainer(NETWORK, LOSS, 2).train(rows(0.1f), samples, 2, model, MASK, 0.1, null);
    assertThat(delta(0.1f, false, samples)).containsExactly(plain.activeDelta(), within(1e-6f));
  }

  @Test
  void aLongGradientIsClipped() {
    float[] delta = delta(1000, false, 0, 1);
    assertThat(
            Math.sqrt(IntStream.range(0, delta.length).mapToDouble(i -> delta[i] * delta[i]).sum()))
        .isCloseTo(0.2, within(1e-4));
  }

  @Test
  void theSecondStepMovesOnlyTheFirstHalf() {
    float[] one = delta(1, true, 0, 0);
    float[] two = delta(1, true, 0, 0, 1, 1);
    float[] inHalf = MASK.gather(UnitMasks.ofWidth(NETWORK.stack(), 16).factors());
    assertThat(IntStream.range(0, one.length).filter(i -> one[i] != two[i]))
        .isNotEmpty()
        .allMatch(i -> inHalf[i] == 1);
  }

  @Test
  void noModelGivesAPersonMoreThanTheCap() {
    assertThat(trainer.errors(model, false, rows(1e6f), 1.5)).containsExactlyInAnyOrder(0, 1.5);
    Arrays.fill(model, Float.NaN);
    assertThat(trainer.errors(model, true, rows(1), 1.5)).containsExactly(1.5, 1.5);
  }
}
