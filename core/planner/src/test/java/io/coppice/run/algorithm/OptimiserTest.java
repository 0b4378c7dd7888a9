package io.coppice.run.algorithm;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.within;

import io.coppice.common.model.Mask;
import io.coppice.common.model.ParameterTensor;
import io.coppice.common.model.ParameterTensor.Role;
import io.coppice.common.model.Weights;
import io.coppice.common.random.SplitMix64;
import io.coppice.data.Dataset;
import io.coppice.learning.training.LocalTrainer;
import io.coppice.learning.training.LocalUpdate;
import io.coppice.planner.Overrides;
import io.coppice.run.TestRecords;
import io.coppice.run.TrainingPlan;
import io.coppice.schemas.ServerOptimiser;
import io.coppice.schemas.TrainingRun;
import java.time.Instant;
import java.util.Arrays;
import java.util.List;
import java.util.stream.IntStream;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;
import org.junit.jupiter.params.provider.EnumSource;

class OptimiserTest {

  private static final double RATE = 0.03;

  private static TrainingPlan run(ServerOptimiser rule) {
    TrainingRun definition = TestRecords.definition().build();
    definition.getPruning().setPolicy("none");
    definition.getTraining().setServerOptimiser(rule);
    definition.getTraining().setServerLearningRate(RATE);
    definition.getTraining().setServerMomentum(0.8);
    return TrainingPlan.of(definition, 0);
  }

  private static Optimiser started(TrainingPlan run, Mask mask) {
    Optimiser optimiser = new Optimiser(run);
    optimiser.restore(new float[mask.activeParameters()], mask);
    return optimiser;
  }

  private static float[] mean(Mask mask, int round) {
    SplitMix64 random = new SplitMix64(round);
    float[] mean = new float[mask.activeParameters()];
    for (int i = 0; i < mean.length; i++) {
      mean[i] = (float) (0.01 * (random.nextDouble() - 0.4));
    }
    return mean;
  }

  private static float[] step(Optimiser optimiser, float[] mean) {
    float[] step = mean.clone();
    optimiser.step(0, step);
    return step;
  }

  @Test
  void momentumFadesToAPlainAverage() {
    TrainingPlan run = drafted("rounds=4");
    Optimiser optimiser = started(run, Mask.full(run.layout()));
    float[] steps = new float[4];
    for (int round = 0; round < steps.length; round++) {
      float[] mean = new float[run.layout().size()];
      Arrays.fill(mean, 1);
      optimiser.step(round, mean);
      steps[round] = mean[0];
    }
    assertThat(steps).containsExactly(new float[] {1.8f, 2.44f, 1.976f, 1}, within(1e-6f));
  }

  @ParameterizedTest
  @EnumSource
  void aParameterTakesTheSameStepsUnderEveryMask(ServerOptimiser rule) {
    TrainingPlan run = run(rule);
    Mask full = Mask.full(run.layout());
    Mask even = TestRecords.half(run, 0);
    Optimiser dense = started(run, full);
    Optimiser sparse = started(run, even);
    for (int round = 0; round < 3; round++) {
      float[] mean = mean(full, round);
      assertThat(step(sparse, Weights.ofDense(even, mean).values()))
          .isEqualTo(Weights.ofDense(even, step(dense, mean)).values());
    }
  }

  @ParameterizedTest
  @EnumSource
  void stepsAfterACheckpointAreTheSame(ServerOptimiser rule) {
    TrainingPlan run = run(rule);
    Mask full = Mask.full(run.layout());
    Mask even = TestRecords.half(run, 0);
    List<Mask> masks = List.of(full, full, even, full, full);
    Optimiser throughout = started(run, full);
    Optimiser restarted = started(run, full);
    Weights model = Weights.full(run.layout(), run.initialParameters());
    for (int round = 0; round < masks.size(); round++) {
      Mask mask = masks.get(round);
      throughout.use(mask);
      restarted.use(mask);
      float[] step = step(throughout, mean(mask, round));
      assertThat(step(restarted, mean(mask, round))).isEqualTo(step);
      model = model.under(mask);
      new LocalUpdate(step, 0, 1).addTo(model);

      float[] checkpoint = throughout.checkpoint(model);
      assertThat(checkpoint)
          .hasSize(run.checkpointValues(round + 1, mask.activeParameters()))
          .startsWith(model.values());
      restarted = new Optimiser(run);
      restarted.restore(checkpoint, mask);
    }
  }

