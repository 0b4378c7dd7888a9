package io.coppice.benchmarks;

import io.coppice.common.Failures;
import io.coppice.common.Figures;
import io.coppice.embedded.EmbeddedCluster;
import io.coppice.planner.LocalPartners;
import io.coppice.planner.Overrides;
import io.coppice.protocol.log.EventLog;
import io.coppice.protocol.log.LogReader;
import io.coppice.protocol.privacy.Voucher;
import io.coppice.protocol.relay.Invitation;
import io.coppice.protocol.relay.Membership;
import io.coppice.relay.Coalition;
import io.coppice.relay.RelayServer;
import io.coppice.relay.RelayServer.Endpoint;
import io.coppice.schemas.AgentAbsent;
import io.coppice.schemas.AgentRound;
import io.coppice.schemas.Topic;
import io.coppice.schemas.TopicCatalogue.Sizing;
import io.coppice.schemas.keys.KeyFile;
import io.micrometer.core.instrument.simple.SimpleMeterRegistry;
import java.io.IOException;
import java.lang.ProcessBuilder.Redirect;
import java.net.ServerSocket;
import java.net.URI;
import java.nio.file.Files;
import java.nio.file.Path;
import java.security.KeyPair;
import java.time.Duration;
import java.util.ArrayDeque;
import java.util.ArrayList;
import java.util.Deque;
import java.util.List;
import java.util.Optional;
import java.util.Set;
import java.util.concurrent.Callable;
import org.apache.commons.io.FileUtils;
import picocli.CommandLine;
import picocli.CommandLine.Command;
import picocli.CommandLine.Option;

/**
 * Counts the bytes at the socket of one real agent. It has its own process, and starts after all
 * the generated agents have joined. A private run also gets one real keeper. The schema registry's
 * answers are not counted.
 */
@Command(name = "traffic", mixinStandardHelpOptions = true, showDefaultValues = true)
public final class TrafficBenchmark implements Callable<Integer> {

  enum Way {
    direct,
    relay
  }

  @Option(names = "--agents", split = ",", defaultValue = "10,200,1000,10000")
  private List<Integer> agentCounts;

  @Option(names = "--way", split = ",", defaultValue = "direct,relay")
  private List<Way> ways;

  @Option(names = "--rounds", description = "Measured, after one to warm up.")
  private int rounds = 3;

  @Option(names = "--data", description = "Of the real agent.")
  private Path data = Path.of("data/mnist");

  @Option(names = "--set", description = "Settings, such as privacy=true.")
  private String[] settings = {};

  /** What a real agent or keeper has used. Only agents report their bytes. */
  record Count(long down, long up, long reportedDown, long reportedUp, long cpuMillis) {

    Count since(Count earlier, int rounds) {
      return new Count(
          (down - earlier.down) / rounds,
          (up - earlier.up) / rounds,
          (reportedDown - earlier.reportedDown) / rounds,
          (reportedUp - earlier.reportedUp) / rounds,
          (cpuMillis - earlier.cpuMillis) / rounds);
    }
  }

  /**
   * @param start until the agent's first update is in the log
   * @param round the mean of the later rounds
   */
  record Row(String part, Count start, Count round) {}

  /** The agent's row comes first. Times are per round. */
  record Result(List<Row> rows, double seconds, long aggregatorMillis) {}

  public static void main(String... args) {
    CommandLine commands = new CommandLine(new TrafficBenchmark());
    commands.addSubcommand(new TrialMember());
    System.exit(commands.execute(args));
  }

