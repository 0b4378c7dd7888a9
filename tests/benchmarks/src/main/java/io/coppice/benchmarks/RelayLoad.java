package io.coppice.benchmarks;

import io.coppice.aggregator.AggregatorService;
import io.coppice.embedded.EmbeddedCluster;
import io.coppice.protocol.log.EventLog;
import io.coppice.protocol.log.LogReader;
import io.coppice.protocol.log.TransactionalWriter;
import io.coppice.protocol.privacy.Voucher;
import io.coppice.protocol.relay.Invitation;
import io.coppice.protocol.relay.Membership;
import io.coppice.protocol.relay.RelayClient;
import io.coppice.relay.Coalition;
import io.coppice.relay.RelayProgram;
import io.coppice.run.TrainingPlan;
import io.coppice.schemas.Basis;
import io.coppice.schemas.ClusterConfig;
import io.coppice.schemas.LogSerdes;
import io.coppice.schemas.Signatures;
import io.coppice.schemas.Topic;
import io.coppice.schemas.TopicCatalogue.Sizing;
import io.coppice.schemas.keys.KeyFile;
import java.io.IOException;
import java.net.ServerSocket;
import java.nio.file.Files;
import java.nio.file.Path;
import java.security.KeyPair;
import java.time.Duration;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.Collections;
import java.util.List;
import java.util.Objects;
import java.util.Optional;
import java.util.concurrent.Semaphore;
import org.apache.commons.io.FileUtils;
import picocli.CommandLine;

/**
 * What broker and relay need for the agents of a run: {@code tests/benchmarks/run relay 400}. The
 * agents are light: they read the whole run and send updates of 50 kB, but do not train. Broker and
 * relay are processes of their own. Each agent is a partner of its own, with connections of its
 * own. Two more numbers change the kB of an update and the rounds.
 */
public final class RelayLoad {

  private static final Sizing SIZING = new Sizing(4, 1, Optional.empty());

  private static final int AT_A_TIME = 8;

  /** More of Kafka's clients do not fit into one process. */
  private static final int MAX_DIRECT = 400;

  private final Path directory;
  private final Load size;
  private final int agents;
  private final EventLog log;
  private final KeyPair key;
  private final List<Process> measured = new ArrayList<>();
  private final List<Thread> threads = new ArrayList<>();
  private volatile Throwable failure;

  private record Load(int agents, int kilobytes, int rounds) {}

  private RelayLoad(Path directory, Load size, ClusterConfig cluster) {
    this.size = size;
    this.directory = directory;
    this.agents = size.agents();
    this.log = EventLog.of(cluster);
    this.key = KeyFile.create(directory.resolve("key.pem"));
  }

  /**
   * @param arguments the number of agents; or {@code broker DIR} or {@code relay ...} in the
   *     processes that are measured
   */
  public static void main(String... arguments) throws Exception {
    switch (arguments[0]) {
      case "broker" -> {
        ClusterConfig cluster = EmbeddedCluster.start(Path.of(arguments[1]), 0, 0, SIZING).config();
        System.out.println(cluster.bootstrapServers() + " " + cluster.registryUrl());
      }
      case "relay" ->
          new CommandLine(new RelayProgram())
              .execute(Arrays.copyOfRange(arguments, 1, arguments.length));
      default -> {
        System.out.println(
            "agents  way     part    CPU ms per agent and round  memory MB  s per round");
        int agents = Integer.parseInt(arguments[0]);
        Load size =
            arguments.length < 3
                ? new Load(agents, 50, 40)
                : new Load(agents, Integer.parseInt(arguments[1]), Integer.parseInt(arguments[2]));
        if (agents <= MAX_DIRECT) {
          measure(size, false);
        }
        measure(size, true);
        System.exit(0);
      }
    }
  }

