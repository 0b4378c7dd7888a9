package io.coppice.learning.training;

import static org.assertj.core.api.Assertions.assertThat;

import io.coppice.common.model.Weights;
import io.coppice.data.BatchSequence;
import io.coppice.data.Dataset;
import io.coppice.data.source.Datasets;
import io.coppice.data.source.Split;
import io.coppice.engine.nn.Architecture;
import io.coppice.engine.nn.InitialParameters;
import io.coppice.engine.nn.Loss;
import io.coppice.pruning.Lamp;
import io.coppice.testing.Repository;
import java.nio.file.Path;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;

/** Trains on the handwritten digits that come with Coppice. */
@Tag("learning")
class DigitsTest {

  private static final Path DIGITS = Repository.file("data/mnist");
  private static final int BATCH = 20;
  private static final int STEPS = 5;

  @ParameterizedTest
  @CsvSource({"SOFTMAX_CROSS_ENTROPY, 0.25", "BCE_WITH_LOGITS, 1"})
  void prunedNetworkLearnsToReadDigits(Loss loss, double learningRate) {
    Dataset train = Datasets.open(DIGITS, Split.TRAIN);
    Dataset test = Datasets.open(DIGITS, Split.TEST);
    Architecture lenet = new Architecture("lenet5", 1, 28, 28, 10);
    Weights full = Weights.full(lenet.layout(), InitialParameters.of(lenet, 1));
    Weights model = full.under(Lamp.prune(full, 0.3));
    BatchSequence batches = new BatchSequence(train.size(), 1, "agent");
    LocalTrainer trainer = new LocalTrainer(lenet, loss, BATCH);
    Evaluator evaluator = new Evaluator(lenet, loss);
    Evaluation before = evaluator.evaluate(model, test);
    for (int round = 0; round < 160; round++) {
      int[] indices = batches.indices(round, STEPS, BATCH);
      trainer.train(train, indices, STEPS, model, learningRate, null).addTo(model);
    }
    Evaluation after = evaluator.evaluate(model, test);
    assertThat(before.accuracy()).isLessThan(0.3);
    assertThat(after.accuracy()).isGreaterThan(0.9);
    assertThat(after.meanLoss()).isLessThan(before.meanLoss() / 3);
  }
}
