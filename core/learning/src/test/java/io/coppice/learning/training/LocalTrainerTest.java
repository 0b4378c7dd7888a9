package io.coppice.learning.training;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;
import static org.assertj.core.api.Assertions.within;

import io.coppice.common.Numbers;
import io.coppice.common.model.Mask;
import io.coppice.common.model.ParameterTensor;
import io.coppice.common.model.RandomMask;
import io.coppice.common.model.Weights;
import io.coppice.data.Dataset;
import io.coppice.engine.nn.Architecture;
import io.coppice.engine.nn.InitialParameters;
import io.coppice.engine.nn.Loss;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.Iterator;
import java.util.List;
import java.util.concurrent.Callable;
import java.util.concurrent.ExecutorService;
import java.util.concurrent.Executors;
import java.util.concurrent.Future;
import java.util.stream.IntStream;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.EnumSource;

class LocalTrainerTest {

  private static final int BATCH = 4;
  private static final int STEPS = 3;
  private static final double RATE = 0.1;

  private final Architecture lenet =
      new Architecture("lenet5", 1, Stripes.SIDE, Stripes.SIDE, Stripes.CLASSES);
  private final Dataset data = Stripes.images(40, 1).weighted(List.of(0.5, 1.0, 3.0));
  private final float[] dense = InitialParameters.of(lenet, 4);
  private final Weights model = Weights.ofDense(RandomMask.of(lenet.layout(), 0.4, 9), dense);
  private final int[] indices = IntStream.range(0, STEPS * BATCH).map(i -> i * 7 % 40).toArray();

  @ParameterizedTest
  @EnumSource(Loss.class)
  void roundMatchesItsDescription(Loss loss) {
    float[] importance = new float[dense.length];
    Arrays.fill(importance, 2f);
    LocalUpdate update;
    LocalTrainer trainer = new LocalTrainer(lenet, loss, BATCH);
    update = train(trainer, model, importance);

    float[] factors = ReferenceTrainer.factors(model.mask());
    ReferenceTrainer.Outcome expected =
        ReferenceTrainer.train(lenet, loss, data, indices, STEPS, dense, factors, RATE);
    update.addTo(model);
    float[] end = model.dense();
    int pruned = 0;
    for (int i = 0; i < dense.length; i++) {
      double g = expected.gradientSum()[i];
      assertThat((double) importance[i])
          .as("importance %d", i)
          .isCloseTo(2 + g * g * STEPS * BATCH, within(1e-5 * (1 + g * g * STEPS * BATCH)));
      if (factors[i] == 0) {

        pruned += importance[i] > 2 ? 1 : 0;
      } else {
        assertThat((double) end[i]).isCloseTo(expected.parameters()[i], within(1e-6));
      }
    }
    assertThat(pruned).as("pruned weights with a gradient").isGreaterThan(1000);
  }

  @Test
  void keepsTheModelAndForgetsEarlierRounds() {
    Weights kept = model.copy();
    LocalTrainer trainer = new LocalTrainer(lenet, Loss.BCE_WITH_LOGITS, BATCH);
    float[] first = train(trainer, model, null).activeDelta();
    train(trainer, Weights.full(lenet.layout(), dense), null);
    assertThat(train(trainer, model, null).activeDelta()).isEqualTo(first);
    assertThat(model).isEqualTo(kept);
  }

  @Test
  void weightsDecayButBiasesDoNot() {
    LocalUpdate none = new LocalUpdate(new float[model.values().length], 0, 1);
    Weights delta = model.with(none.decayed(model, 1).activeDelta());
    for (ParameterTensor tensor : lenet.layout().tensors()) {
      float[] values = model.values(tensor);
      assertThat(delta.values(tensor))
          .containsExactly(Numbers.floats(values.length, i -> tensor.prunable() ? -values[i] : 0));
    }
  }

  @Test
  void aRoundThatRunsOutOfTimeIsARoundOfFewerSteps() {
    float[] importance = new float[dense.length];
    float[] expectedImportance = new float[dense.length];
    Iterator<Boolean> hasTime = List.of(true, false).iterator();
    LocalTrainer trainer = new LocalTrainer(lenet, Loss.SOFTMAX_CROSS_ENTROPY, BATCH);
    LocalUpdate update =
        trainer.train(data, indices, STEPS, model, RATE, importance, hasTime::next);
    LocalUpdate expected =
        trainer.train(data, Arrays.copyOf(indices, 2 * BATCH), 2, model, RATE, expectedImportance);
    assertThat(update).usingRecursiveComparison().isEqualTo(expected);
    assertThat(importance).isEqualTo(expectedImportance);
  }

