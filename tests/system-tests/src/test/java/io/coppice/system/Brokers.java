package io.coppice.system;

import io.coppice.embedded.EmbeddedRegistry;
import io.coppice.run.TrainingPlan;
import io.coppice.schemas.ClusterConfig;
import io.coppice.schemas.LogKeys;
import io.coppice.schemas.Topic;
import io.coppice.schemas.TopicCatalogue;
import io.coppice.testing.Await;
import io.coppice.testing.FreePorts;
import io.coppice.testing.JavaProcess;
import java.io.BufferedWriter;
import java.io.OutputStream;
import java.io.PrintStream;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.Properties;
import java.util.Set;
import java.util.TreeMap;
import java.util.concurrent.ExecutionException;
import java.util.stream.Collectors;
import java.util.stream.IntStream;
import kafka.Kafka;
import org.apache.kafka.clients.admin.Admin;
import org.apache.kafka.common.Uuid;
import org.apache.kafka.metadata.storage.Formatter;
import org.apache.kafka.server.common.MetadataVersion;

/**
 * Kafka brokers that run as processes, each with a controller. There are as many replicas as
 * brokers; with several, two must be in sync. Each broker has a port for everybody, and one behind
 * a {@link Line} for every party whose connection may fail.
 */
final class Brokers implements AutoCloseable {

  private static final int HEAP_MEGABYTES = 320;

  private static final String DIRECT = "DIRECT";
  private static final String CONTROLLER = "CONTROLLER";

  private final Path directory;

  private final int count;
  private final List<String> parties;
  private final String clusterId = Uuid.randomUuid().toString();
  private final List<JavaProcess> processes = new ArrayList<>();
  private final Map<String, Line.Condition> conditions = new TreeMap<>();
  private final Map<String, List<Integer>> entrances = new TreeMap<>();
  private final List<Line> lines = new ArrayList<>();
  private final List<Integer> controllers;
  private final List<Integer> direct;
  private final Admin admin;
  private EmbeddedRegistry registry;

  /**
   * Prepares so many brokers. {@link #start} starts them.
   *
   * @param parties the parties with a line of their own; their names are names of listeners
   */
  Brokers(Path directory, int count, List<String> parties) throws Exception {
    this.directory = directory;
    this.count = count;
    this.parties = parties;
    this.controllers = newPorts();
    this.direct = newPorts();
    for (String party : parties) {
      conditions.put(party, new Line.Condition());
      entrances.put(party, newPorts());
    }
    for (int node = 1; node <= count; node++) {
      processes.add(prepare(node));
    }
    this.admin = Admin.create(Map.of("bootstrap.servers", bootstrap()));
  }

  /** Starts the brokers, and a schema registry in this process. Creates the topics. */
  ClusterConfig start() throws InterruptedException {
    processes.forEach(JavaProcess::start);
    awaitInStep();
    new TopicCatalogue(ClusterConfig.DEFAULT_TOPIC_PREFIX).ensure(admin, TestCluster.SIZING);
    registry = EmbeddedRegistry.start(0);
    return new ClusterConfig(bootstrap(), registry.url());
  }

  private List<Integer> newPorts() {
    return IntStream.range(0, count).mapToObj(i -> FreePorts.next()).toList();
  }

  private JavaProcess prepare(int node) throws Exception {
    Path data = directory.resolve("broker-" + node);
    Path file = directory.resolve("broker-" + node + ".properties");
    try (BufferedWriter out = Files.newBufferedWriter(file)) {
      settings(node, data).store(out, null);
    }
    format(node, data);
    return new JavaProcess("broker-" + node, Kafka.class, directory)
        .heap(HEAP_MEGABYTES)
        .arguments(List.of(file.toString()));
  }

  private void format(int node, Path data) throws Exception {
    try (PrintStream nowhere =
        new PrintStream(OutputStream.nullOutputStream(), false, StandardCharsets.UTF_8)) {
      new Formatter()
          .setPrintStream(nowhere)
          .setNodeId(node)
          .setClusterId(clusterId)
          .addDirectory(data.toString())
          .setMetadataLogDirectory(data.toString())
          .setControllerListenerName(CONTROLLER)
          .setReleaseVersion(MetadataVersion.LATEST_PRODUCTION)
          .setHasDynamicQuorum(false)
          .run();
    }
  }

