package io.coppice.benchmarks;

import io.coppice.agent.AgentProgram;
import io.coppice.embedded.EmbeddedCluster;
import io.coppice.planner.LocalPartners;
import io.coppice.planner.Overrides;
import io.coppice.relay.Coalition;
import io.coppice.relay.RelayServer;
import io.coppice.relay.RelayServer.Endpoint;
import io.coppice.run.log.EventLog;
import io.coppice.run.log.LogReader;
import io.coppice.run.privacy.Voucher;
import io.coppice.run.relay.Invitation;
import io.coppice.run.relay.Membership;
import io.coppice.schemas.AgentRound;
import io.coppice.schemas.Topic;
import io.coppice.schemas.TopicCatalogue.Sizing;
import io.coppice.schemas.keys.KeyFile;
import io.micrometer.core.instrument.simple.SimpleMeterRegistry;
import java.io.IOException;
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
import java.util.Locale;
import java.util.Optional;
import java.util.Set;
import java.util.concurrent.Callable;
import org.apache.kafka.common.utils.Utils;
import picocli.CommandLine;
import picocli.CommandLine.Command;
import picocli.CommandLine.Option;

/**
 * Counts the bytes at the socket of one real agent. It has its own process, and starts after all
 * the generated agents have joined. The schema registry's answers are not counted.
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

  @Option(names = "--rounds", description = "Measured after the agent's first update.")
  private int rounds = 3;

  @Option(names = "--data", description = "Of the real agent.")
  private Path data = Path.of("data/mnist");

  @Option(names = "--set", description = "Settings, such as model.network=lenet5.")
  private String[] settings = {};

  /** Bytes at the socket, bytes that the agent has reported, and the time that has passed. */
  record Count(long down, long up, long reportedDown, long reportedUp, long millis) {

    Count since(Count earlier, int rounds) {
      return new Count(
          (down - earlier.down) / rounds,
          (up - earlier.up) / rounds,
          (reportedDown - earlier.reportedDown) / rounds,
          (reportedUp - earlier.reportedUp) / rounds,
          (millis - earlier.millis) / rounds);
    }
  }

  /**
   * @param start until the agent's first update is in the log
   * @param round the mean of the later rounds
   */
  record Result(Count start, Count round) {}

  public static void main(String... args) {
    CommandLine commands = new CommandLine(new TrafficBenchmark());
    System.exit(commands.addSubcommand(new AgentProgram()).execute(args));
  }

  @Override
  public Integer call() throws Exception {
    System.out.println(
        "                bytes at the start  bytes per round\n"
            + "agents  way         down  reported      down  reported        up  reported  seconds");
    for (int agents : agentCounts) {
      for (Way way : ways) {
        Result result = measure(agents, way);
        Count round = result.round();
        System.out.printf(
            Locale.ROOT,
            "%6d  %-6s  %8d  %8d  %8d  %8d  %8d  %8d  %7.1f%n",
            agents,
            way,
            result.start().down(),
            result.start().reportedDown(),
            round.down(),
            round.reportedDown(),
            round.up(),
            round.reportedUp(),
            round.millis() / 1e3);
      }
    }
    return 0;
  }

  Result measure(int agents, Way way) throws Exception {
    try (Trial trial = new Trial()) {
      return trial.measure(agents, way);
    }
  }

  private final class Trial implements AutoCloseable {
    private final Path directory = Files.createTempDirectory("coppice-traffic-");
    private final Deque<AutoCloseable> open = new ArrayDeque<>();
    private final Path keyFile = directory.resolve("key.pem");
    private final KeyPair key = KeyFile.create(keyFile);
    private final List<AgentRound> reports = new ArrayList<>();
    private EventLog log;
    private LogReader reader;
    private GeneratedRun run;
    private CountedPort port;
    private Process agent;

    Trial() throws IOException {}

    private <T extends AutoCloseable> T keep(T resource) {
      open.push(resource);
      return resource;
    }

    Result measure(int agents, Way way) throws Exception {
      EmbeddedCluster cluster = keep(EmbeddedCluster.start(directory, 0, 0, Sizing.DEFAULT));
      log = EventLog.of(cluster.config());
      keep(GeneratedRun.startAggregator(log, cluster.sizing(), directory));
      String id = LocalPartners.agentId(0, agents);
      Overrides given = GeneratedRun.settings(agents, "model.network=logistic", "rounds=1000");
      List.of(settings).forEach(given::set);
      run = keep(new GeneratedRun(log, "benchmark", given, key, Set.of(id)));
      reader = keep(new LogReader(log.cluster()));
      List.of(Topic.ROUNDS, Topic.AGGREGATES, Topic.METRICS).forEach(reader::followFromStart);

      List<String> command = new ArrayList<>(List.of("agent", "--id", id, "--http-port=0"));
      command.addAll(List.of("--data=" + data, "--key-file=" + keyFile));
      command.addAll(way == Way.direct ? direct() : throughRelay(id));
      agent = RelayLoad.start(TrafficBenchmark.class, command.toArray(String[]::new));
      keep(() -> agent.destroyForcibly().waitFor());

      Count start = awaitUpdate(0);
      Count last = start;
      for (int round = 1; round <= rounds; round++) {
        run.write();
        run.commit();
        last = awaitUpdate(round);
      }
      return new Result(start, last.since(start, rounds));
    }

    private List<String> direct() throws IOException {
      port = keep(new CountedPort(URI.create("//" + log.cluster().bootstrapServers()).getPort()));
      return List.of("--bootstrap=" + port.address(), "--registry=" + log.cluster().registryUrl());
    }

    private List<String> throughRelay(String partner) throws IOException {
      int listening;
      try (ServerSocket free = new ServerSocket(0)) {
        listening = free.getLocalPort();
      }
      port = keep(new CountedPort(listening));
      Coalition coalition = Coalition.in(directory.resolve("coalition"), port.address());
      Endpoint endpoint = Endpoint.open(coalition, listening);
      keep(new RelayServer(log, coalition.partners(), endpoint, new SimpleMeterRegistry()));
      Invitation invitation = coalition.invite(partner);
      Membership member =
          new Membership(
              invitation.address(), partner, keyFile, invitation.certificate(), Optional.empty());
      invitation.redeem(member, Voucher.agentOf(partner, key));
      port.up.set(0);
      port.down.set(0);
      Path properties = Files.writeString(directory.resolve("relay.properties"), member.lines());
      return List.of("--command-config=" + properties);
    }

    /** The real agent goes first. So it has read all that it needs, and the round is still open. */
    private Count awaitUpdate(int round) {
      while (reports.size() <= round || !run.awaitsUpdates()) {
        if (!agent.isAlive()) {
          throw new IllegalStateException("The agent has ended.");
        }
        reader.poll(Duration.ofMillis(100)).forEach(this::take);
      }
      return new Count(
          port.down.get(),
          port.up.get(),
          reports.stream().mapToLong(AgentRound::getBytesDown).sum(),
          reports.stream().mapToLong(AgentRound::getBytesUp).sum(),
          System.currentTimeMillis());
    }

    private void take(LogReader.Entry entry) {
      if (entry.topic() != Topic.METRICS) {
        run.read(entry);
      } else if (log.serdes().metrics.deserialize("", entry.value()).getEvent()
          instanceof AgentRound report) {
        reports.add(report);
      }
    }

    @Override
    public void close() throws IOException {
      open.forEach(resource -> Utils.closeQuietly(resource, "a part of the benchmark"));
      Utils.delete(directory.toFile());
    }
  }
}
