package io.coppice.learning.training;

import static org.assertj.core.api.Assertions.assertThat;

import io.coppice.common.model.Weights;
import io.coppice.data.Dataset;
import io.coppice.engine.nn.Architecture;
import io.coppice.engine.nn.InitialParameters;
import io.coppice.engine.nn.Loss;
import io.coppice.learning.training.SoloTrainer.Trial;
import java.util.Random;
import org.junit.jupiter.api.Test;

class SoloTrainerTest {

  private static final int INPUTS = 50;

  private final Architecture network = new Architecture("logistic", INPUTS, 1, 1, 2);
  private final Random random = new Random(1);
  private int steps;
  private final SoloTrainer solo =
      new SoloTrainer(
          network,
          Loss.SOFTMAX_CROSS_ENTROPY,
          20,
          0,
          Weights.full(network.layout(), InitialParameters.of(network, 0)),
          () -> steps += 25);

  /** The first input is the logit of the class, so no model has a loss below about 0.6. */
  private Dataset rows(int count) {
    float[][] inputs = new float[count][INPUTS];
    int[] labels = new int[count];
    for (int row = 0; row < count; row++) {
      for (int i = 0; i < INPUTS; i++) {
        inputs[row][i] = (float) random.nextGaussian();
      }
      labels[row] = random.nextDouble() < 1 / (1 + Math.exp(-inputs[row][0])) ? 1 : 0;
    }
    return Dataset.ofFloats(new Dataset.Shape(INPUTS, 1, 1, 2), inputs, labels);
  }

  @Test
  void stopsSoonAfterItsBestModel() {
    Trial best = solo.search(rows(500), rows(1000), 0.05);

    assertThat(best.plan().steps()).isLessThan(400);
    assertThat(steps).as("of 3,750").isBetween(800, 1200);
  }

  @Test
  void continuesWhileItImproves() {
    assertThat(solo.search(rows(2000), rows(1000), 0.0005).plan().steps()).isGreaterThan(5000);
  }

  @Test
  void aFallingRateRemovesTheNoiseOfAHighOne() {
    assertThat(solo.search(rows(5000), rows(2000), 0.3).loss()).isLessThan(0.63);
  }

  @Test
  void afterADivergenceItTriesALowerRate() {
    Trial best = solo.search(rows(100), rows(100), 1e39);

    assertThat(best.loss()).isFinite();
  }

  @Test
  void finishingRepeatsThePlan() {
    Dataset train = rows(500);
    Trial best = solo.search(train, rows(500), 0.05);

    assertThat(solo.finish(best, train).values())
        .isNotSameAs(best.model().values())
        .isEqualTo(best.model().values());
  }
}
