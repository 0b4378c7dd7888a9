package io.coppice.learning.training;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;
import static org.assertj.core.api.Assertions.within;

import io.coppice.common.model.Mask;
import io.coppice.common.model.Weights;
import io.coppice.common.random.SplitMix64;
import io.coppice.data.Dataset;
import io.coppice.engine.nn.Architecture;
import io.coppice.engine.nn.InitialParameters;
import io.coppice.engine.nn.Loss;
import io.coppice.pruning.CostModel;
import io.coppice.pruning.PruneFlDecision;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.List;
import java.util.OptionalDouble;
import java.util.concurrent.CancellationException;
import java.util.stream.IntStream;
import org.junit.jupiter.api.Test;

class InitialPrunerTest {

  private static final InitialPruner.Config CONFIG =
      new InitialPruner.Config(40, 60, 5, 10, 0.5, 0.1, 5, 0.3, 20, 0.1, 0);
  private static final CostModel COST =
      new CostModel("test", 0.05, 1e-6, new double[] {0, 1e-5, 1e-6, 1e-6, 1e-6});

  private static final long SEED = 5;

  private final Architecture lenet =
      new Architecture("lenet5", 1, Stripes.SIDE, Stripes.SIDE, Stripes.CLASSES);
  private final Weights initial = Weights.full(lenet.layout(), InitialParameters.of(lenet, 4));
  private final Dataset data = Stripes.images(100, 1);

  private record Report(int round, double accuracy, int decisions, double density) {}

  @Test
  void prunesOnScheduleAfterReachingTheAccuracy() throws Exception {
    List<Report> reports = new ArrayList<>();
    prune(CONFIG, reports);

    int reached =
        reports.stream().filter(r -> r.accuracy() >= 0.5).findFirst().orElseThrow().round();
    assertThat(reached).as("first evaluation above the threshold").isGreaterThan(1);
    assertThat(reached % 5).isEqualTo(1);
    int before = 0;
    for (Report report : reports) {
      boolean decides = report.round() >= reached && (report.round() - reached) % 10 == 0;
      assertThat(report.decisions() - before).isEqualTo(decides ? 1 : 0);
      before = report.decisions();
    }
    assertThat(before).isGreaterThan(1);
  }

  @Test
  void modelGetsSparserAndStillFits() throws Exception {
    List<Report> reports = new ArrayList<>();
    Weights result = prune(CONFIG, reports);
    assertThat(reports.stream().map(Report::density))
        .isSortedAccordingTo((a, b) -> Double.compare(b, a));
    assertThat(result.mask().density()).isLessThan(0.9);
    assertThat(reports.getLast().accuracy()).isGreaterThan(0.9);
  }

  @Test
  void prunedWeightsStayPruned() throws Exception {
    InitialPruner.Config once = withMaxRounds(firstDecision());
    Weights early = prune(once, new ArrayList<>());
    Weights late = prune(CONFIG, new ArrayList<>());
    assertThat(late.mask().grownSince(early.mask())).containsOnly(0);
    assertThat(early.mask().kept()).isLessThan(lenet.layout().prunableSize() - 500);
  }

  @Test
  void localRoundHasTenSteps() throws Exception {
    // Every round ends with a decision from the squared gradients of its ten steps.
    InitialPruner.Config twoRounds =
        new InitialPruner.Config(48, 2, 1, 1, 0, 0.1, 5, 0.3, 4, 0.1, 0);
    Weights result = prune(twoRounds, new ArrayList<>());

    int[] order = Arrays.copyOf(new SplitMix64(SEED).permutation(data.size()), 48);
    Mask mask = Mask.full(lenet.layout());
    float[] parameters = initial.dense();
    for (int round = 0; round < 2; round++) {
      float[] factors = ReferenceTrainer.factors(mask);
      float[] importance = new float[parameters.length];
      for (int step = round * 10; step < round * 10 + 10; step++) {
        int from = step * 4 % order.length;
        ReferenceTrainer.Outcome outcome =
            ReferenceTrainer.train(
                lenet,
                Loss.SOFTMAX_CROSS_ENTROPY,
                data,
                Arrays.copyOfRange(order, from, from + 4),
                1,
                parameters,
                factors,
                0.1);
        for (int i = 0; i < importance.length; i++) {
          double g = outcome.gradientSum()[i] * factors[i];
          importance[i] += (float) (g * g);
          parameters[i] = factors[i] == 0 ? parameters[i] : (float) outcome.parameters()[i];
        }
      }
      mask =
          PruneFlDecision.decide(
                  Weights.ofDense(mask, parameters), importance, COST, 0.3, OptionalDouble.empty())
              .mask();
    }
    assertThat(differences(result.mask(), mask))
        .as("weights that depend on rounding")
        .isLessThan(5);
    assertThat(result.mask().kept()).isLessThan(lenet.layout().prunableSize());
    assertThat(result.values())
        .containsExactly(Weights.ofDense(result.mask(), parameters).values(), within(1e-5f));
  }

