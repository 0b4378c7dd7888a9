package io.coppice.console.run;

import io.coppice.common.Figures;
import io.coppice.console.common.ProgressLine;
import io.coppice.console.common.Subcommand;
import io.coppice.host.RunArchiver;
import io.coppice.protocol.log.EventLog;
import io.coppice.run.TrainingPlan;
import io.coppice.service.ClusterOptions;
import java.nio.file.Path;
import picocli.CommandLine.ArgGroup;
import picocli.CommandLine.Command;
import picocli.CommandLine.Option;
import picocli.CommandLine.Parameters;

/** {@code coppice run archive}. */
@Command(name = "archive", mixinStandardHelpOptions = true)
final class RunArchiveCommand extends Subcommand {

  @Parameters(paramLabel = "RUN")
  private String runId;

  @Option(names = "--out", paramLabel = "DIR", defaultValue = "archive")
  private Path archive;

  @Option(names = "--end-series")
  private boolean endsSeries;

  @ArgGroup(exclusive = false)
  private ClusterOptions cluster = new ClusterOptions();

  @Override
  protected void execute() throws Exception {
    cluster.checkOperator();
    EventLog log = cluster.open();
    TrainingPlan run = RunArgument.find(log, runId);
    RunArchiver.Result result;
    try (ProgressLine line = new ProgressLine(err, "export")) {
      result = new RunArchiver(cluster, log, archive, line::show).archive(run, endsSeries);
    }
    for (String id : result.exported()) {
      out.printf(
          "%s: the evidence of run %s, verified. Keep it on another disk.%n",
          archive.resolve(id), id);
    }
    out.printf(
        "Deleted from the log: %s. The brokers remove their files within minutes.%n",
        Figures.bytes(result.deletedBytes()));
    for (String id : result.inTheWay()) {
      out.printf("More space is freed once run %s is archived to %s, too.%n", id, archive);
    }
  }
}
