package io.coppice.host;

import static java.nio.charset.StandardCharsets.UTF_8;

import io.coppice.aggregator.AggregatorConfig;
import io.coppice.common.Diagnostic;
import io.coppice.common.Failures;
import io.coppice.common.PrivateDirectory;
import io.coppice.common.WholeFile;
import io.coppice.common.user.UserError;
import io.coppice.embedded.EmbeddedCluster;
import io.coppice.embedded.EmbeddedClusterException;
import io.coppice.protocol.log.EventLog;
import io.coppice.protocol.log.SharedReader;
import io.coppice.pruning.service.PruningService.TestData;
import io.coppice.relay.Coalition;
import io.coppice.relay.RelayServer;
import io.coppice.relay.RelayServer.Endpoint;
import io.coppice.schemas.TopicCatalogue;
import io.coppice.schemas.TopicCatalogue.Sizing;
import io.coppice.service.ClusterOptions;
import io.coppice.service.HealthServer;
import io.coppice.service.HostReport;
import io.micrometer.core.instrument.MeterRegistry;
import io.micrometer.core.instrument.simple.SimpleMeterRegistry;
import java.io.IOException;
import java.nio.file.Path;
import java.time.Duration;
import java.time.Instant;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.HashSet;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.Set;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.TimeUnit;
import java.util.function.Consumer;

/**
 * Hosts a coalition in this process: the log, the services, and the relay for partners. They work
 * on threads of their own until {@link #close}. Call the methods from one thread at a time.
 */
public final class Host implements AutoCloseable {

  public static final String PAGE_FILE = "page.txt";

  /** Four partitions let added aggregators share the work. More would slow down transactions. */
  private static final Sizing SIZING = new Sizing(4, 1, Optional.empty());

  /** A fault that returns within this time is not news. */
  private static final Duration FAULT_MEMORY = Duration.ofMinutes(10);

  private static final Duration CLOSE_WITHOUT_BROKER = Duration.ofSeconds(3);

  /**
   * How a coalition is hosted.
   *
   * @param port where the relay listens; empty for the port of the coalition's address
   * @param testData for all runs; empty for the data that each run was started with
   * @param cluster that holds the log; empty for a broker in this process
   * @param monitoring shows the health and metrics of all parts; empty if nothing does
   * @param isTemporary whether the host never restarts, and no outside tool reads its log
   */
  public record Options(
      Optional<Integer> port,
      Optional<Path> testData,
      Optional<ClusterOptions> cluster,
      Optional<HealthServer> monitoring,
      boolean isTemporary) {
    public static final Options TEMPORARY =
        new Options(Optional.empty(), Optional.empty(), Optional.empty(), Optional.empty(), true);
  }

  /** A partner has seen records of these runs that the log lacks, as after a restore. */
  public record Rollback(String partner, List<String> runs) {}

  private final Coalition coalition;
  private final HostServices services;
  private final SharedReader reader;
  private final RelayServer relay;
  private final Set<Rollback> known;
  private final List<Diagnostic> warnings;
  private final HostReport report;

  /** When each recent fault was last seen. */
  private final Map<Diagnostic, Instant> recentFaults = new HashMap<>();

  private Host(
      Coalition coalition,
      HostServices services,
      SharedReader reader,
      int port,
      List<Diagnostic> warnings,
      MeterRegistry meters)
      throws IOException {
    this.warnings = List.copyOf(warnings);
    this.coalition = coalition;
    this.report = new HostReport(coalition.directory());
    this.services = services;
    this.reader = reader;
    this.known = new HashSet<>(rollbacks());
    this.relay =
        new RelayServer(
            services.log(),
            coalition.partners(),
            Endpoint.open(coalition, port).narrowed(),
            meters);
  }

  /**
   * Opens the coalition in a directory, or founds one there.
   *
   * @param name by which partners reach this machine, as NAME or NAME:PORT
   * @throws UserError if the name is wrong, or the coalition has another one
   * @throws EmbeddedClusterException if the directory is too old; it stays untouched
   */
  public static Coalition coalition(Path directory, String name) {
    EmbeddedCluster.checkVersion(directory);
    return Coalition.in(directory, name);
  }

  /**
   * Returns when partners can connect, after some seconds. Unfinished runs resume.
   *
   * @throws UserError if the port is taken, or the external cluster does not answer
   * @throws EmbeddedClusterException if the broker cannot use the coalition's directory
   */
  public static Host start(Coalition coalition, Options options)
      throws IOException, InterruptedException {
    List<Diagnostic> warnings = new ArrayList<>();
    closeToOthers(coalition.directory(), warnings);
    MeterRegistry meters =
        options.monitoring().map(HealthServer::meters).orElseGet(SimpleMeterRegistry::new);
    HostServices services = startServices(coalition, options, meters, warnings::add);
    SharedReader reader = null;
    try {
      reader = new SharedReader(services.log().cluster()); // for relay, page and pruning service
      coalition.writeCluster(services.log().cluster());
      int port = options.port().orElse(coalition.address().getPort());
      Host host = new Host(coalition, services, reader, port, warnings, meters);
      options.monitoring().ifPresent(host::show);
      return host;
    } catch (IOException | RuntimeException e) {
      Failures.closeQuietly(reader, "the shared reader");
      services.close();
      throw e;
    }
  }

