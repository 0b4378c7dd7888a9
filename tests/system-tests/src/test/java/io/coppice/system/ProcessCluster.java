package io.coppice.system;

import io.coppice.aggregator.AggregatorConfig;
import io.coppice.console.Coppice;
import io.coppice.protocol.log.EventLog;
import io.coppice.run.TrainingPlan;
import io.coppice.schemas.LogKeys;
import io.coppice.schemas.Topic;
import io.coppice.schemas.TrainingRun;
import io.coppice.schemas.keys.KeyFile;
import io.coppice.schemas.keys.KeyFiles;
import io.coppice.testing.JavaProcess;
import io.coppice.testing.Partners;
import io.coppice.testing.SmallMnist;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.security.KeyPair;
import java.util.ArrayList;
import java.util.List;
import java.util.Set;
import java.util.TreeSet;
import java.util.function.BooleanSupplier;
import java.util.stream.Collectors;
import java.util.stream.Stream;
import org.apache.kafka.common.TopicPartition;

/**
 * A cluster whose brokers, aggregators, pruning services and agents are processes. A test can kill,
 * freeze, disconnect or restart each of them while a run continues. Only the schema registry is in
 * the test's process.
 */
final class ProcessCluster extends TestCluster {

  /** The line of the agent that has the faults. */
  static final String VICTIM = "VICTIM";

  /** The line of the pruning services. */
  static final String PRUNING = "PRUNING";

  /** The line of the keeper that runs as a process. */
  static final String KEEPER = "KEEPER";

  private static final int TRAINING_IMAGES = 300;
  private static final int TEST_IMAGES = 20;

  private static final int AGENTS = 2;

  /** The data is divided among the two permanent agents and two guests. */
  private static final int SHARES = AGENTS + 2;

  private final Path directory;
  private final Brokers brokers;
  private final Path data;
  private final List<JavaProcess> aggregators = new ArrayList<>();
  private final List<JavaProcess> pruning = new ArrayList<>();
  private final List<JavaProcess> agents = new ArrayList<>();
  private final List<JavaProcess> guests = new ArrayList<>();
  private final List<JavaProcess> all = new ArrayList<>();
  private final Set<String> unfinished = new TreeSet<>();
  private final EventLog kafka;

  /**
   * Starts three brokers, two aggregators, two pruning services, and two agents that take part in
   * every run. Waits until the services share the work.
   */
  ProcessCluster(Path directory) throws Exception {
    this.directory = directory;
    this.data =
        SmallMnist.write(directory.resolve("data"), TRAINING_IMAGES, TEST_IMAGES).toAbsolutePath();
    this.brokers = new Brokers(directory, 3, List.of(VICTIM, PRUNING, KEEPER));
    all.addAll(brokers.processes());
    try {
      this.kafka = EventLog.of(brokers.start());
      for (int i = 1; i <= 2; i++) {
        aggregators.add(start(aggregator(i)));
        pruning.add(start(pruning(i)));
      }
      for (int i = 0; i < AGENTS; i++) {
        agents.add(start(agent(i, i == AGENTS - 1 ? VICTIM : null)));
      }
      awaitEverybody();
    } catch (Exception | Error e) {
      System.err.println(output());
      close();
      throw e;
    }
  }

  private JavaProcess aggregator(int number) {
    String name = "aggregator-" + number;
    String state = directory.resolve(name).toString();
    return program(name, null, 160, "aggregator")
        .arguments(List.of("--state-dir", state, "--commit-interval", "200"));
  }

  private JavaProcess pruning(int number) {
    String name = "pruning-" + number;
    return program(name, PRUNING, 160, "pruning-service", "request.timeout.ms=5000");
  }

  /**
   * A program that is not started yet. If it is killed, the others notice within seconds.
   *
   * @param line the line through which it reaches the brokers; null for the common one
   */
  private JavaProcess program(
      String name, String line, int heap, String command, String... clientProperties) {
    List<String> properties =
        new ArrayList<>(
            List.of("client.id=" + name, "session.timeout.ms=5000", "heartbeat.interval.ms=500"));
    properties.add("transaction.timeout.ms=10000"); // readers wait for a dead writer that long
    properties.addAll(List.of(clientProperties));
    Path file = directory.resolve(name + "-client.properties");
    try {
      Files.write(file, properties);
    } catch (IOException e) {
      throw new AssertionError(e);
    }
    Class<?> main =
        Set.of("agent", "keeper").contains(command) ? TrialMembers.class : Coppice.class;
    return new JavaProcess(name, main, directory)
        .arguments(
            List.of(
                command,
                "--bootstrap",
                line == null ? brokers.bootstrap() : brokers.bootstrap(line),
                "--registry",
                config().registryUrl(),
                "--command-config",
                file.toString(),
                "--http-port",
                "0"))
        .heap(heap);
  }

  /** Fails at once if a process has died that the test did not kill. */
  @Override
  void await(String what, BooleanSupplier condition) {
    super.await(
        what,
        () -> {
          all.forEach(JavaProcess::checkHealth);
          return condition.getAsBoolean();
        });
  }

  private JavaProcess start(JavaProcess process) {
    all.add(process);
    return process.start();
  }

  /** The agents join as soon as they have finished the previous run. */
  @Override
  TrainingPlan define(TrainingRun run) throws InterruptedException {
    unfinished.add(run.getRunId());
    return super.define(run);
  }

