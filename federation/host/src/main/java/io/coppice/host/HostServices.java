package io.coppice.host;

import io.coppice.aggregator.AggregatorConfig;
import io.coppice.aggregator.AggregatorService;
import io.coppice.common.Diagnostic;
import io.coppice.common.Failures;
import io.coppice.common.Figures;
import io.coppice.embedded.EmbeddedCluster;
import io.coppice.page.PageServer;
import io.coppice.page.web.PageAccess;
import io.coppice.protocol.log.EventLog;
import io.coppice.pruning.service.PruningService;
import io.coppice.pruning.service.PruningService.TestData;
import io.coppice.schemas.TopicCatalogue.Sizing;
import io.coppice.service.Health;
import io.coppice.service.HealthServer;
import io.coppice.service.HostReport;
import io.micrometer.core.instrument.MeterRegistry;
import io.micrometer.core.instrument.binder.system.DiskSpaceMetrics;
import java.io.File;
import java.nio.file.Path;
import java.time.Instant;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.stream.Stream;

/** Aggregator, pruning service and page in this process, each on threads of its own. */
public final class HostServices implements AutoCloseable {

  /** The file in the directory to which commands send log lines. */
  public static final String LOG_FILE = "coppice.log";

  /** Their name in {@code coppice workload}. With a name, they resume at once after a restart. */
  private static final Optional<String> MEMBER = Optional.of("host");

  /** A disk is nearly full when a fifth of it is left, within these limits in bytes. */
  private static final long MIN_RESERVE = 100_000_000;

  private static final long MAX_RESERVE = 5_000_000_000L;

  private final Path directory;
  private final EventLog log;

  /** Empty if the log is elsewhere. */
  private final Optional<EmbeddedCluster> cluster;

  private final MeterRegistry meters;

  private AggregatorService aggregator;
  private PruningService pruning;
  private PageServer page;
  private final HostClock clock = new HostClock();

  private HostServices(
      Path directory, EventLog log, Optional<EmbeddedCluster> cluster, MeterRegistry meters) {
    this.meters = meters;
    this.directory = directory;
    this.log = log;
    this.cluster = cluster;
  }

  /**
   * Starts the services on a broker in this process.
   *
   * @param directory keeps the services' state
   * @param cluster is closed with the services, also if they fail to start
   * @param meters gets the metrics of all services
   */
  public static HostServices start(
      Path directory, EmbeddedCluster cluster, TestData test, MeterRegistry meters) {
    return new HostServices(directory, EventLog.of(cluster.config()), Optional.of(cluster), meters)
        .startOrClose(cluster.sizing(), test);
  }

  /** Starts the services on an external cluster, whose topics have this sizing. */
  static HostServices start(
      Path directory, EventLog log, Sizing sizing, TestData test, MeterRegistry meters) {
    return new HostServices(directory, log, Optional.empty(), meters).startOrClose(sizing, test);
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
    aggregator = new AggregatorService(config, sizing, log.serdes(), meters);
    aggregator.start(); // it gets its share of the work while the others start
    pruning = new PruningService(log, config.instanceId(), test, meters);
    pruning.start();
  }

  /** Adds the services, Kafka's clients and the log's disk to what monitoring sees. */
  void show(HealthServer server) {
    server.show("aggregator", aggregator::health);
    server.show("pruning-service", pruning::health);
    aggregator.showClients(meters);
    if (cluster.isPresent()) {
      new DiskSpaceMetrics(directory.toFile()).bindTo(meters);
      server.show("broker", this::brokerHealth);
    }
  }

  private Health brokerHealth() {
    File disk = directory.toFile();
    List<String> faults =
        Stream.concat(
                diskFault().stream(),
                hasBrokerFailed() ? Stream.of("The broker has failed.") : Stream.empty())
            .toList();
    return new Health(
        !hasBrokerFailed(), faults.isEmpty(), Map.of("freeBytes", disk.getUsableSpace()), faults);
  }

  public EventLog log() {
    return log;
  }

  /** Where a browser shows the runs live. The first call starts the page, with a new token. */
  public synchronized String page() {
    if (page == null) {
      page = PageServer.local(log, PageAccess.withNewToken());
    }
    return page.addressWithToken();
  }

  /** Why no run can continue until this process is restarted; empty while runs can. */
  public Optional<String> failure() {
    Health health = aggregator.health();
    if (health.alive() && !hasBrokerFailed()) {
      return Optional.empty();
    }
    String what =
        hasBrokerFailed()
            ? "The broker has failed, perhaps because its disk was full or is gone."
            : HostClock.explain(String.join(" ", health.faults()));
    return diskFault()
        .or(() -> Optional.of("%s See %s.".formatted(what, directory.resolve(LOG_FILE))));
  }

  boolean hasBrokerFailed() {
    return cluster.filter(EmbeddedCluster::hasFailed).isPresent();
  }

  HostReport.Capacity capacity() {
    return new HostReport.Capacity(
        Runtime.getRuntime().maxMemory(), cluster.map(EmbeddedCluster::freeDisk));
  }

  /** The faults that may pass without a restart: a nearly full disk, and services that retry. */
  List<Diagnostic> warnings() {
    List<Diagnostic> warnings = new ArrayList<>();
    clock.check(Instant.now()).ifPresent(warnings::add);
    File disk = directory.toFile();
    cluster
        .flatMap(_ -> lowDisk(directory, disk.getUsableSpace(), disk.getTotalSpace()))
        .ifPresent(warnings::add);
    for (String fault : aggregator.health().faults()) {
      warnings.add(Diagnostic.warning("aggregator-stuck", "%s", fault));
    }
    for (String fault : pruning.faults()) {
      warnings.add(
          Diagnostic.warning(
              "pruning-service-stuck", "The pruning service has failed, and retries. %s", fault));
    }
    return warnings;
  }

  /** The warning changes each time that the free bytes halve, so that it is shown again. */
  static Optional<Diagnostic> lowDisk(Path directory, long free, long total) {
    long level = Math.clamp(total / 5, MIN_RESERVE, MAX_RESERVE);
    if (free >= level) {
      return Optional.empty();
    }
    while (level / 2 > Math.max(free, 1_000_000)) {
      level /= 2;
    }
    return Optional.of(
        Diagnostic.warning(
            "low-disk-space",
            "The disk of %s has less than %s free, and the host stops when it is full. Free some space now, for example with 'coppice run archive RUN --out OTHER-DISK'.",
            directory,
            Figures.bytes(level)));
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
