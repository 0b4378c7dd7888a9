package io.coppice.console;

import io.coppice.console.common.RunOptions;
import io.coppice.console.common.Subcommand;
import io.coppice.experiments.compare.Comparison;
import java.nio.file.Path;
import java.util.List;
import picocli.CommandLine.Command;
import picocli.CommandLine.Mixin;
import picocli.CommandLine.Option;

/** {@code coppice compare}: several policies on the same data. */
@Command(name = "compare", mixinStandardHelpOptions = true, modelTransformer = RunOptions.class)
final class CompareCommand extends Subcommand {

  @Option(
      names = "--policies",
      paramLabel = "NAME",
      split = ",",
      defaultValue = "none,prunefl,snip,magnitude")
  private List<String> policies;

  @Option(names = "--out", paramLabel = "DIR", defaultValue = "comparison")
  private Path directory;

  @Option(names = "--accuracies", paramLabel = "X", split = ",")
  private List<Double> accuracies = List.of();

  @Mixin private DataOptions data;

  @Override
  protected void execute() throws Exception {
    new Comparison(
            new Comparison.Options(
                policies, RunOptions.overrides(spec), data.data(), directory, accuracies),
            out,
            LogFile::open)
        .run();
  }
}