  @Override
  public Integer call() throws Exception {
    String columns = "%6s  %-6s  %-6s  %8s  %8s  %8s  %8s  %8s  %8s  %6s  %13s  %7s%n";
    System.out.printf("%24s%-20s%s%n", "", "at the start", "per round");
    System.out.printf(
        columns,
        "agents",
        "way",
        "part",
        "down",
        "reported",
        "down",
        "reported",
        "up",
        "reported",
        "CPU ms",
        "aggregator ms",
        "seconds");
    for (int agents : agentCounts) {
      for (Way way : ways) {
        Result result = measure(agents, way);
        for (Row row : result.rows()) {
          Count round = row.round();
          System.out.printf(
              columns,
              agents,
              way,
              row.part(),
              row.start().down(),
              row.start().reportedDown(),
              round.down(),
              round.reportedDown(),
              round.up(),
              round.reportedUp(),
              round.cpuMillis(),
              result.aggregatorMillis(),
              Figures.decimals(result.seconds(), 1));
        }
      }
    }
    return 0;
  }

  private Result measure(int agents, Way way) throws Exception {
    try (Trial trial = new Trial()) {
      return trial.measure(agents, way);
    }
  }

  record Part(String name, Process process, CountedPort port, List<AgentRound> reports) {

    Count count() {
      return new Count(
          port.down.get(),
          port.up.get(),
          reports.stream().mapToLong(AgentRound::getBytesDown).sum(),
          reports.stream().mapToLong(AgentRound::getBytesUp).sum(),
          process.info().totalCpuDuration().orElseThrow().toMillis());
    }
  }

  /** A cluster with one run. */
  final class Trial implements AutoCloseable {
    private final Path directory = Files.createTempDirectory("coppice-traffic-");
    private final Deque<AutoCloseable> open = new ArrayDeque<>();
    private final Path keyFile = directory.resolve("key.pem");
    private final KeyPair key = KeyFile.create(keyFile);
    final List<Part> parts = new ArrayList<>();
    EventLog log;
    private LogReader reader;
    private GeneratedRun run;

    Trial() throws IOException {}

    private <T extends AutoCloseable> T keep(T resource) {
      open.push(resource);
      return resource;
    }

    Result measure(int agents, Way way) throws Exception {
      EmbeddedCluster cluster = keep(EmbeddedCluster.startTemporary(Sizing.DEFAULT));
      log = EventLog.of(cluster.config());
      keep(GeneratedRun.startAggregator(log, cluster.sizing(), directory));
      String agent = LocalPartners.agentId(0, agents);
      String keeper = LocalPartners.NAMES.getFirst();
      Overrides given = GeneratedRun.settings(agents, "model.network=logistic", "rounds=1000");
      List.of(settings).forEach(given::set);
      run = keep(new GeneratedRun(log, "benchmark", given, key, Set.of(agent, keeper)));
      reader = keep(log.reader());
      List.of(Topic.ROUNDS, Topic.ROSTERS, Topic.AGGREGATES, Topic.METRICS)
          .forEach(reader::followFromStart);
      start(way, agent, "agent");
      if (given.isPrivate()) {
        reader.followFromStart(Topic.SUBMISSIONS);
        start(way, keeper, "keeper");
      }
      return play();
    }

    private Result play() {
      List<Count> starts = awaitUpdate(0);
      List<Count> warm = finishRound(0); // from here on, the keeper verifies a round per round
      List<Count> ends = warm;
      long nanos = System.nanoTime();
      long aggregatorNanos = aggregatorNanos();
      for (int round = 1; round <= rounds; round++) {
        ends = finishRound(round);
      }
      List<Row> rows = new ArrayList<>();
      for (int p = 0; p < parts.size(); p++) {
        rows.add(
            new Row(parts.get(p).name(), starts.get(p), ends.get(p).since(warm.get(p), rounds)));
      }
      return new Result(
          rows,
          (System.nanoTime() - nanos) / 1e9 / rounds,
          (aggregatorNanos() - aggregatorNanos) / 1_000_000 / rounds);
    }

    private List<Count> finishRound(int round) {
      run.write();
      run.commit();
      return awaitUpdate(round + 1);
    }

    private static long aggregatorNanos() {
      return AggregationBenchmark.streamThreads().mapToLong(AggregationBenchmark::cpuNanos).sum();
    }

