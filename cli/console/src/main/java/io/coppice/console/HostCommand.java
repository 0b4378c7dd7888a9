package io.coppice.console;

import io.coppice.console.common.Subcommand;
import io.coppice.embedded.EmbeddedCluster;
import io.coppice.experiments.federation.Federation;
import io.coppice.learning.data.Dataset;
import io.coppice.learning.data.source.Datasets;
import io.coppice.learning.data.source.Split;
import io.coppice.pruning.PruningService.TestData;
import io.coppice.relay.Coalition;
import io.coppice.relay.RelayServer;
import io.coppice.relay.RelayServer.Door;
import io.coppice.run.log.Log;
import io.coppice.run.user.Figures;
import io.coppice.run.user.Shell;
import io.coppice.run.user.UserError;
import io.coppice.schemas.TopicCatalogue.Sizing;
import io.coppice.service.ClusterOptions;
import io.coppice.service.StopSignal;
import io.micrometer.core.instrument.simple.SimpleMeterRegistry;
import java.nio.file.Path;
import java.time.Duration;
import java.util.HashSet;
import java.util.Optional;
import picocli.CommandLine.ArgGroup;
import picocli.CommandLine.Command;
import picocli.CommandLine.Option;
import picocli.CommandLine.Parameters;

/** {@code coppice host}. */
@Command(name = "host", mixinStandardHelpOptions = true, sortOptions = false)
final class HostCommand extends Subcommand {

  /** One process reads all partitions, so more of them would only slow down transactions. */
  private static final Sizing SIZING = new Sizing(4, 1, Optional.empty());

  @Parameters(index = "0", paramLabel = "NAME[:PORT]")
  private String name;

  @Option(names = "--dir", paramLabel = "DIR", defaultValue = Coalition.USUAL_DIRECTORY)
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
    Optional<Dataset> test =
        Optional.ofNullable(testData)
            .map(path -> UserError.reading("--test-data", () -> Datasets.open(path, Split.TEST)));
    Coalition coalition = Coalition.in(directory, name);
    LogFile.open(directory.resolve("coppice.log"));
    var told = new HashSet<>(coalition.partners().lost().entrySet());
    try (StopSignal stop = new StopSignal();
        Federation services = start(coalition, test);
        RelayServer relay =
            new RelayServer(
                services.log(),
                coalition.partners(),
                Door.open(coalition, port == null ? coalition.address().getPort() : port)
                    .narrowed(),
                new SimpleMeterRegistry())) {
      out.printf(
          "%nPartners reach this machine at %s. The page is at %s%n",
          coalition.address(), services.page());
      if (coalition.partners().all().isEmpty()) {
        out.printf(
            "%nInvite them in another terminal:%n  %s invite PARTNER PARTNER ...%n",
            Shell.coppice());
      }
      out.println("Ctrl-C ends it. A new start continues where this one stops.");
      while (!stop.await(Duration.ofSeconds(1))) {
        services.checkAggregator();
        for (var lost : coalition.partners().lost().entrySet()) {
          if (told.add(lost)) {
            out.printf(
                "The log went back: it lacks what %s has seen of %s. docs/years.md says what to do after a restore.%n",
                lost.getKey(), Figures.list(lost.getValue(), 10));
          }
        }
      }
    }
  }

  private Federation start(Coalition coalition, Optional<Dataset> given)
      throws InterruptedException {
    TestData test =
        given.isPresent()
            ? TestData.always(given)
            : run ->
                coalition.testData(run.id()).map(path -> () -> Datasets.open(path, Split.TEST));
    if (cluster != null) {
      Sizing sizing = cluster.createTopics(Sizing.DEFAULT);
      coalition.writeCluster(cluster.config());
      return Federation.start(directory, Log.of(cluster.config()), sizing, test, Optional.empty());
    }
    out.printf("Starting in %s; this takes some seconds ...%n", directory);
    EmbeddedCluster embedded = EmbeddedCluster.start(directory, 0, 0, SIZING);
    coalition.writeCluster(embedded.config());
    return Federation.start(
        directory, Log.of(embedded.config()), embedded.sizing(), test, Optional.of(embedded));
  }
}
