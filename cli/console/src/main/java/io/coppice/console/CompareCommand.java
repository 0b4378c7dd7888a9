package io.coppice.console;

import io.coppice.console.common.Inputs;
import io.coppice.console.common.RunOptions;
import io.coppice.console.common.Subcommand;
import io.coppice.console.common.WarmStartOptions;
import io.coppice.experiments.compare.Comparison;
import io.coppice.planner.Overrides;
import java.nio.file.Path;
import java.util.List;
import picocli.CommandLine.Command;
import picocli.CommandLine.Mixin;
import picocli.CommandLine.Option;

/** {@code coppice compare}: several policies on the same data. */
@Command(name = "compare", mixinStandardHelpOptions = true, modelTransformer = RunOptions.class)
final class CompareCommand extends Subcommand {

  @Option(names = "--policies", paramLabel = "NAME", split = ",")
  private List<String> policies;

  @Option(names = "--out", paramLabel = "DIR", defaultValue = "comparison")
  private Path directory;

  @Option(names = "--accuracies", paramLabel = "X", split = ",")
  private List<Double> accuracies = List.of();

  @Mixin private DataOptions data;

  @Option(names = "--warm-start", negatable = true)
  private Boolean isWarm;

  @Mixin private WarmStartOptions warm;

  @Override
  protected void execute() throws Exception {
    Overrides given = RunOptions.overrides(spec);
    List<String> usual =
        given.isPrivate()
            ? List.of("none", "probe", "magnitude")
            : List.of("none", "prunefl", "probe", "magnitude");
    Comparison comparison =
        new Comparison(
            new Comparison.Options(
                policies != null ? policies : usual,
                given,
                data.data(),
                warm.warmStart(isWarm),
                directory,
                accuracies),
            out,
            LogFile::open);
    Inputs inputs = data.inputs(spec, given);
    for (Path table : comparison.tables()) {
      inputs.checkSpared("--out", table, "round,|policy,until,");
    }
    failed = !comparison.run();
  }
}
