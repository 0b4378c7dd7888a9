package io.coppice.console.run;

import io.coppice.common.Shell;
import io.coppice.common.user.UserError;
import io.coppice.console.common.RunOptions;
import io.coppice.console.common.Subcommand;
import io.coppice.host.RunStarter;
import io.coppice.planner.Overrides;
import io.coppice.protocol.log.EventLog;
import io.coppice.relay.Coalition;
import io.coppice.run.TrainingPlan;
import io.coppice.run.view.RunView;
import io.coppice.service.ClusterOptions;
import io.coppice.service.StopSignal;
import io.coppice.service.TopicOptions;
import java.io.Console;
import java.nio.file.Path;
import java.util.Optional;
import picocli.CommandLine.ArgGroup;
import picocli.CommandLine.Command;
import picocli.CommandLine.Mixin;
import picocli.CommandLine.Option;

/** {@code coppice run start}. */
@Command(name = "start", mixinStandardHelpOptions = true, modelTransformer = RunOptions.class)
final class RunStartCommand extends Subcommand {

  @Option(names = "--run", paramLabel = "ID")
  private String runId;

  @Option(names = "--schema", paramLabel = "FILE")
  private Path schema;

  @Option(names = "--accept-unprotected")
  private boolean acceptsUnprotected;

  @Option(names = "--accept-mismatch")
  private boolean acceptsMismatch;

  @Option(names = "--data", paramLabel = "PATH")
  private Path data;

  @Option(names = "--from", paramLabel = "RUN")
  private String from;

  @Option(names = "--people", paramLabel = "N")
  private Integer people;

  @Option(names = "--coalition", paramLabel = "DIR", defaultValue = Coalition.DEFAULT_DIRECTORY)
  private Path directory;

  @Option(names = "--if-absent")
  private boolean ifAbsent;

  @Option(names = "--watch")
  private boolean watch;

  @Option(names = "--dry-run")
  private boolean dryRun;

  @ArgGroup(exclusive = false, heading = "%nCluster:%n", order = 10)
  private ClusterOptions cluster = new ClusterOptions();

  @Mixin private TopicOptions topics;

  @Override
  protected void execute() throws Exception {
    out.holdWarnings();
    Overrides overrides = RunOptions.overrides(spec);
    if (runId != null) {
      overrides.runId(runId);
    }
    UserError.checkAtLeast("--people", people, 1);
    var options =
        new RunStarter.Options(
            Optional.ofNullable(data),
            Optional.ofNullable(schema),
            Optional.ofNullable(from),
            Optional.ofNullable(people),
            acceptsMismatch,
            ifAbsent,
            dryRun,
            spec.root().commandLine().getParseResult().originalArgs());
    Optional<TrainingPlan> run =
        new RunStarter(cluster, topics.sizing(), Coalition.find(directory), options, out, details())
            .start(overrides, this::accepts);
    if (run.isPresent()) {
      show(EventLog.of(cluster.config()), run.get());
    }
  }

  private boolean accepts(String risk) {
    Console console = System.console();
    if (acceptsUnprotected || console == null || !console.isTerminal()) {
      out.println(risk);
      return acceptsUnprotected;
    }
    out.printWarnings(); // they may change the answer
    out.printf("%n%s%nDo you accept that? [y/N]%n", risk);
    return String.valueOf(console.readLine()).strip().matches("(?i)y(es)?");
  }

  private void show(EventLog log, TrainingPlan run) throws Exception {
    try (StopSignal stop = new StopSignal()) {
      if (RunView.of(log, run).finished().isPresent()) {
        out.printf(
            "The run is finished. To get its model:%n  %s model export %s --out model.onnx%s%n",
            Shell.coppice(), run.id(), cluster.given());
      } else if (watch) {
        out.printWarnings(); // the run may take hours
        out.println();
        RunWatchCommand.watch(log, run, stop, cluster, /* showsSize= */ true, out);
      } else {
        out.printf(
            "%nTo watch it:%n  %s run watch %s%s%n", Shell.coppice(), run.id(), cluster.given());
      }
    }
  }
}
