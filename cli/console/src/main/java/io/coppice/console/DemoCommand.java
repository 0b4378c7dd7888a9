package io.coppice.console;

import io.coppice.console.common.RunOptions;
import io.coppice.console.common.Subcommand;
import io.coppice.experiments.demo.Demo;
import io.coppice.planner.Overrides;
import io.coppice.planner.Purpose;
import java.nio.file.Path;
import java.time.LocalDateTime;
import java.time.format.DateTimeFormatter;
import java.util.Optional;
import picocli.CommandLine.Command;
import picocli.CommandLine.Mixin;
import picocli.CommandLine.Option;

/** {@code coppice demo}: a whole federation in one process. */
@Command(name = "demo", mixinStandardHelpOptions = true, modelTransformer = RunOptions.class)
final class DemoCommand extends Subcommand {

  @Mixin private DataOptions data;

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
    Overrides given = RunOptions.overrides(spec);
    new Demo(
            given,
            purpose(given),
            data.data(),
            dir != null ? dir : Path.of("coppice-data", now),
            port,
            Optional.ofNullable(report),
            out,
            details(),
            LogFile::open)
        .run();
  }

  private Purpose purpose(Overrides given) {
    boolean hasOtherData =
        spec.commandLine().getParseResult().matchedOptions().stream()
            .anyMatch(option -> option.longestName().matches("--(data|partition|test-every|link)"));
    return hasOtherData ? Purpose.EXPERIMENT : Purpose.ofDemo(given);
  }
}
