package io.coppice.system;

import io.coppice.agent.AgentIdentity;
import io.coppice.agent.AgentKey;
import io.coppice.agent.AgentMetrics;
import io.coppice.agent.AgentRunner;
import io.coppice.agent.AgentService;
import io.coppice.agent.DeviceLink;
import io.coppice.agent.SharedDevice;
import io.coppice.agent.Workload;
import io.coppice.aggregator.AggregatorConfig;
import io.coppice.aggregator.AggregatorService;
import io.coppice.consent.ConsentPolicy;
import io.coppice.consent.Terms;
import io.coppice.data.Dataset;
import io.coppice.embedded.EmbeddedCluster;
import io.coppice.protocol.ledger.Phase;
import io.coppice.protocol.ledger.RunState;
import io.coppice.protocol.log.EventLog;
import io.coppice.pruning.service.PruningService;
import io.coppice.run.AgentData;
import io.coppice.run.TrainingPlan;
import io.coppice.run.plans.TrainingPlans;
import io.coppice.schemas.ClusterConfig;
import io.coppice.schemas.RunAction;
import io.coppice.schemas.Signatures;
import io.micrometer.core.instrument.Counter;
import io.micrometer.prometheusmetrics.PrometheusConfig;
import io.micrometer.prometheusmetrics.PrometheusMeterRegistry;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.security.KeyPair;
import java.time.Duration;
import java.util.ArrayList;
import java.util.Comparator;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.stream.IntStream;
import java.util.stream.Stream;

/**
 * A cluster in the test's own process, with an embedded broker. Its parts can stop and start while
 * a run continues.
 */
final class LocalCluster extends TestCluster {

  private static final Duration COMMIT_INTERVAL = Duration.ofMillis(200);

  private final EventLog kafka;
  private final SharedDevice device = SharedDevice.forThisMachine();
  private final DeviceLink link = DeviceLink.UNLIMITED;
  private final PrometheusMeterRegistry meters =
      new PrometheusMeterRegistry(PrometheusConfig.DEFAULT);
  private final PrometheusMeterRegistry agentMeters =
      new PrometheusMeterRegistry(PrometheusConfig.DEFAULT);
  private final Map<String, KeyPair> keys = new HashMap<>();
  private final List<AgentRunner> started = new ArrayList<>();
  private final Map<String, AgentRunner> agents = new HashMap<>();
  private final Dataset train;
  private final Dataset test;
  private final Path streams;
  private final EmbeddedCluster embedded;
  private AggregatorService aggregator;
  private PruningService pruning;

  /**
   * A cluster that deletes its log when it closes.
   *
   * @param streams the aggregator's state directory
   */
  LocalCluster(Dataset train, Dataset test, Path streams) throws InterruptedException {
    this(train, test, streams, EmbeddedCluster.startTemporary(SIZING));
  }

  /**
   * @param streams the aggregator's state directory
   * @param log the directory of the log, which remains
   */
  LocalCluster(Dataset train, Dataset test, Path streams, Path log) throws InterruptedException {
    this(train, test, streams, EmbeddedCluster.startProtected(log, SIZING));
  }

  private LocalCluster(Dataset train, Dataset test, Path streams, EmbeddedCluster embedded)
      throws InterruptedException {
    this(train, test, streams, embedded, embedded.config());
  }

  /** A cluster that is reached through {@code config}. It closes {@code embedded} at its end. */
  LocalCluster(
      Dataset train, Dataset test, Path streams, EmbeddedCluster embedded, ClusterConfig config)
      throws InterruptedException {
    this.embedded = embedded;
    this.train = train;
    this.test = test;
    this.streams = streams;
    this.kafka = EventLog.of(config);
    startAggregator();
    startPruning();
  }

  @Override
  EventLog kafka() {
    return kafka;
  }

  void startAggregator() throws InterruptedException {
    AggregatorConfig config =
        new AggregatorConfig(
            config(), Optional.of(streams), 1, COMMIT_INTERVAL, 0, Optional.empty());
    aggregator = new AggregatorService(config, SIZING, serdes(), meters);
    aggregator.start();
    await("the aggregator is running", () -> aggregator.health().ready());
  }

  void stopAggregator() {
    aggregator.close();
  }

  /** Deletes the aggregator's state, as if the machine had lost its disk. */
  void deleteAggregatorState() throws IOException {
    try (Stream<Path> paths = Files.walk(streams)) {
      for (Path path : paths.sorted(Comparator.reverseOrder()).toList()) {
        Files.delete(path);
      }
    }
  }

  void startPruning() {
    pruning =
        new PruningService(
            kafka, Optional.empty(), PruningService.TestData.always(Optional.of(test)), meters);
    pruning.start();
  }

  void stopPruning() {
    pruning.close();
  }

  boolean isPruning(TrainingPlan run) {
    return pruning.activeRunIds().contains(run.id());
  }

  /** Waits until the pruning service has read all runs and finished its work for them. */
  void awaitPruningIdle() {
    await("the pruning service takes up runs", () -> pruning.activeRuns() > 0);
    await("the pruning service has finished with all runs", () -> pruning.activeRuns() == 0);
  }

