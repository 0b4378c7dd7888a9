package io.coppice.benchmarks;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.withinPercentage;

import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.EnumSource;
import org.openjdk.jmh.annotations.Mode;
import org.openjdk.jmh.runner.Runner;
import org.openjdk.jmh.runner.RunnerException;
import org.openjdk.jmh.runner.options.OptionsBuilder;
import picocli.CommandLine;

@Tag("slow")
class BenchmarksTest {

  @Test
  void everyBenchmarkRuns() throws RunnerException {
    assertThat(
            new Runner(
                    new OptionsBuilder()
                        .param("network", "lenet5")
                        .param("density", "0.1")
                        .mode(Mode.SingleShotTime)
                        .warmupIterations(0)
                        .measurementIterations(1)
                        .forks(0)
                        .shouldFailOnError(true)
                        .build())
                .run())
        .hasSize(6);
  }

  @Test
  void measuresEachAggregatorOfAPrivateRun() throws Exception {
    AggregationBenchmark benchmark =
        CommandLine.populateCommand(
            new AggregationBenchmark(), "--updates=6", "--warm-up=6", "--set=privacy=true");

    assertThat(benchmark.measure(6, 2).cpuMillis()).hasSize(2).allMatch(millis -> millis > 0);
  }

  /** The ledger is most of the download here, so a second reader of it would show. */
  @ParameterizedTest
  @EnumSource
  void anAgentReportsWhatPassesItsSocket(TrafficBenchmark.Way way) throws Exception {
    TrafficBenchmark benchmark =
        CommandLine.populateCommand(
            new TrafficBenchmark(), "--rounds=2", "--data=../../data/mnist");

    TrafficBenchmark.Result result = benchmark.measure(1000, way);

    assertThat(result.round().reportedDown())
        .isCloseTo(result.round().down(), withinPercentage(15));
  }
}