  @ParameterizedTest
  @EnumSource(names = "PLAIN", mode = EnumSource.Mode.EXCLUDE)
  void momentsOfPrunedWeightsStartAgain(ServerOptimiser rule) {
    TrainingPlan run = run(rule);
    Mask full = Mask.full(run.layout());
    Mask even = TestRecords.half(run, 0);
    float[] ones = new float[full.activeParameters()];
    Arrays.fill(ones, 1);
    Optimiser optimiser = started(run, full);
    float[] first = step(optimiser, ones);
    optimiser.use(even);
    optimiser.use(full);
    float[] step = step(optimiser, ones);
    ParameterTensor weight = run.layout().prunable().getFirst();
    assertThat(step[weight.offset()]).isGreaterThan(first[weight.offset()]);
    assertThat(step[weight.offset() + 1]).isEqualTo(first[weight.offset() + 1]);
  }

  @ParameterizedTest
  @EnumSource(names = "PLAIN", mode = EnumSource.Mode.EXCLUDE)
  void aVoidShardChangesNothing(ServerOptimiser rule) {
    TrainingPlan run = run(rule);
    Mask full = Mask.full(run.layout());
    Optimiser optimiser = started(run, full);
    Weights model = Weights.zeros(full);
    step(optimiser, mean(full, 0));
    float[] before = optimiser.checkpoint(model);

    float[] mean = mean(full, 1);
    int end = run.shards().length(mean.length, 0);
    Arrays.fill(mean, 0, end, 0);
    float[] step = step(optimiser, mean);
    float[] after = optimiser.checkpoint(model);
    int moments = model.values().length;
    assertThat(Arrays.copyOf(step, end)).containsOnly(0);
    assertThat(step[end]).isNotZero();
    assertThat(Arrays.copyOfRange(after, moments, moments + end))
        .isEqualTo(Arrays.copyOfRange(before, moments, moments + end));
    assertThat(after[moments + end]).isNotEqualTo(before[moments + end]);
  }

  @Test
  @Tag("slow")
  void statisticsTakeTheMean() {
    TrainingPlan run = drafted("model.network=resnet18");
    Mask full = Mask.full(run.layout());
    float[] mean = mean(full, 0);
    float[] step = step(started(run, full), mean);
    assertThat(run.layout().tensors())
        .extracting(ParameterTensor::role)
        .contains(Role.RUNNING_MEAN, Role.RUNNING_VARIANCE);
    for (ParameterTensor tensor : run.layout().tensors()) {
      boolean isMean = step[tensor.offset()] == mean[tensor.offset()];
      assertThat(isMean).as(tensor.name()).isEqualTo(!tensor.role().learned());
    }
  }

  /** The figures are from tests/benchmarks/peers/server_optimisers.py, every fourth round. */
  @ParameterizedTest
  @CsvSource({
    "plain, 0.69130 0.34856 0.28701 0.25885 0.24078",
    "adam, 0.69130 0.57706 0.46137 0.37653 0.31862"
  })
  void lossesAreThoseOfFlower(String rule, String expected) {
    TrainingPlan run =
        drafted(
            "model.network=logistic",
            "model.input=[1, 2, 2]",
            "model.classes=3",
            "training.server-optimiser=" + rule);
    Mask full = Mask.full(run.layout());
    Optimiser optimiser = started(run, full);
    Weights model = Weights.zeros(full);
    double[] losses = new double[20];
    int[] all = IntStream.range(0, 5 * 30).map(i -> i % 30).toArray();
    LocalTrainer trainer = new LocalTrainer(run.architecture(), run.loss(), 30);
    for (int round = 0; round < losses.length; round++) {
      float[] mean = new float[model.values().length];
      for (int partner = 0; partner < 3; partner++) {
        LocalUpdate update = trainer.train(samples(partner), all, 5, model, 0.5, null);
        for (int i = 0; i < mean.length; i++) {
          mean[i] += update.activeDelta()[i] / 3;
        }
        losses[round] += update.meanLoss() / 3;
      }
      new LocalUpdate(step(optimiser, mean), 0, 1).addTo(model);
    }
    String[] figures = expected.split(" ");
    for (int i = 0; i < figures.length; i++) {
      assertThat(losses[4 * i]).isCloseTo(Double.parseDouble(figures[i]), within(2e-5));
    }
  }

  private static Dataset samples(int partner) {
    float[][] inputs = new float[30][4];
    int[] classes = new int[inputs.length];
    for (int s = 0; s < inputs.length; s++) {
      classes[s] = (s % 2 + partner) % 3;
      for (int v = 0; v < 4; v++) {
        inputs[s][v] = (float) (Math.sin(partner + 3 * s + v * v) + (v % 3 == classes[s] ? 1 : 0));
      }
    }
    return Dataset.ofFloats(new Dataset.Shape(1, 2, 2, 3), inputs, classes);
  }

  private static TrainingPlan drafted(String... settings) {
    Overrides draft = new Overrides();
    List.of(settings).forEach(draft::set);
    TrainingRun definition = draft.complete().setRunId("run").setCreatedAt(Instant.EPOCH).build();
    return TrainingPlan.of(definition, 0);
  }
}