  /**
   * Starts one more agent for a single run.
   *
   * @param number its share of the data, 2 or 3
   * @param jvmArgument an additional argument of its JVM
   */
  void startGuest(TrainingPlan run, int number, String jvmArgument) {
    JavaProcess guest = agent(number, null).arguments(List.of("--run", run.id()));
    guests.add(start(guest.jvm(List.of(jvmArgument))));
  }

  /** Starts a partner's keeper as a process with its own line. It ends with the test. */
  JavaProcess startKeeperProcess(Partners partners, String partner, Path memory) {
    try {
      Path key = KeyFiles.write(directory.resolve(partner + ".pem"), partners.key(partner));
      JavaProcess keeper =
          program("keeper-" + partner, KEEPER, 128, "keeper")
              .arguments(
                  List.of(
                      "--partner",
                      partner,
                      "--key-file",
                      key.toString(),
                      "--directory",
                      Files.createDirectories(memory.resolve(partner)).toString()));
      guests.add(start(keeper));
      return keeper;
    } catch (IOException e) {
      throw new AssertionError(e);
    }
  }

  @Override
  KeyPair keys(String agentId) {
    Path file = directory.resolve(agentId + ".pem");
    return KeyFile.readOrCreate(file);
  }

  /** An agent. Its number selects its share of the data. */
  private JavaProcess agent(int number, String line) {
    String name = "agent-" + number;
    keys(name); // created now, because a private run may name it before the agent starts
    return program(name, line, 128, "agent")
        .arguments(
            List.of(
                "--id",
                name,
                "--data",
                data.toString(),
                "--partition",
                "iid",
                "--partition-index",
                String.valueOf(number),
                "--partition-count",
                String.valueOf(SHARES),
                "--key-file",
                directory.resolve(name + ".pem").toString()));
  }

  @Override
  EventLog kafka() {
    return kafka;
  }

  Brokers brokers() {
    return brokers;
  }

  List<JavaProcess> pruning() {
    return pruning;
  }

  /** The last of the permanent agents. It has its own line to the brokers. */
  JavaProcess victim() {
    return agents.getLast();
  }

  /** The aggregator that coordinates a run. */
  JavaProcess coordinatorOf(TrainingPlan run) {
    return named(
        aggregators,
        ownerOf(
            AggregatorConfig.applicationId(config().topicPrefix()),
            new TopicPartition(
                config().name(Topic.SUBMISSIONS), LogKeys.runPartition(run.id(), RUN_PARTITIONS))));
  }

  /** The pruning service that looks after a run. */
  JavaProcess pruningServiceOf(TrainingPlan run) {
    return named(
        pruning,
        ownerOf(
            config().topicPrefix() + "pruning-service",
            new TopicPartition(
                config().name(Topic.RUNS), LogKeys.runPartition(run.id(), RUN_PARTITIONS))));
  }

  private static JavaProcess named(List<JavaProcess> processes, String clientId) {
    return processes.stream()
        .filter(p -> clientId.startsWith(p.name()))
        .findFirst()
        .orElseThrow(() -> new AssertionError("There is no process " + clientId));
  }

  private String ownerOf(String group, TopicPartition partition) {
    return describe(brokers.admin(), group).stream()
        .flatMap(found -> found.members().stream())
        .filter(m -> m.assignment().topicPartitions().contains(partition))
        .findFirst()
        .orElseThrow(() -> new AssertionError("No member has " + partition))
        .clientId();
  }

  /** Waits until all processes run and share the work. */
  private void awaitEverybody() {
    brokers.awaitInStep();
    awaitAggregators(aggregators.size());
    awaitGroup(config().topicPrefix() + "pruning-service", pruning.size());
  }

  @Override
  void awaitAgents(TrainingPlan run) {
    endGuests();
    for (JavaProcess agent : agents) {
      String done = "agent " + agent.name() + " has left run " + run.id() + " ";
      String late = "run " + run.id() + " has ended already";
      await(done, () -> agent.output().contains(done) || agent.output().contains(late));
    }
    unfinished.remove(run.id());
  }

  private void endGuests() {
    guests.forEach(JavaProcess::close);
    guests.clear();
  }

  /** All permanent processes. */
  private List<JavaProcess> everything() {
    return Stream.of(brokers.processes(), aggregators, pruning, agents)
        .flatMap(List::stream)
        .toList();
  }

  /** Stops what a test left running, and repairs what it broke. */
  void recover() {
    endGuests();
    stopKeepers();
    closeLogs();
    if (!unfinished.isEmpty()) {
      // Failed tests leave unfinished runs. Their agents may be in any state.
      unfinished.clear();
      agents.forEach(JavaProcess::kill);
    }
    brokers.mendLines();
    for (JavaProcess process : everything()) {
      if (!process.isAlive()) {
        process.start();
      }
    }
    awaitEverybody();
  }

  @Override
  String lastWords() {
    return all.stream().map(JavaProcess::lastLine).collect(Collectors.joining("\n"));
  }

  /** The end of the output of every process. */
  String output() {
    return all.stream().map(JavaProcess::lastWords).collect(Collectors.joining("\n"));
  }

  @Override
  public void close() {
    closeLogs();
    stopKeepers();
    all.forEach(JavaProcess::close);
    brokers.close();
  }
}
