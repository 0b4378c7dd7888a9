package io.coppice.console;

import io.coppice.console.common.CoppiceHome;
import io.coppice.console.common.Inputs;
import io.coppice.console.common.RunOptions;
import io.coppice.experiments.federation.LocalData;
import io.coppice.planner.Overrides;
import java.nio.file.Path;
import java.util.Optional;
import picocli.CommandLine.Model.CommandSpec;
import picocli.CommandLine.Option;

/** The data and the links of a command's agents. They are not part of a run's definition. */
final class DataOptions {

  @Option(names = "--data", paramLabel = "PATH")
  private Path data;

  @Option(names = "--test-every", paramLabel = "N", defaultValue = "1")
  private int testEvery;

  @Option(names = "--partition", paramLabel = "HOW")
  private String partition;

  @Option(names = "--link", paramLabel = "SPEED")
  private String link;

  /** All that a command with these options and settings reads. */
  Inputs inputs(CommandSpec command, Overrides given) {
    Inputs inputs = RunOptions.inputs(command, given);
    return partition != null && partition.startsWith("file:")
        ? inputs.and("--partition", Path.of(partition.substring("file:".length())))
        : inputs;
  }

  LocalData.Options data() {
    return new LocalData.Options(
        data != null ? data : CoppiceHome.resolve("data", "mnist"),
        testEvery,
        Optional.ofNullable(partition),
        Optional.ofNullable(link));
  }
}
