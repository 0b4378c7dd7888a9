package io.coppice.run.algorithm;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.coppice.common.model.Weights;
import io.coppice.data.Dataset;
import io.coppice.learning.training.LocalTrainer;
import io.coppice.run.AgentData;
import io.coppice.run.ClientWork;
import io.coppice.run.Device;
import io.coppice.run.Disclosure;
import io.coppice.run.RunModel;
import io.coppice.run.TestRecords;
import io.coppice.run.TrainingPlan;
import io.coppice.run.Values;
import io.coppice.schemas.MaskPublished;
import io.coppice.schemas.Privacy;
import io.coppice.schemas.TrainingRun;
import io.coppice.testing.Definitions;
import java.util.Arrays;
import java.util.List;
import java.util.function.Function;
import java.util.function.Supplier;
import org.junit.jupiter.api.Test;

class SumAlgorithmTest {

  /** Each sample adds 3,000 and 4,000. The second round adds what the first has found. */
  private static final class TwoRounds extends SumAlgorithm {
    @Override
    public String name() {
      return "two-rounds";
    }

    @Override
    public Disclosure disclosure() {
      return Disclosure.POOLED_SUMS;
    }

    @Override
    public List<Integer> lengths(TrainingRun run) {
      return List.of(2, 1);
    }

    @Override
    public long[] sum(TrainingPlan run, Dataset data, List<long[]> earlier) {
      return earlier.isEmpty()
          ? new long[] {3000L * data.size(), 4000L * data.size()}
          : new long[] {earlier.getFirst()[1]};
    }

    @Override
    public String describe(TrainingPlan run, List<long[]> totals) {
      return totals.stream().map(Arrays::toString).toList().toString();
    }

    @Override
    protected double sensitivity(TrainingRun run) {
      return 500;
    }
  }

  private static final class AtOnce implements Device {
    @Override
    public <V> V compute(Supplier<V> work) {
      return work.get();
    }

    @Override
    public <V> V train(TrainingPlan run, Function<LocalTrainer, V> work) {
      throw new AssertionError("Sums need no trainer.");
    }
  }

  private final TwoRounds algorithm = new TwoRounds();
  private final TrainingRun definition = Definitions.run("sums").setRounds(2).build();
  private TrainingPlan run = TestRecords.withLayout(definition, algorithm.layout(definition));

  private RunModel after(long[]... totals) {
    Weights state = Weights.full(run.layout(), algorithm.initialState(run));
    for (int round = 0; round < totals.length; round++) {
      state = algorithm.server(run).apply(round, new Values.Sum(totals[round]), state);
    }
    return new RunModel(totals.length - 1, new MaskPublished(), state);
  }

  private long[] update(RunModel model) throws InterruptedException {
    Dataset ten = Dataset.ofFloats(new Dataset.Shape(1, 1, 1, 2), new float[10][1], new int[10]);
    try (ClientWork work = algorithm.client(run, "agent", AgentData.of(ten), new AtOnce())) {
      return work.compute(model, null).orElseThrow().values().longs();
    }
  }

  @Test
  void stateKeepsEveryBit() {
    long[] large = {(1L << 62) - 1, -(1L << 61) - 12_345_677};
    assertThat(SumAlgorithm.totals(run, after(large, new long[] {-1})))
        .containsExactly(large, new long[] {-1});
  }

  @Test
  void roundSeesTheEarlierTotals() throws InterruptedException {
    assertThat(update(after(new long[] {5, 7}))).containsExactly(7);
  }

  @Test
  void onlyDifferentialPrivacyClipsEachUnit() throws InterruptedException {
    assertThat(update(after())).containsExactly(30_000, 40_000);
    definition.setPrivacy(
        new Privacy(List.of(), List.of(), 3, 1.0, 8.0, null, false, null, 0, 0, null));
    run = TestRecords.withLayout(definition, run.layout());
    assertThat(update(after())).containsExactly(2990, 3990);
  }

  @Test
  void valuesThatCouldOverflowAreNotSent() {
    assertThatThrownBy(() -> update(after(new long[] {0, SumAlgorithm.LARGEST_VALUE + 1})))
        .hasMessageContaining("at most 2^50");
  }

  @Test
  void garbageAndEarlyEndsGiveNoResult() {
    assertThat(algorithm.outcome(run, after(new long[] {1, 2}, new long[] {3})))
        .contains("[[1, 2], [3]]");
    assertThatThrownBy(
            () -> algorithm.outcome(run, after(new long[] {1, 2}, new long[] {Long.MIN_VALUE})))
        .hasMessageContaining("round 1 of run sums is out of range");
    assertThatThrownBy(() -> algorithm.outcome(run, after(new long[] {1, 2})))
        .hasMessageContaining("after 1 of 2 rounds");
  }
}