  @Test
  void gradientsDoNotChangeTheUpdate() {
    LocalTrainer trainer = new LocalTrainer(lenet, Loss.SOFTMAX_CROSS_ENTROPY, BATCH);
    LocalUpdate without = train(trainer, model, null);
    LocalUpdate with = train(trainer, model, new float[dense.length]);
    // If all gradients are computed, the step uses them, too. Their sums have another order.
    assertThat(with.activeDelta()).containsExactly(without.activeDelta(), within(1e-6f));
    assertThat(with.meanLoss()).isCloseTo(without.meanLoss(), within(1e-6));
  }

  @Test
  void isReproducibleWhileOtherThreadsTrain() throws Exception {
    List<Callable<float[]>> agents = new ArrayList<>();
    for (int agent = 0; agent < 6; agent++) {
      agents.add(
          () -> {
            LocalTrainer trainer = new LocalTrainer(lenet, Loss.BCE_WITH_LOGITS, BATCH);
            Weights current = model.copy();
            float[] importance = new float[dense.length];
            for (int round = 0; round < 20; round++) {
              train(trainer, current, importance).addTo(current);
            }
            float[] end = current.dense();
            return Numbers.floats(end.length, i -> end[i] + importance[i]);
          });
    }
    float[] alone = agents.getFirst().call();
    try (ExecutorService threads = Executors.newFixedThreadPool(agents.size())) {
      for (Future<float[]> result : threads.invokeAll(agents)) {
        assertThat(result.get()).isEqualTo(alone);
      }
    }
  }

  @Test
  void measuresTheLossBeforeEachStep() {
    LocalTrainer trainer = new LocalTrainer(lenet, Loss.SOFTMAX_CROSS_ENTROPY, BATCH);
    Evaluator evaluator = new Evaluator(lenet, Loss.SOFTMAX_CROSS_ENTROPY);
    int[] first = Arrays.copyOf(indices, BATCH);
    LocalUpdate update = trainer.train(data, first, 1, model, RATE, null);
    assertThat(update.meanLoss())
        .isCloseTo(evaluator.evaluate(model, data.subset(first)).meanLoss(), within(1e-6));
  }

  @Test
  void rejectsInputThatDoesNotFit() {
    LocalTrainer trainer = new LocalTrainer(lenet, Loss.BCE_WITH_LOGITS, BATCH);
    assertThatThrownBy(() -> trainer.train(data, new int[5], 1, model, RATE, null))
        .hasMessage("1 steps of 4 samples do not fit 5 sample indices.");

    int[] tooMany = new int[16_385 * BATCH];
    float[] wanted = new float[dense.length];
    assertThatThrownBy(() -> trainer.train(data, tooMany, 16_385, model, RATE, wanted))
        .hasMessage(
            "The gradients of a round can be summed over at most 65536 samples, not 16385 steps"
                + " of 4.");
    float[] few = new float[7];
    assertThatThrownBy(() -> train(trainer, model, few)).hasMessageEndingWith(", not 7.");
    Dataset large = Dataset.ofBytes(new Dataset.Shape(1, 13, 12, 3), new byte[13 * 12], new int[1]);
    assertThatThrownBy(() -> trainer.train(large, indices, STEPS, model, RATE, null))
        .hasMessageContaining("images of 1 x 13 x 12");
    Dataset many = Dataset.ofBytes(new Dataset.Shape(1, 12, 12, 4), new byte[12 * 12], new int[1]);
    assertThatThrownBy(() -> trainer.train(many, indices, STEPS, model, RATE, null))
        .hasMessage("The network has 3 classes, the data 4.");
    Mask foreign = Mask.full(new Architecture("mlp", 1, 12, 12, 3).layout());
    assertThatThrownBy(
            () -> trainer.train(data, indices, STEPS, Weights.zeros(foreign), RATE, null))
        .hasMessageContaining("weights belong to another network");
  }

  private LocalUpdate train(LocalTrainer trainer, Weights from, float[] importance) {
    return trainer.train(data, indices, STEPS, from, RATE, importance);
  }
}
