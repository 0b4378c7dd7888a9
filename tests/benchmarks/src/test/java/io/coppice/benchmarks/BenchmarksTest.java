package io.coppice.benchmarks;

import static java.nio.charset.StandardCharsets.ISO_8859_1;
import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.withinPercentage;

import io.coppice.benchmarks.TrafficBenchmark.Count;
import io.coppice.benchmarks.TrafficBenchmark.Way;
import io.coppice.protocol.log.EventLog;
import io.coppice.protocol.log.LogReader;
import io.coppice.schemas.Topic;
import java.util.List;
import java.util.regex.Pattern;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.EnumSource;
import org.openjdk.jmh.annotations.Mode;
import org.openjdk.jmh.runner.Runner;
import org.openjdk.jmh.runner.RunnerException;
import org.openjdk.jmh.runner.options.OptionsBuilder;
import picocli.CommandLine;

@Tag("learning")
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
        .hasSize(4);
  }

  @Test
  void measuresEachAggregatorOfAPrivateRun() throws Exception {
    AggregationBenchmark benchmark =
        CommandLine.populateCommand(
            new AggregationBenchmark(), "--updates=6", "--warm-up=6", "--set=privacy=true");

    assertThat(benchmark.measure(6, 2).cpuMillis()).hasSize(2).allMatch(millis -> millis > 0);
  }

  /** The model is large enough that polling does not matter, even on a busy machine. */
  @ParameterizedTest
  @EnumSource
  void anAgentReportsWhatPassesItsSocket(Way way) throws Exception {
    TrafficBenchmark benchmark =
        CommandLine.populateCommand(
            new TrafficBenchmark(),
            "--rounds=1",
            "--data=../../data/mnist",
            "--set=model.network=lenet5",
            "--set=encoding.delta=float32",
            "--set=training.local-steps=1");
    try (TrafficBenchmark.Trial trial = benchmark.new Trial()) {
      Count round = trial.measure(10, way).rows().getFirst().round();

      assertThat(round.reportedDown()).isCloseTo(round.down(), withinPercentage(15));
      assertThat(round.reportedUp()).isCloseTo(round.up(), withinPercentage(15));
      if (way == Way.direct) { // TLS hides the relay's records
        assertEachRecordCameOnce(
            trial.log, String.join("", trial.parts.getFirst().port().downloads));
      }
    }
  }

  /** Except for the definition, which a process also reads to check the log's format. */
  private static void assertEachRecordCameOnce(EventLog log, String downloaded) {
    try (LogReader reader = log.reader()) {
      List.of(Topic.RUNS, Topic.ROUNDS, Topic.MASKS, Topic.AGGREGATES)
          .forEach(reader::followFromStart);
      EventLog.readToEnd(
          reader,
          entry -> {
            String value = new String(entry.value(), ISO_8859_1);
            assertThat(Pattern.compile(value, Pattern.LITERAL).matcher(downloaded).results())
                .as("%s@%d", entry.topic(), entry.offset())
                .hasSizeBetween(1, entry.topic() == Topic.RUNS ? 2 : 1);
          });
    }
  }
}