  @Test
  void endsAfterEnoughStableDecisions() throws Exception {
    // No weights are offered for removal, so every decision but the first is stable.
    InitialPruner.Config nothing =
        new InitialPruner.Config(40, 60, 1, 2, 0, 0, 3, 1e-9, 20, 0.1, 0);
    List<Report> reports = new ArrayList<>();
    prune(nothing, reports);
    assertThat(reports).hasSize(7).last().extracting(Report::decisions).isEqualTo(4);
  }

  @Test
  void prunesNothingBelowTheAccuracy() throws Exception {
    InitialPruner.Config hard = new InitialPruner.Config(40, 3, 1, 1, 1, 0.1, 5, 0.3, 20, 1e-6, 0);
    Weights result = prune(hard, new ArrayList<>());
    assertThat(result.mask()).isEqualTo(Mask.full(lenet.layout()));
  }

  @Test
  void prunesNothingIfTheModelOnlyGuessesTheLargestClass() {
    Dataset blank =
        Dataset.ofBytes(
            data.shape(),
            new byte[40 * data.sampleSize()],
            IntStream.range(0, 40).map(i -> i % 4 / 3).toArray());
    InitialPruner pruner = new InitialPruner(lenet, Loss.SOFTMAX_CROSS_ENTROPY, CONFIG);

    Weights result = pruner.prune(blank, initial, COST, SEED, (_, _, _, _, _) -> {});

    assertThat(result.mask().density()).isEqualTo(1);
  }

  @Test
  void interruptionEndsPruning() {
    InitialPruner pruner = new InitialPruner(lenet, Loss.SOFTMAX_CROSS_ENTROPY, CONFIG);
    List<Integer> rounds = new ArrayList<>();
    assertThatThrownBy(
            () ->
                pruner.prune(
                    data,
                    initial,
                    COST,
                    1,
                    (round, _, _, _, _) -> {
                      rounds.add(round);
                      Thread.currentThread().interrupt();
                    }))
        .isInstanceOf(CancellationException.class);
    assertThat(rounds).containsExactly(1);
  }

  @Test
  void withoutDecreaseItTrainsAllRounds() {
    List<Report> reports = new ArrayList<>();
    prune(new InitialPruner.Config(40, 12, 1, 1, 0, 0.1, 2, 0, 20, 0.1, 0), reports);
    assertThat(reports).hasSize(12).allMatch(report -> report.density() == 1);
  }

  @Test
  void rejectsTooFewSamples() {
    InitialPruner pruner = new InitialPruner(lenet, Loss.SOFTMAX_CROSS_ENTROPY, CONFIG);
    assertThatThrownBy(
            () -> pruner.prune(Stripes.images(19, 1), initial, COST, 1, (_, _, _, _, _) -> {}))
        .hasMessageContaining("needs a batch of 20 samples, not 19");
  }

  @Test
  void reportsDivergence() {
    InitialPruner.Config wild =
        new InitialPruner.Config(40, 60, 5, 10, 1, 0.1, 5, 0.3, 20, 1e20, 0);
    assertThatThrownBy(() -> prune(wild, new ArrayList<>()))
        .hasMessageContaining("diverged in local round");
  }

  private Weights prune(InitialPruner.Config config, List<Report> reports) {
    InitialPruner pruner = new InitialPruner(lenet, Loss.SOFTMAX_CROSS_ENTROPY, config);
    return pruner.prune(
        data,
        initial,
        COST,
        SEED,
        (round, accuracy, decisions, _, mask) ->
            reports.add(new Report(round, accuracy, decisions, mask.density())));
  }

  private int firstDecision() {
    List<Report> reports = new ArrayList<>();
    prune(CONFIG, reports);
    return reports.stream().filter(r -> r.decisions() == 1).findFirst().orElseThrow().round();
  }

  private static InitialPruner.Config withMaxRounds(int rounds) {
    return new InitialPruner.Config(40, rounds, 5, 10, 0.5, 0.1, 5, 0.3, 20, 0.1, 0);
  }

  private static int differences(Mask a, Mask b) {
    return IntStream.of(a.grownSince(b)).sum() + IntStream.of(b.grownSince(a)).sum();
  }
}