  /**
   * Starts an agent with its own part of the data. An agent that returns has the same key as
   * before.
   */
  void startAgent(TrainingPlan run, String id) {
    startAgent(run, id, link);
  }

  /** Starts an agent with its own link. */
  void startAgent(TrainingPlan run, String id, DeviceLink itsLink) {
    agents.put(id, startAgent(run, id, AgentKey.inMemory(keys(id)), itsLink));
  }

  /** Starts an agent that may be a second one with this id. The test or the cluster stops it. */
  AgentRunner startAgent(TrainingPlan run, String id, AgentKey key) {
    return startAgent(run, id, key, link);
  }

  private AgentRunner startAgent(TrainingPlan run, String id, AgentKey key, DeviceLink itsLink) {
    AgentRunner runner =
        new AgentRunner(
            wayOf(id),
            run,
            new AgentIdentity(id, key, ConsentPolicy.of(Terms.TRIAL)),
            Workload.of(_ -> new AgentData(share(id), Optional.of(test))),
            device,
            itsLink,
            new AgentMetrics(agentMeters, id, run.id()));
    started.add(runner);
    runner.start();
    return runner;
  }

  /** Starts an agent that has an owner. The test or the cluster stops it. */
  AgentRunner startAgent(TrainingPlan run, AgentIdentity identity, Dataset data) {
    String id = identity.agentId();
    AgentRunner runner =
        new AgentRunner(
            wayOf(id),
            run,
            identity,
            Workload.of(_ -> AgentData.of(data)),
            device,
            link,
            new AgentMetrics(agentMeters, id, run.id()));
    started.add(runner);
    runner.start();
    return runner;
  }

  /** An agent that takes part in no run. Its metrics appear with those of the others. */
  AgentService bystander(String id) {
    return new AgentService(
        kafka,
        new AgentIdentity(id, AgentKey.inMemory(keys(id)), ConsentPolicy.of(Terms.TRIAL)),
        List.of(),
        Workload.of(run -> AgentData.of(train)),
        device,
        agentMeters);
  }

  /** Stops an agent at once. It abandons its round. */
  void stopAgent(String id) {
    agents.remove(id).close();
  }

  /** Counts how often an agent or the pruning service failed and started over. */
  int failures() {
    return pruning.failures() + started.stream().mapToInt(AgentRunner::failures).sum();
  }

  /** The metrics of all services in Prometheus' format. */
  String scrape() {
    return meters.scrape() + agentMeters.scrape();
  }

  /** Invalid records that an agent has ignored, by its metrics. */
  double ignoredBy(String agent) {
    return agentMeters.find("coppice.records.ignored").tag("agent", agent).counters().stream()
        .mapToDouble(Counter::count)
        .sum();
  }

  /** Invalid records that the pruning service has ignored, by its metrics. */
  double ignoredByPruning() {
    return meters.find("coppice.records.ignored").counters().stream()
        .mapToDouble(Counter::count)
        .sum();
  }

  @Override
  KeyPair keys(String id) {
    return keys.computeIfAbsent(id, k -> Signatures.newKeyPair());
  }

  /** An agent's share of the data. The last character of its id selects a tenth. */
  Dataset share(String id) {
    int first = Character.digit(id.charAt(id.length() - 1), 10);
    return train.subset(IntStream.iterate(first, i -> i < train.size(), i -> i + 10).toArray());
  }

  /** Stops all agents and keepers, and finishes their runs. The next test finds an idle cluster. */
  void tidyUp() throws InterruptedException {
    started.forEach(AgentRunner::stop);
    started.forEach(AgentRunner::close);
    started.clear();
    agents.clear();
    stopKeepers();
    // The aggregator refuses commands for a run that it has not accepted yet.
    await(
        "all runs are accepted", () -> unfinished().noneMatch(run -> run.phase() == Phase.DEFINED));
    for (RunState state : unfinished().toList()) {
      kafka.command(state.run().id(), RunAction.FINISH, "", "");
    }
    await("all runs are over", () -> unfinished().findAny().isEmpty());
    closeLogs();
  }

  private Stream<RunState> unfinished() {
    return kafka.states(TrainingPlans.all(kafka)).stream().filter(state -> !state.isOver());
  }

  @Override
  void awaitAgents(TrainingPlan run) throws InterruptedException {
    for (AgentRunner agent : agents.values()) {
      agent.join();
    }
    agents.clear();
  }

  @Override
  String lastWords() {
    List<String> words = new ArrayList<>();
    agents.forEach(
        (id, agent) ->
            words.add(id + ": " + agent.phase() + agent.fault().map(f -> ", " + f).orElse("")));
    words.add("aggregator: " + aggregator.health());
    words.add("pruning service: " + pruning.activeRuns() + " runs, faults " + pruning.faults());
    words.addAll(keeperFaults());
    return String.join("\n", words);
  }

  @Override
  public void close() {
    started.forEach(AgentRunner::stop);
    started.forEach(AgentRunner::close);
    closeLogs();
    stopKeepers();

    pruning.close();
    aggregator.close();
    embedded.close();
  }
}
