package io.coppice.benchmarks;

import static org.assertj.core.api.Assertions.assertThat;

import io.coppice.experiments.federation.LocalData;
import io.coppice.planner.Overrides;
import io.coppice.planner.Purpose;
import io.coppice.run.TrainingPlan;
import java.nio.file.Path;
import java.util.SplittableRandom;
import java.util.stream.Stream;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.Arguments;
import org.junit.jupiter.params.provider.MethodSource;

/**
 * Honest partners of very different sizes and classes trip neither the fuse nor a partner's check.
 */
@Tag("learning")
class CleanRunsTest {

  static Stream<Arguments> runs() {
    return Stream.of("lenet5", "slim", "tiny", "mlp", "logistic")
        .flatMap(network -> Stream.of(5, 10, 20, 50, 100).map(n -> Arguments.of(network, n)));
  }

  @ParameterizedTest
  @MethodSource("runs")
  void noRoundIsSkippedAndNobodyIsWarned(String network, int steps) throws InterruptedException {
    Overrides given =
        TableBenchmark.given(3, "none", steps)
            .set("model.network=" + network)
            .set("training.local-steps=" + steps)
            .set("rounds=" + Math.max(10, 200 / steps));
    LocalData data =
        new LocalData(
            TableBenchmark.divided(Path.of("../../data/mnist"), "dirichlet:0.3"),
            given,
            Purpose.EXPERIMENT);
    TrainingPlan run = TrainingPlan.of(data.plan().definition(), 0);
    SimulatedRun simulated = new SimulatedRun(run, new SplittableRandom(steps));

    simulated.train(data.share(run.definition()));

    assertThat(run.skipsLongSums()).isTrue();
    assertThat(simulated.skipped()).isEmpty();
    assertThat(simulated.findings()).isEmpty();
  }
}