  private static void measure(Load size, boolean isRelayed) throws Exception {
    Path directory = Files.createTempDirectory("coppice-relay-load-");
    Process broker = start(RelayLoad.class, "broker", directory.toString());
    try {
      String[] addresses = broker.inputReader().readLine().split(" ");
      RelayLoad load =
          new RelayLoad(directory, size, new ClusterConfig(addresses[0], addresses[1]));
      load.measured.add(broker);
      load.measure(isRelayed);
    } finally {
      broker.destroyForcibly().waitFor();
      FileUtils.deleteDirectory(directory.toFile());
    }
  }

  /** Starts a class in a process of its own, which ends with this one. */
  static Process start(Class<?> main, String... arguments) throws IOException {
    List<String> command = new ArrayList<>();
    command.add(ProcessHandle.current().info().command().orElseThrow());
    command.addAll(
        List.of(
            "--add-modules=jdk.incubator.vector",
            "--enable-native-access=ALL-UNNAMED",
            "--sun-misc-unsafe-memory-access=allow",
            "-XX:+UseSerialGC",
            arguments[0].equals("relay") ? "-Xmx300m" : "-Xmx700m",
            "-XX:+ExitOnOutOfMemoryError",
            "-cp",
            System.getProperty("java.class.path"),
            main.getName()));
    command.addAll(List.of(arguments));
    ProcessBuilder builder =
        new ProcessBuilder(command).redirectError(ProcessBuilder.Redirect.INHERIT);
    if (!arguments[0].equals("broker")) {
      builder.redirectOutput(ProcessBuilder.Redirect.DISCARD); // nobody reads its log
    }
    Process process = builder.start();
    Runtime.getRuntime().addShutdownHook(new Thread(process::destroyForcibly));
    return process;
  }

  private void measure(boolean isRelayed) throws Exception {
    // Java compiles what runs often. In early rounds, that takes more time than the work.
    int rounds = size.rounds() / 2;
    // Each input has two parameters, which are two bytes each in an update.
    TrainingPlan run =
        GeneratedRun.define(
            log,
            "benchmark",
            GeneratedRun.settings(
                agents,
                "model.network=logistic",
                "model.input=[250, " + size.kilobytes() + ", 1]",
                "model.classes=2",
                "encoding.bits=0",
                "rounds=" + (2 * rounds + 1)));
    try (AggregatorService _ = GeneratedRun.startAggregator(log, SIZING, directory);
        LogReader reader = new LogReader(log.cluster())) {

      List<ClusterConfig> ways =
          isRelayed ? joinCoalition() : Collections.nCopies(agents, log.cluster());
      // A few at a time: they share one address, whose logins the relay limits.
      Semaphore joining = new Semaphore(AT_A_TIME);
      for (int agent = 0; agent < agents; agent++) {
        String id = name(agent);
        ClusterConfig way = ways.get(agent);
        joining.acquire();
        threads.add(Thread.ofPlatform().daemon().start(() -> takePart(run, id, way, joining)));
      }
      reader.followFromStart(Topic.ROUNDS);
      reader.followFromStart(Topic.ROSTERS);
      Basis basis = GeneratedRun.basis(run);
      awaitRound(reader, log.serdes(), basis, rounds);
      long begin = System.nanoTime();
      List<Duration> before = measured.stream().map(RelayLoad::cpuTime).toList();
      awaitRound(reader, log.serdes(), basis, 2 * rounds);
      double seconds = (System.nanoTime() - begin) / 1e9 / rounds;
      for (int p = 0; p < measured.size(); p++) {
        Duration used = cpuTime(measured.get(p)).minus(before.get(p));
        System.out.printf(
            "%6d  %-6s  %-6s  %26.2f  %9d  %11.2f%n",
            agents,
            isRelayed ? "relay" : "direct",
            p == 0 ? "broker" : "relay",
            used.toNanos() / 1e6 / agents / rounds,
            mostMegabytes(measured.get(p)),
            seconds);
      }
    } finally {
      threads.forEach(Thread::interrupt);
      // They must have ended before their directory is deleted.
      measured.forEach(process -> process.destroyForcibly().onExit().join());
    }
  }

