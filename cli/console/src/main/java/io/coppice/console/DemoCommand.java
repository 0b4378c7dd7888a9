package io.coppice.console;

import io.coppice.console.common.RunOptions;
import io.coppice.console.common.Subcommand;
import io.coppice.console.common.WarmStartOptions;
import io.coppice.experiments.demo.Demo;
import io.coppice.experiments.federation.WarmStart;
import io.coppice.planner.Overrides;
import io.coppice.planner.Purpose;
import java.nio.file.Path;
import java.time.LocalDateTime;
import java.time.format.DateTimeFormatter;
import java.util.Optional;
import java.util.stream.Stream;
import picocli.CommandLine.Command;
import picocli.CommandLine.Mixin;
import picocli.CommandLine.Option;

/** {@code coppice demo}: a whole federation in one process. */
@Command(name = "demo", mixinStandardHelpOptions = true, modelTransformer = RunOptions.class)
final class DemoCommand extends Subcommand {

  @Mixin private DataOptions data;

  @Option(names = "--warm-start", negatable = true)
  private Boolean isWarm;

  @Mixin private WarmStartOptions warm;

  @Option(names = "--dir", paramLabel = "DIR")
  private Path dir;

  @Option(names = "--port", paramLabel = "N", defaultValue = "0")
  private int port;

  @Option(names = "--report", paramLabel = "FILE.json")
  private Path report;

  @Override
  protected void execute() throws Exception {
    out.holdWarnings();
    String now = LocalDateTime.now().format(DateTimeFormatter.ofPattern("yyyy-MM-dd-HHmmss"));
    Overrides typed = RunOptions.overrides(spec);
    Overrides given = hasOption("--data") ? typed : Purpose.showingPruning(typed);
    if (report != null) {
      data.inputs(spec, given).checkSpared("--report", report, "\\{\\s*\"run\" :");
    }
    Demo demo =
        new Demo(
            given,
            purpose(given),
            data.data(),
            warm.warmStart(isWarm),
            dir != null ? dir : Path.of("coppice-data", now),
            port,
            Optional.ofNullable(report),
            out,
            details(),
            LogFile::open);
    failed = !demo.run();
  }

  private boolean hasOption(String name) {
    return spec.commandLine().getParseResult().hasMatchedOption(name);
  }

  private Purpose purpose(Overrides given) {
    if (hasOption("--data")) {
      return Purpose.EXPERIMENT;
    }
    return Stream.of("--partition", "--test-every", "--link").anyMatch(this::hasOption)
            || !warm.warmStart(isWarm).equals(WarmStart.DEFAULT)
        ? Purpose.BUNDLED_DEMO
        : Purpose.ofDemo(given);
  }
}
