package io.coppice.host;

import io.coppice.aggregator.AggregatorConfig;
import io.coppice.aggregator.AggregatorService;
import io.coppice.common.Failures;
import io.coppice.common.user.UserError;
import io.coppice.embedded.EmbeddedCluster;
import io.coppice.page.PageServer;
import io.coppice.protocol.log.EventLog;
import io.coppice.pruning.service.PruningService;
import io.coppice.pruning.service.PruningService.TestData;
import io.coppice.schemas.TopicCatalogue.Sizing;
import io.micrometer.core.instrument.simple.SimpleMeterRegistry;
import java.nio.file.Path;
import java.util.Optional;
import java.util.stream.Stream;

/** Aggregator, pruning service and page in this process, each on threads of its own. */
public final class HostServices implements AutoCloseable {

  /** The file in the directory to which commands send log lines. */
  public static final String LOG_FILE = "coppice.log";

  /** Keeps the services' work over a restart: nobody else could take it. */
  private static final Optional<String> MEMBER = Optional.of("demo");

  private final Path directory;
  private final EventLog log;

  /** Empty if the log is elsewhere. */
  private final Optional<EmbeddedCluster> cluster;

  private AggregatorService aggregator;
  private PruningService pruning;
  private PageServer page;

  private HostServices(Path directory, EventLog log, Optional<EmbeddedCluster> cluster) {
    this.directory = directory;
    this.log = log;
    this.cluster = cluster;
  }

  /**
   * Starts the services on a broker in this process.
   *
   * @param directory keeps the services' state
   * @param cluster is closed with the services, also if they fail to start
   */
  public static HostServices start(Path directory, EmbeddedCluster cluster, TestData test) {
    return new HostServices(directory, EventLog.of(cluster.config()), Optional.of(cluster))
        .startOrClose(cluster.sizing(), test);
  }

  /** Starts the services on an external cluster, whose topics have this sizing. */
  static HostServices start(Path directory, EventLog log, Sizing sizing, TestData test) {
    return new HostServices(directory, log, Optional.empty()).startOrClose(sizing, test);
  }

  private HostServices startOrClose(Sizing sizing, TestData test) {
    try {
      startServices(sizing, test);
      return this;
    } catch (RuntimeException e) {
      close();
      throw e;
    }
  }

  private void startServices(Sizing sizing, TestData test) {
    AggregatorConfig config =
        AggregatorConfig.of(log.cluster(), directory.resolve("streams"), MEMBER);
    aggregator = new AggregatorService(config, sizing, log.serdes(), new SimpleMeterRegistry());
    aggregator.start(); // it gets its share of the work while the others start
    pruning = new PruningService(log, config.instanceId(), test, new SimpleMeterRegistry());
    pruning.start();
  }

  public EventLog log() {
    return log;
  }

  /** Where a browser shows the runs live. The first call starts the page. */
  public synchronized String page() {
    if (page == null) {
      page = PageServer.local(log);
    }
    return page.address();
  }

  /** Throws a {@link UserError} if the aggregator has stopped. No run continues without it. */
  public void checkAggregator() {
    if (!aggregator.health().alive()) {
      throw UserError.failed(
          "The aggregator has stopped; %s says why.", directory.resolve(LOG_FILE));
    }
  }

  /** Why the aggregator is stuck, in one sentence; empty while it works. */
  public Optional<String> aggregatorFault() {
    return aggregator.health().faults().stream().findFirst();
  }

  /** Why the embedded broker's log cannot grow, in one sentence; empty if it can. */
  public Optional<String> diskFault() {
    return cluster.flatMap(EmbeddedCluster::diskFault);
  }

  /** Why the pruning service cannot serve a run, in one sentence; empty if it serves all. */
  public Optional<String> pruningFault() {
    return pruning.faults().stream().findFirst();
  }

  /** Stops everything, at points where nothing is half-written. */
  @Override
  public void close() {
    // In parallel, because each waits for its last poll.
    Stream.<AutoCloseable>of(aggregator, pruning, page)
        .parallel()
        .forEach(service -> Failures.closeQuietly(service, "a service"));
    cluster.ifPresent(last -> Failures.closeQuietly(last, "the broker"));
  }
}
