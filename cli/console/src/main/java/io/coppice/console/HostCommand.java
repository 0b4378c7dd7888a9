package io.coppice.console;

import io.coppice.common.Diagnostic;
import io.coppice.common.Figures;
import io.coppice.common.Shell;
import io.coppice.common.user.UserError;
import io.coppice.console.common.Subcommand;
import io.coppice.data.source.Datasets;
import io.coppice.data.source.Split;
import io.coppice.host.Host;
import io.coppice.host.HostServices;
import io.coppice.relay.Coalition;
import io.coppice.service.ClusterOptions;
import io.coppice.service.HostReport;
import io.coppice.service.StopSignal;
import java.nio.file.Path;
import java.time.Duration;
import java.util.Optional;
import picocli.CommandLine.ArgGroup;
import picocli.CommandLine.Command;
import picocli.CommandLine.Option;
import picocli.CommandLine.Parameters;

/** {@code coppice host}. */
@Command(name = "host", mixinStandardHelpOptions = true, sortOptions = false)
final class HostCommand extends Subcommand {

  @Parameters(index = "0", paramLabel = "NAME[:PORT]")
  private String name;

  @Option(names = "--dir", paramLabel = "DIR", defaultValue = Coalition.DEFAULT_DIRECTORY)
  private Path directory;

  @Option(names = "--port", paramLabel = "PORT")
  private Integer port;

  @Option(names = "--test-data", paramLabel = "PATH")
  private Path testData;

  @ArgGroup(
      exclusive = false,
      heading = "%nTo use a Kafka cluster that exists, instead of a broker in this process:%n",
      order = 10)
  private ClusterOptions cluster;

  @Override
  protected void execute() throws Exception {
    Optional<Path> test = Optional.ofNullable(testData);
    // Each run reads them in its own way, but a wrong path should be found now.
    test.ifPresent(path -> UserError.reading("--test-data", () -> Datasets.open(path, Split.TEST)));
    Coalition coalition = Host.coalition(directory, name);
    LogFile.open(directory.resolve(HostServices.LOG_FILE));
    var options = new Host.Options(Optional.ofNullable(port), test, Optional.ofNullable(cluster));
    if (cluster == null) {
      out.printf("Starting in %s; this takes a few seconds ...%n", directory);
    }
    try (StopSignal stop = new StopSignal();
        Host host = Host.start(coalition, options)) {
      host.warnings().forEach(out::println);
      host.checkHealth().forEach(out::println);
      out.printf(
          "%nPartners reach this machine at %s. The page is at %s%n",
          coalition.address(), host.services().page());
      if (coalition.partners().all().isEmpty()) {
        out.printf(
            "%nInvite them in another terminal:%n  %s invite PARTNER PARTNER ...%n",
            Shell.coppice());
      }
      out.println("Ctrl-C ends it. The same command resumes where it stopped.");
      while (!stop.await(Duration.ofSeconds(1))) {
        host.checkHealth().forEach(out::println);
        for (Host.Rollback rollback : host.newRollbacks()) {
          out.println(
              Diagnostic.warning(
                  "log-rolled-back",
                  "The log was rolled back: it lacks what %s has seen of %s."
                      + " docs/operations.md#back-up-and-restore says what to do after a restore.",
                  rollback.partner(),
                  Figures.list(rollback.runs(), 10)));
        }
      }
      new HostReport(directory).delete(); // after any other end, 'run status' reports a fault
    }
  }
}
