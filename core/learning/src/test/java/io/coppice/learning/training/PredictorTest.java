package io.coppice.learning.training;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;
import static org.assertj.core.api.Assertions.within;

import io.coppice.common.model.Mask;
import io.coppice.common.model.RandomMask;
import io.coppice.common.model.Weights;
import io.coppice.data.Dataset;
import io.coppice.engine.nn.Architecture;
import io.coppice.engine.nn.InitialParameters;
import io.coppice.engine.nn.Loss;
import java.util.List;
import org.junit.jupiter.api.Test;

class PredictorTest {

  private static final int IMAGES = 23;
  private static final int BATCH = 8;

  private final Architecture lenet =
      new Architecture("lenet5", 1, Stripes.SIDE, Stripes.SIDE, Stripes.CLASSES);
  private final float[] model = InitialParameters.of(lenet, 4);
  private final Mask third = RandomMask.of(lenet.layout(), 1.0 / 3, 5);
  private final Dataset data = Stripes.images(IMAGES, 3);

  private Predictor predictor(Loss loss, int batch) {
    return new Predictor(lenet, loss, Weights.ofDense(third, model), batch);
  }

  @Test
  void predictsTheClassWithTheHighestLogit() {
    for (Loss loss : List.of(Loss.SOFTMAX_CROSS_ENTROPY, Loss.BCE_WITH_LOGITS)) {
      Predictor predictor = predictor(loss, IMAGES);
      predictor.read(data, 0, IMAGES);
      predictor.compute();
      for (int i = 0; i < IMAGES; i++) {
        int predicted = predictor.predicted(i);
        double sum = 0;
        for (int c = 0; c < Stripes.CLASSES; c++) {
          assertThat(predictor.logit(i, c)).isLessThanOrEqualTo(predictor.logit(i, predicted));
          sum += predictor.probability(i, c);
        }
        if (loss == Loss.SOFTMAX_CROSS_ENTROPY) {
          assertThat(sum).isCloseTo(1, within(1e-9));
        } else {
          assertThat(predictor.probability(i, predicted))
              .isCloseTo(1 / (1 + Math.exp(-predictor.logit(i, predicted))), within(1e-9));
        }
      }
    }
  }

  @Test
  void firstOfEqualLogitsWins() {
    Weights nothing = Weights.zeros(third);
    Predictor predictor = new Predictor(lenet, Loss.SOFTMAX_CROSS_ENTROPY, nothing, 1);
    predictor.read(data, 0, 1);
    predictor.compute();
    assertThat(predictor.predicted(0)).isZero();
  }

  @Test
  void rejectsInputThatDoesNotFit() {
    Dataset larger =
        Dataset.ofBytes(new Dataset.Shape(1, 13, 12, 3), new byte[13 * 12], new int[1]);
    Predictor predictor = predictor(Loss.SOFTMAX_CROSS_ENTROPY, BATCH);
    assertThatThrownBy(() -> predictor.read(larger, 0, 1))
        .hasMessage(
            "The network takes images of 1 x 12 x 12 (channels, rows, columns), but the data set"
                + " has images of 1 x 13 x 12.");
    predictor.read(data, 0, 2);
    predictor.compute();
    assertThatThrownBy(() -> predictor.predicted(2)).isInstanceOf(IndexOutOfBoundsException.class);
    Weights foreign = Weights.zeros(third).packed();
    assertThatThrownBy(() -> new Predictor(lenet, Loss.SOFTMAX_CROSS_ENTROPY, foreign, 1))
        .hasMessage("The weights belong to another network.");
  }
}
