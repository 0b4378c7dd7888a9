package io.coppice.learning.training;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;
import static org.assertj.core.api.Assertions.within;

import io.coppice.common.model.Mask;
import io.coppice.common.model.Weights;
import io.coppice.data.Dataset;
import io.coppice.engine.nn.Architecture;
import io.coppice.engine.nn.InitialParameters;
import io.coppice.engine.nn.LayerStack;
import io.coppice.engine.nn.Loss;
import java.util.stream.IntStream;
import org.junit.jupiter.api.Test;

class EvaluatorTest {

  private final Architecture lenet =
      new Architecture("lenet5", 1, Stripes.SIDE, Stripes.SIDE, Stripes.CLASSES);
  private final Weights model = Weights.full(lenet.layout(), InitialParameters.of(lenet, 4));

  @Test
  void everyImageCountsOnceForAnyBatchSize() {
    Dataset data = Stripes.images(237, 3);
    Evaluator evaluator = new Evaluator(lenet, Loss.SOFTMAX_CROSS_ENTROPY);
    Evaluation whole = evaluator.evaluate(model, data);
    double correct = 0;
    double loss = 0;
    for (int i = 0; i < data.size(); i++) {
      Evaluation one = evaluator.evaluate(model, data.subset(new int[] {i}));
      assertThat(one.samples()).isEqualTo(1);
      correct += one.accuracy();
      loss += one.meanLoss();
    }
    assertThat(whole.samples()).isEqualTo(237);
    assertThat(whole.accuracy()).isCloseTo(correct / 237, within(1e-12));
    assertThat(whole.meanLoss()).isCloseTo(loss / 237, within(1e-6));
  }

  @Test
  void accuracyComparesWithTheLabels() {
    Dataset data = Stripes.images(150, 3);
    // All parameters are zero except the bias of class 1.
    float[] biased = new float[lenet.layout().size()];
    biased[lenet.layout().size() - 2] = 1;
    long ones = IntStream.range(0, 150).filter(i -> data.label(i) == 1).count();
    Evaluator evaluator = new Evaluator(lenet, Loss.SOFTMAX_CROSS_ENTROPY);
    Evaluation evaluation = evaluator.evaluate(model.with(biased), data);
    assertThat(evaluation.accuracy()).isEqualTo(ones / 150.0);
    double rest = Math.log(2 + Math.E);
    assertThat(evaluation.meanLoss())
        .isCloseTo((ones * (rest - 1) + (150 - ones) * rest) / 150, within(1e-7));
  }

  @Test
  void memoryLimitsTheBatch() {
    assertThat(Evaluator.batchSize(lenet.stack(), model.mask())).isEqualTo(100);

    LayerStack deep = new Architecture("resnet18", 3, 168, 168, 100).stack();
    int batch = Evaluator.batchSize(deep, Mask.full(deep.layout()));
    assertThat(batch).isBetween(1, 99);
    assertThat(batch == 1 || batch % 4 == 0).isTrue();
    assertThat(4 * deep.activations() * batch).isLessThanOrEqualTo(64 << 20);

    LayerStack wide = new Architecture("conv2", 1, 28, 28, 62).stack();
    assertThat(Evaluator.batchSize(wide, Mask.empty(wide.layout())))
        .isLessThan(Evaluator.batchSize(wide, Mask.full(wide.layout())));

    LayerStack larger = new Architecture("resnet18", 3, 1500, 1500, 100).stack();
    assertThat(4 * larger.activations()).isGreaterThan(64 << 20);
    assertThat(Evaluator.batchSize(larger, Mask.full(larger.layout()))).isEqualTo(1);
  }

  @Test
  void rejectsInputThatDoesNotFit() {
    Evaluator evaluator = new Evaluator(lenet, Loss.SOFTMAX_CROSS_ENTROPY);
    assertThatThrownBy(() -> evaluator.evaluate(model, Stripes.images(3, 3).subset(new int[0])))
        .hasMessage("There are no images to evaluate the model with.");
    assertThatThrownBy(() -> evaluator.evaluate(model.packed(), Stripes.images(3, 3)))
        .hasMessage("The weights belong to another network.");
  }
}