    private void start(Way way, String name, String part) throws IOException {
      Path home = Files.createDirectory(directory.resolve(name));
      Files.copy(keyFile, home.resolve("key.pem"));
      List<String> command =
          new ArrayList<>(List.of("member", name, home.toString(), "--http-port=0"));
      if (part.equals("agent")) {
        command.add("--data=" + data);
      }
      CountedPort port = way == Way.direct ? direct(command) : throughRelay(name, home, command);
      Process process = fork(command);
      keep(() -> process.destroyForcibly().waitFor());
      parts.add(new Part(part, process, port, new ArrayList<>()));
    }

    private CountedPort direct(List<String> command) throws IOException {
      int broker = URI.create("//" + log.cluster().bootstrapServers()).getPort();
      CountedPort port = keep(new CountedPort(broker));
      command.addAll(
          List.of("--bootstrap=" + port.address(), "--registry=" + log.cluster().registryUrl()));
      return port;
    }

    /** Each part gets a relay of its own, because the relay's address must be the counted one. */
    private CountedPort throughRelay(String partner, Path home, List<String> command)
        throws IOException {
      int listening;
      try (ServerSocket free = new ServerSocket(0)) {
        listening = free.getLocalPort();
      }
      CountedPort port = keep(new CountedPort(listening));
      Coalition coalition = Coalition.in(home.resolve("coalition"), port.address());
      Endpoint endpoint = Endpoint.open(coalition, listening);
      keep(new RelayServer(log, coalition.partners(), endpoint, new SimpleMeterRegistry()));
      Invitation invitation = coalition.invite(partner);
      Path own = home.resolve("key.pem");
      Membership member =
          new Membership(
              invitation.address(), partner, own, invitation.certificate(), Optional.empty());
      invitation.redeem(member, Voucher.agentOf(partner, key));
      port.up.set(0);
      port.down.set(0);
      command.add(
          "--command-config="
              + Files.writeString(home.resolve("relay.properties"), member.lines()));
      return port;
    }

    /** The real agent goes first. So it has read all that it needs, and the round is still open. */
    private List<Count> awaitUpdate(int round) {
      while (parts.getFirst().reports().size() <= round || !run.awaitsUpdates()) {
        if (!parts.stream().allMatch(part -> part.process().isAlive())) {
          throw new IllegalStateException("The agent or the keeper has ended.");
        }
        reader.poll(Duration.ofMillis(100)).forEach(this::take);
      }
      reader.refreshEnds(); // its submission may come after its report
      EventLog.readToEnd(reader, this::take);
      return parts.stream().map(Part::count).toList();
    }

    private void take(LogReader.Entry entry) {
      if (entry.topic() != Topic.METRICS) {
        run.read(entry);
        return;
      }
      switch (log.serdes().metrics.deserialize("", entry.value()).getEvent()) {
        case AgentRound report -> parts.getFirst().reports().add(report);
        case AgentAbsent absent ->
            throw new IllegalStateException("A part refuses the run: " + absent);
        default -> {}
      }
    }

    @Override
    public void close() throws IOException {
      open.forEach(resource -> Failures.closeQuietly(resource, "a part of the benchmark"));
      FileUtils.deleteDirectory(directory.toFile());
    }
  }

  /** Starts this class in a process of its own, which ends with this one. */
  private static Process fork(List<String> arguments) throws IOException {
    ProcessBuilder builder =
        new ProcessBuilder(
            ProcessHandle.current().info().command().orElseThrow(),
            "--add-modules=jdk.incubator.vector",
            "--enable-native-access=ALL-UNNAMED",
            "--sun-misc-unsafe-memory-access=allow",
            "-XX:+UseSerialGC",
            "-Xmx700m",
            "-XX:+ExitOnOutOfMemoryError",
            "--class-path=" + System.getProperty("java.class.path"),
            TrafficBenchmark.class.getName());
    builder.command().addAll(arguments);
    builder.redirectError(Redirect.INHERIT).redirectOutput(Redirect.DISCARD);
    Process process = builder.start();
    Runtime.getRuntime().addShutdownHook(new Thread(process::destroyForcibly));
    return process;
  }
}
