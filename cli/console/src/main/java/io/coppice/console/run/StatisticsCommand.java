package io.coppice.console.run;

import io.coppice.audit.VerifiedStatistics;
import io.coppice.common.Figures;
import io.coppice.common.PlainText;
import io.coppice.common.user.UserError;
import io.coppice.console.common.LogOption;
import io.coppice.console.common.LogOption.OpenLog;
import io.coppice.console.common.Subcommand;
import io.coppice.data.statistics.TableStatistics;
import io.coppice.host.StatisticsRun;
import io.coppice.planner.Overrides;
import io.coppice.relay.Coalition;
import io.coppice.run.RunDefinition;
import io.coppice.run.algorithm.statistics.Statistics;
import io.coppice.run.algorithm.statistics.StatisticsReport;
import io.coppice.run.ledger.RunState;
import io.coppice.run.log.EventLog;
import io.coppice.schemas.LogKeys;
import io.coppice.schemas.TrainingRun;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.LocalDateTime;
import java.time.ZoneId;
import java.time.format.DateTimeFormatter;
import java.util.List;
import java.util.Optional;
import picocli.CommandLine.ArgGroup;
import picocli.CommandLine.Command;
import picocli.CommandLine.Option;
import picocli.CommandLine.Parameters;

/** {@code coppice statistics}. */
@Command(name = "statistics", mixinStandardHelpOptions = true, sortOptions = false)
public final class StatisticsCommand extends Subcommand {

  private static final DateTimeFormatter NEW_ID =
      DateTimeFormatter.ofPattern("'statistics-'yyyyMMdd-HHmmss");

  @Parameters(arity = "0..1", paramLabel = "RUN")
  private String runId;

  @Option(names = "--data", paramLabel = "PATH")
  private Path data;

  @Option(names = "--label", paramLabel = "COLUMN")
  private String label;

  @Option(names = "--file", paramLabel = "FILE")
  private Path file;

  @Option(names = "--coalition", paramLabel = "DIR", defaultValue = Coalition.DEFAULT_DIRECTORY)
  private Path directory;

  @Option(names = "--out", paramLabel = "FILE.csv")
  private Path target;

  @ArgGroup(exclusive = true)
  private LogOption.Either log = new LogOption.Either();

  @Override
  protected void execute() throws Exception {
    if (target != null) {
      UserError.checkWritable("--out", target);
    }
    if (data == null && (label != null || file != null)) {
      throw UserError.badInput("--label and --file apply only to new statistics, so add --data.");
    }
    TrainingRun.Builder wanted = data == null ? null : definition();
    try (OpenLog open = log.open()) {
      if (wanted == null) {
        RunDefinition run = earlier(open.log());
        save(run.id(), VerifiedStatistics.of(open.log(), run));
      } else {
        save(wanted.getRunId(), new StatisticsRun(open.log(), out).start(wanted));
      }
    }
  }

  private TrainingRun.Builder definition() throws IOException {
    String id = runId == null ? LocalDateTime.now(ZoneId.systemDefault()).format(NEW_ID) : runId;
    LogKeys.checkGivenName("RUN", id);
    Overrides given = file == null ? new Overrides() : new Overrides().file(file);
    return StatisticsRun.definition(
            given, data, Optional.ofNullable(label), Coalition.find(directory), out::println)
        .setRunId(id);
  }

  private RunDefinition earlier(EventLog log) {
    List<RunDefinition> meant =
        log.runs().reversed().stream()
            .filter(Statistics::isOf)
            .filter(run -> runId == null || run.id().equals(runId) || run.precedes(runId))
            .toList();
    return log.states(meant).stream()
        .filter(state -> state.lastClosedRound() == state.run().lastRound())
        .map(RunState::run)
        .findFirst()
        .orElseThrow(
            () ->
                UserError.failed(
                    "The log has no complete statistics%s; add --data to compute new ones.",
                    runId == null ? "" : " of " + runId));
  }

  private void save(String id, TableStatistics found) {
    StatisticsReport report = new StatisticsReport(found);
    out.printf("%n%s%n", report.text());
    if (!found.asked().ignored().isEmpty()) {
      out.println(
          PlainText.line(
              "These columns are not part of the statistics: "
                  + Figures.list(found.asked().ignored(), 10)
                  + "."));
    }
    // The operator chooses the id, so it must not name a partner's own table.
    Path saved =
        target != null
            ? target
            : Path.of(id + (id.contains(Statistics.NAME) ? "" : "-statistics") + ".csv");
    UserError.writing("The table", saved, part -> Files.writeString(part, report.csv()));
    out.printf("Saved this table to %s (run %s).%n", saved, id);
  }
}