  /**
   * The aggregator's state can hold sums. A mounted volume may have another owner, so a failure
   * only warns.
   */
  private static void closeToOthers(Path directory, List<Diagnostic> warnings) {
    if (!PrivateDirectory.close(directory)) {
      warnings.add(
          Diagnostic.warning(
              "open-directory",
              "%s cannot be closed to other accounts, so they may be able to read sums; make yourself its owner.",
              directory));
    }
  }

  private void show(HealthServer server) {
    services.show(server);
    server.show("relay", relay::health);
  }

  private static HostServices startServices(
      Coalition coalition, Options options, MeterRegistry meters, Consumer<Diagnostic> warnings)
      throws InterruptedException {
    Path directory = coalition.directory();
    TestData test =
        run ->
            options
                .testData()
                .or(() -> coalition.testData(run.id()))
                .map(path -> () -> run.readTestData(path, coalition.schema(run.id())));
    if (options.cluster().isEmpty()) {
      if (coalition.hasUsedOtherCluster()) {
        warnings.accept(
            Diagnostic.warning(
                "other-cluster",
                "Last time, the log was in another Kafka cluster, and the built-in one lacks those runs. To continue them, start again with --bootstrap."));
      }
      EmbeddedCluster broker =
          options.isTemporary()
              ? EmbeddedCluster.startProtected(directory, SIZING)
              : EmbeddedCluster.startServer(directory, SIZING, warnings);
      return HostServices.start(directory, broker, test, meters);
    }
    ClusterOptions cluster = options.cluster().get();
    String prefix = cluster.config().topicPrefix();
    TopicCatalogue topics = AggregatorConfig.topics(prefix, warnings);
    Sizing sizing = cluster.createTopics(topics, Sizing.DEFAULT);
    return HostServices.start(directory, EventLog.of(cluster.config()), sizing, test, meters);
  }

  public HostServices services() {
    return services;
  }

  /**
   * Starts the live page, and returns its address. That has a new token after each start, and is
   * also written into the coalition's file {@value #PAGE_FILE}.
   */
  public String startPage() throws IOException {
    String address = services.page();
    WholeFile.writeSecret(
        coalition.directory().resolve(PAGE_FILE), (address + "\n").getBytes(UTF_8));
    return address;
  }

  /**
   * What the operator should know about the log's cluster, such as settings that put it at risk.
   */
  public List<Diagnostic> warnings() {
    return warnings;
  }

  /**
   * Checks the disk and the services, and tells {@code run status} the result. Call it every few
   * seconds.
   *
   * @return warnings about the faults that are new
   * @throws UserError if the broker or the aggregator has failed for good
   */
  public List<Diagnostic> checkHealth() {
    Optional<String> failure = services.failure();
    if (failure.isPresent()) {
      report.write(
          services.capacity(),
          List.of(
              Diagnostic.warning(
                  HostReport.STOPPED,
                  "'coppice host' has ended with this error: %s",
                  failure.get())));
      throw UserError.failed("%s", failure.get());
    }
    List<Diagnostic> faults = new ArrayList<>(services.warnings());
    for (String fault : relay.faults()) {
      faults.add(
          Diagnostic.warning("relay-stuck", "The relay cannot serve all partners. %s", fault));
    }
    report.write(services.capacity(), faults);
    Instant now = Instant.now();
    recentFaults.values().removeIf(seen -> seen.plus(FAULT_MEMORY).isBefore(now));
    return faults.stream().filter(fault -> recentFaults.put(fault, now) == null).toList();
  }

  /** The rollbacks that partners have reported since the last call, or since the start. */
  public List<Rollback> newRollbacks() throws IOException {
    return rollbacks().stream().filter(known::add).toList();
  }

  private List<Rollback> rollbacks() throws IOException {
    return coalition.partners().lost().entrySet().stream()
        .map(lost -> new Rollback(lost.getKey(), List.copyOf(lost.getValue())))
        .toList();
  }

  @Override
  public void close() {
    if (services.hasBrokerFailed()) {
      // Kafka's clients would wait minutes for the broker. The next start recovers as after a
      // crash.
      CompletableFuture.runAsync(this::closeServices)
          .completeOnTimeout(null, CLOSE_WITHOUT_BROKER.toSeconds(), TimeUnit.SECONDS)
          .join();
      return;
    }
    closeServices();
  }

  private void closeServices() {
    Failures.closeQuietly(relay, "the relay");
    Failures.closeQuietly(reader, "the shared reader");
    services.close();
  }
}