  private Properties settings(int node, Path data) {
    Map<String, String> listeners = new TreeMap<>();
    Map<String, String> advertised = new TreeMap<>();
    listeners.put(DIRECT, address(direct.get(node - 1)));
    listeners.put(CONTROLLER, address(controllers.get(node - 1)));
    advertised.put(DIRECT, address(direct.get(node - 1)));
    for (String party : parties) {
      int exit = FreePorts.next();
      int entrance = entrances.get(party).get(node - 1);
      listeners.put(party, address(exit));
      advertised.put(party, address(entrance));
      lines.add(Line.open(entrance, exit, conditions.get(party)));
    }
    Properties settings = new Properties();
    settings.put("process.roles", "broker,controller");
    settings.put("node.id", String.valueOf(node));
    settings.put("log.dirs", data.toString());
    settings.put("listeners", joined(listeners));
    settings.put("advertised.listeners", joined(advertised));
    settings.put(
        "listener.security.protocol.map",
        listeners.keySet().stream()
            .map(name -> name + ":PLAINTEXT")
            .collect(Collectors.joining(",")));
    settings.put("inter.broker.listener.name", DIRECT);
    settings.put("controller.listener.names", CONTROLLER);
    settings.put(
        "controller.quorum.voters",
        IntStream.rangeClosed(1, count)
            .mapToObj(n -> n + "@" + address(controllers.get(n - 1)))
            .collect(Collectors.joining(",")));
    replication(settings);
    // Notices soon that a broker is gone.
    settings.put("broker.session.timeout.ms", "3000");
    settings.put("broker.heartbeat.interval.ms", "500");
    settings.put("controller.quorum.election.timeout.ms", "500");
    settings.put("controller.quorum.fetch.timeout.ms", "1000");
    settings.put("replica.lag.time.max.ms", "3000");
    settings.put("group.min.session.timeout.ms", "1000");
    settings.put("group.initial.rebalance.delay.ms", "0");
    settings.put("transaction.abort.timed.out.transaction.cleanup.interval.ms", "500");
    settings.put("leader.imbalance.check.interval.seconds", "5");
    // Saves work that no test needs.
    settings.put("auto.create.topics.enable", "false");
    settings.put("metadata.max.idle.interval.ms", "0");
    settings.put("num.network.threads", "1");
    settings.put("num.io.threads", "3");
    settings.put("background.threads", "2");
    settings.put("num.recovery.threads.per.data.dir", "2");
    settings.put("log.cleaner.dedupe.buffer.size", String.valueOf(4 << 20));
    settings.put("log.segment.bytes", String.valueOf(64 << 20));
    settings.put("log.index.size.max.bytes", String.valueOf(1 << 20));
    settings.put("message.max.bytes", String.valueOf(Topic.MAX_RECORD_BYTES));
    settings.put("replica.fetch.max.bytes", String.valueOf(Topic.MAX_RECORD_BYTES));
    return settings;
  }

  private void replication(Properties settings) {
    String replicas = String.valueOf(count);
    String inStep = String.valueOf(count > 1 ? 2 : 1);
    settings.put("default.replication.factor", replicas);
    settings.put("min.insync.replicas", inStep);
    settings.put("offsets.topic.replication.factor", replicas);
    settings.put("offsets.topic.num.partitions", "2");
    settings.put("transaction.state.log.replication.factor", replicas);
    settings.put("transaction.state.log.min.isr", inStep);
    settings.put("transaction.state.log.num.partitions", "3");
    settings.put("share.coordinator.state.topic.replication.factor", replicas);
    settings.put("share.coordinator.state.topic.min.isr", inStep);
    settings.put("share.coordinator.state.topic.num.partitions", "1");
  }

  private static String joined(Map<String, String> addresses) {
    return addresses.entrySet().stream()
        .map(entry -> entry.getKey() + "://" + entry.getValue())
        .collect(Collectors.joining(","));
  }

  private static String address(int port) {
    return "127.0.0.1:" + port;
  }

  /** The addresses for everybody. */
  String bootstrap() {
    return direct.stream().map(Brokers::address).collect(Collectors.joining(","));
  }

  /** The addresses for a party, through its own lines. */
  String bootstrap(String party) {
    return entrances.get(party).stream().map(Brokers::address).collect(Collectors.joining(","));
  }

  /** Mends all lines. */
  void mendLines() {
    conditions.values().forEach(Line.Condition::mend);
  }

  /** The condition of a party's lines. */
  Line.Condition line(String party) {
    return conditions.get(party);
  }

  Admin admin() {
    return admin;
  }

  /** The broker that leads the partition of a run's ledger. */
  JavaProcess leaderOf(TrainingPlan run) throws InterruptedException, ExecutionException {
    String topic = Topic.ROUNDS.name(ClusterConfig.DEFAULT_TOPIC_PREFIX);
    var partitions =
        admin.describeTopics(List.of(topic)).allTopicNames().get().get(topic).partitions();
    int node = partitions.get(LogKeys.runPartition(run.id(), partitions.size())).leader().id();
    return processes.get(node - 1);
  }

  /** Waits until all replicas of all partitions are in sync. */
  void awaitInStep() {
    Await.until(
        "all replicas are in sync",
        () -> {
          processes.forEach(JavaProcess::checkHealth);
          return inStep() == count;
        },
        () -> processes.stream().map(JavaProcess::lastLine).collect(Collectors.joining("\n")));
  }

  /**
   * The smallest number of replicas in sync of any partition. Without topics, the number of
   * brokers.
   */
  private int inStep() {
    try {
      int least = admin.describeCluster().nodes().get().size();
      Set<String> topics = admin.listTopics().names().get();
      for (var topic : admin.describeTopics(topics).allTopicNames().get().values()) {
        for (var partition : topic.partitions()) {
          least = Math.min(least, partition.isr().size());
        }
      }
      return least;
    } catch (Exception e) {
      return 0;
    }
  }

  List<JavaProcess> processes() {
    return processes;
  }

  @Override
  public void close() {
    admin.close(Duration.ZERO);
    if (registry != null) {
      registry.close();
    }
    processes.forEach(JavaProcess::close);
    lines.forEach(Line::close);
  }
}