  private static String name(int agent) {
    return "agent-" + agent;
  }

  /** Starts a relay. Returns each agent's way through it. */
  private List<ClusterConfig> joinCoalition() throws Exception {
    int port = freePort();
    Files.createFile(directory.resolve("record-cache")); // or all agents would share one cache
    Path home = directory.resolve("coalition");
    measured.add(
        start(
            RelayLoad.class,
            "relay",
            "--name",
            "localhost:" + port,
            "--port",
            String.valueOf(port),
            "--dir",
            home.toString(),
            "--http-port",
            "0",
            "--bootstrap",
            log.cluster().bootstrapServers(),
            "--registry",
            log.cluster().registryUrl()));
    while (Coalition.find(home).isEmpty()) {
      Thread.sleep(100);
    }
    Coalition coalition = Coalition.in(home);
    List<ClusterConfig> ways = new ArrayList<>();
    for (int agent = 0; agent < agents; agent++) {
      String partner = name(agent);
      Invitation invitation = coalition.invite(partner);
      Membership member = membership(invitation, directory);
      if (agent == 0) { // waits until the relay listens, which redeeming does not
        new RelayClient(member).askAsStranger("GET", "/v1/challenge", new byte[0]);
      }
      invitation.redeem(member, Voucher.agentOf(partner, key));
      ways.add(member.cluster());
    }
    return ways;
  }

  static int freePort() throws IOException {
    try (ServerSocket free = new ServerSocket(0)) {
      return free.getLocalPort();
    }
  }

  /** The membership of an invited partner whose key is in a directory. */
  static Membership membership(Invitation invitation, Path home) {
    Path key = home.resolve("key.pem");
    return new Membership(
        invitation.address(),
        invitation.partner(),
        key,
        invitation.certificate(),
        Optional.empty());
  }

  private void takePart(TrainingPlan run, String id, ClusterConfig way, Semaphore joining) {
    float[] delta = run.initialParameters();
    Basis basis = GeneratedRun.basis(run);
    LogSerdes serdes = EventLog.of(way).serdes();
    try (LogReader reader = new LogReader(way);
        TransactionalWriter writer = new TransactionalWriter(way, id, run.id())) {
      reader.followFromStart(Topic.ROUNDS);
      reader.followFromStart(Topic.MASKS);
      reader.followFromStart(Topic.AGGREGATES);
      writer.begin();
      writer.sendJoin(serdes, id, Signatures.encode(key.getPublic()), _ -> {});
      writer.commit();
      joining.release();
      for (int round = 0; round < run.definition().getRounds(); round++) {
        awaitRound(reader, serdes, basis, round);
        writer.beginUpdate(round, () -> false);
        GeneratedRun.update(run, basis, id, delta, key).send(writer, serdes);
        writer.commit();
      }
    } catch (RuntimeException e) {
      if (!Thread.currentThread().isInterrupted()) {
        failure = Objects.requireNonNullElse(failure, e);
        joining.release();
      }
    }
  }

  private void awaitRound(LogReader reader, LogSerdes serdes, Basis basis, int round) {
    while (failure == null) {
      reader
          .poll(Duration.ofMillis(200))
          .forEach(entry -> GeneratedRun.follow(basis, entry, serdes));
      if (basis.getFirstRound() >= round) {
        return;
      }
    }
    throw new IllegalStateException(failure);
  }

  static Duration cpuTime(Process process) {
    return process.toHandle().info().totalCpuDuration().orElseThrow();
  }

  /** The most memory that a process has had. Only Linux tells. */
  private static long mostMegabytes(Process process) throws IOException {
    Path status = Path.of("/proc", String.valueOf(process.pid()), "status");
    return Files.exists(status)
        ? Files.readAllLines(status).stream()
            .filter(line -> line.startsWith("VmHWM:"))
            .mapToLong(line -> Long.parseLong(line.replaceAll("\\D", "")) / 1000)
            .sum()
        : 0;
  }
}
