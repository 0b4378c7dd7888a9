package io.coppice.benchmarks;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.within;

import io.coppice.experiments.federation.Federation;
import io.coppice.experiments.federation.LocalData;
import io.coppice.planner.Purpose;
import io.coppice.run.AgentData;
import io.coppice.run.RunModel;
import io.coppice.run.TrainingPlan;
import io.coppice.run.model.RunModels;
import io.coppice.run.plans.TrainingPlans;
import io.coppice.run.view.RunView;
import java.io.IOException;
import java.io.PrintWriter;
import java.io.Writer;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.List;
import java.util.Random;
import java.util.function.DoubleFunction;
import java.util.stream.IntStream;
import java.util.stream.Stream;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;

@Tag("learning")
class TableBenchmarkTest {

  private final Random random = new Random(1);
  @TempDir private Path directory;

  /**
   * @param label follows from a column with a long tail
   */
  private LocalData.Options table(int rows, DoubleFunction<Object> label) throws IOException {
    Stream<String> lines =
        IntStream.range(0, rows)
            .mapToObj(
                i -> {
                  double rain = Math.min(40, Math.exp(random.nextGaussian()));
                  return "s%d,%s,%s,%s"
                      .formatted(i % 3, (float) rain, random.nextFloat(), label.apply(rain));
                });
    Path file =
        Files.write(
            directory.resolve("table.csv"),
            Stream.concat(Stream.of("site,rain,wind,label"), lines).toList());
    return TableBenchmark.divided(file, "by:site");
  }

  /**
   * Batches and noise are secret, so no two runs have the same weights. But a real run must be as
   * close to a simulated one as that is to another. Noise moves all weights alike, so that distance
   * varies little.
   */
  @ParameterizedTest
  @CsvSource({"none, 6", "1, 1.4"})
  void agreesWithARealRun(String epsilon, double tolerance) throws Exception {
    LocalData.Options table =
        table(6000, rain -> rain * Math.exp(random.nextGaussian(0, 0.3)) > 1 ? "wet" : "dry");
    LocalData data =
        new LocalData(
            table, TableBenchmark.given(3, epsilon, 1).set("rounds=4"), Purpose.EXPERIMENT);
    Path log = directory.resolve("log");
    data.prepare("--dir", log, _ -> {});
    PrintWriter silent = new PrintWriter(Writer.nullWriter());
    try (Federation federation = Federation.start(log, 0, data.test(), silent)) {
      TrainingPlan run =
          TrainingPlans.define(federation.log(), data.plan().named("real"), _ -> List.of());
      List<AgentData> shares = data.share(run.definition());
      SimulatedRun.Result one = new SimulatedRun(run, random).train(shares);
      SimulatedRun.Result other = new SimulatedRun(run, random).train(shares);
      try (RunView view = new RunView(federation.log(), run)) {
        federation.train(view, shares, data.link(), silent);
      }
      RunModel real = RunModels.newest(federation.log(), run).orElseThrow();

      double chance = distance(one.last().weights().dense(), other.last().weights().dense());

      assertThat(distance(one.last().weights().dense(), real.weights().dense()))
          .isBetween(chance / tolerance, chance * tolerance);
      assertThat(real.mask()).isEqualTo(one.model().mask());
      assertThat(TableScore.of(new SimulatedRun.Result(run, real, real, 0, 0), data.test()).score())
          .isCloseTo(TableScore.of(one, data.test()).score(), within(0.03));
    }
  }

  private static double distance(float[] one, float[] other) {
    return Math.sqrt(
        IntStream.range(0, one.length).mapToDouble(i -> Math.pow(one[i] - other[i], 2)).sum());
  }

  /** With noise, the seed decides all that is random. */
  private TableScore withNoise(DoubleFunction<Object> label) throws Exception {
    return TableBenchmark.measure(table(8000, label), TableBenchmark.given(3, "3.5", 1), 1);
  }

  @Test
  void noisyDefaultsFollowPeaks() throws Exception {
    assertThat(withNoise(rain -> random.nextGaussian(8 * rain, 2)).score()).isGreaterThan(0.9);
  }

  @Test
  void noisyDefaultsPredictTheTotalOfRareClaims() throws Exception {
    assertThat(
            withNoise(_ -> random.nextInt(3) == 0 ? 1000 * random.nextExponential() : 0)
                .totalRatio())
        .isBetween(0.85, 1.15);
  }
}
