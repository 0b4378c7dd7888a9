package io.coppice.aggregator;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.coppice.common.encoding.Encoding;
import io.coppice.common.model.ParameterLayout;
import io.coppice.protocol.LogTensors;
import io.coppice.schemas.AggregateShard;
import io.coppice.schemas.TrainingRun;
import io.coppice.testing.Definitions;
import io.coppice.testing.JavaProcess;
import java.io.File;
import java.nio.charset.StandardCharsets;
import java.nio.file.Path;
import java.util.List;
import java.util.stream.Collectors;
import java.util.stream.Stream;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;

/** Runs the topology in a process that has none of the modules for training. */
@Tag("slow")
public class OwnClassPathTest {

  @Test
  void anAggregatorSumsARunOfAnUnknownAlgorithmAndNetwork() throws Exception {
    ProcessBuilder java = new JavaProcess("alone", OwnClassPathTest.class, Path.of("")).builder();
    int at = java.command().indexOf("-cp") + 1;
    java.command()
        .set(
            at,
            Stream.of(java.command().get(at).split(File.pathSeparator))
                .filter(
                    entry ->
                        !entry.matches(
                            ".*(core/|coppice-)(run|engine|data|learning|pruning|audit)/.*"))
                .collect(Collectors.joining(File.pathSeparator)));

    Process process = java.redirectErrorStream(true).start();
    String output = new String(process.getInputStream().readAllBytes(), StandardCharsets.UTF_8);

    assertThat(process.waitFor()).as(output).isZero();
  }

  public static void main(String[] arguments) {
    assertThatThrownBy(() -> Class.forName("io.coppice.run.Algorithm"))
        .isInstanceOf(ClassNotFoundException.class);
    TrainingRun run =
        Definitions.run(AggregatorDriver.RUN)
            .setAlgorithm("future")
            .setRounds(1)
            .setShardValues(4)
            .build();
    run.getArchitecture().setNetwork("unheard-of");
    run.getCost().setComputationSecondsPerWeight(List.of(1.0));
    run.getUpdates()
        .setTensors(
            LogTensors.toLog(
                ParameterLayout.builder().weight("fc1", List.of(2, 4)).bias("fc1", 2).build()));
    run.getUpdates().setLastLengths(List.of(3));
    try (AggregatorDriver driver = new AggregatorDriver()) {
      driver.defineAsStated(run);
      driver.publish(AggregatorDriver.firstMask(run));
      driver.join(run.getRunId(), "a", "b");
      driver.submit(driver.update(run.getRunId(), "a", 0, 1, new float[] {1, 2, 3}));
      driver.submit(driver.update(run.getRunId(), "b", 0, 1, new float[] {3, 4, 5}));

      assertThat(driver.aggregates())
          .map(AggregateShard::getValues)
          .containsExactly(Encoding.FLOAT32.encode(new float[] {2, 3, 4}, 0, 3));
    }
  }
}
