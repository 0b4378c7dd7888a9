package io.coppice.benchmarks;

import io.coppice.aggregator.AggregatorService;
import io.coppice.aggregator.observe.AggregatorGroup;
import io.coppice.embedded.EmbeddedCluster;
import io.coppice.planner.Overrides;
import io.coppice.protocol.log.EventLog;
import io.coppice.protocol.log.LogReader;
import io.coppice.schemas.Topic;
import io.coppice.schemas.TopicCatalogue;
import java.io.IOException;
import java.lang.management.ManagementFactory;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.ArrayList;
import java.util.Comparator;
import java.util.List;
import java.util.Locale;
import java.util.Map;
import java.util.concurrent.Callable;
import java.util.concurrent.ExecutionException;
import java.util.stream.Collectors;
import java.util.stream.Stream;
import org.apache.commons.io.FileUtils;
import org.apache.kafka.clients.admin.Admin;
import picocli.CommandLine;
import picocli.CommandLine.Command;
import picocli.CommandLine.Option;

/**
 * Measures how aggregators share the work, with a real broker. It reports the CPU time of each
 * instance's stream thread, because the busiest one bounds the rate once each has a core.
 */
@Command(name = "aggregation", mixinStandardHelpOptions = true, showDefaultValues = true)
public final class AggregationBenchmark implements Callable<Integer> {

  @Option(names = "--network")
  private String network = "lenet5";

  @Option(names = "--agents", split = ",", defaultValue = "1000", description = "Of each run.")
  private List<Integer> agentCounts;

  @Option(names = "--instances", split = ",", defaultValue = "1,2,3,4")
  private List<Integer> instanceCounts;

  @Option(names = "--runs", description = "Runs at the same time.")
  private int runCount = 1;

  @Option(names = "--updates", description = "Measured in each case.")
  private int updates = 5000;

  @Option(names = "--warm-up", description = "Updates before the first case.")
  private int warmUp = 15_000;

  @Option(names = "--set", description = "Settings, such as privacy=true.")
  private String[] settings = {};

  /**
   * @param cpuMillis per update, of each stream thread, the busiest first
   * @param updatesPerSecond on this machine, from their commit to the last aggregate
   */
  record Result(List<Double> cpuMillis, double updatesPerSecond) {}

  public static void main(String... args) {
    System.exit(new CommandLine(new AggregationBenchmark()).execute(args));
  }

  @Override
  public Integer call() throws IOException, InterruptedException {
    System.out.println("agents  instances  updates/s  CPU ms per update, by instance");
    for (int agents : agentCounts) {
      for (int instances : instanceCounts) {
        Result result = measure(agents, instances);
        System.out.printf(
            Locale.ROOT, "%6d  %9d  %9.0f", agents, instances, result.updatesPerSecond());
        result.cpuMillis().forEach(millis -> System.out.printf(Locale.ROOT, "  %.3f", millis));
        System.out.println();
        warmUp = 1;
      }
    }
    return 0;
  }

  Result measure(int agents, int instances) throws IOException, InterruptedException {
    Path directory = Files.createTempDirectory("coppice-benchmark-");
    List<AggregatorService> aggregators = new ArrayList<>();
    List<GeneratedRun> runs = new ArrayList<>();
    try (EmbeddedCluster cluster = EmbeddedCluster.startTemporary(TopicCatalogue.Sizing.DEFAULT);
        LogReader reader = EventLog.of(cluster.config()).reader()) {
      EventLog log = EventLog.of(cluster.config());
      try {
        for (int i = 0; i < instances; i++) {
          aggregators.add(
              GeneratedRun.startAggregator(
                  log, cluster.sizing(), directory.resolve("instance-" + i)));
        }
        awaitBalance(cluster, instances);
        Overrides given =
            GeneratedRun.settings(agents, settings)
                .set("model.network=" + network)
                .set("rounds=10000");
        for (int i = 1; i <= runCount; i++) {
          runs.add(new GeneratedRun(log, "run-" + i, given));
        }
        reader.followFromStart(Topic.ROUNDS);
        reader.followFromStart(Topic.ROSTERS);
        reader.followFromStart(Topic.AGGREGATES);
        return measure(runs, reader, agents * runCount);
      } finally {
        runs.forEach(GeneratedRun::close);
        aggregators.forEach(AggregatorService::close);
      }
    } finally {
      FileUtils.deleteDirectory(directory.toFile());
    }
  }

  private Result measure(List<GeneratedRun> runs, LogReader reader, int updatesPerRound) {
    await(runs, reader);
    play(runs, reader, Math.ceilDiv(warmUp, updatesPerRound));
    Map<Thread, Long> before =
        streamThreads().collect(Collectors.toMap(thread -> thread, AggregationBenchmark::cpuNanos));
    int rounds = Math.ceilDiv(updates, updatesPerRound);
    double seconds = play(runs, reader, rounds);
    int count = rounds * updatesPerRound;
    return new Result(
        before.entrySet().stream()
            .map(start -> (cpuNanos(start.getKey()) - start.getValue()) / 1e6 / count)
            .sorted(Comparator.reverseOrder())
            .toList(),
        count / seconds);
  }

  static Stream<Thread> streamThreads() {
    return Thread.getAllStackTraces().keySet().stream()
        .filter(thread -> thread.getName().matches("coppice-aggregator-.*-StreamThread-\\d+"));
  }

  static long cpuNanos(Thread thread) {
    if (!thread.isAlive()) {
      throw new IllegalStateException(thread.getName() + " has failed.");
    }
    return ManagementFactory.getThreadMXBean().getThreadCpuTime(thread.threadId());
  }

  /** Returns the seconds, without the time to write the updates. */
  private static double play(List<GeneratedRun> runs, LogReader reader, int rounds) {
    long nanos = 0;
    for (int round = 0; round < rounds; round++) {
      runs.forEach(GeneratedRun::write);
      long start = System.nanoTime();
      runs.forEach(GeneratedRun::commit);
      await(runs, reader);
      nanos += System.nanoTime() - start;
    }
    return nanos / 1e9;
  }

  private static void await(List<GeneratedRun> runs, LogReader reader) {
    while (!runs.stream().allMatch(GeneratedRun::awaitsUpdates)) {
      reader.poll(Duration.ofMillis(100)).forEach(entry -> runs.forEach(run -> run.read(entry)));
    }
  }

  private static void awaitBalance(EmbeddedCluster cluster, int instances)
      throws InterruptedException {
    try (Admin admin = Admin.create(cluster.config().kafka())) {
      while (AggregatorGroup.read(admin, cluster.config(), "coppice-aggregator")
              .instances()
              .stream()
              .filter(instance -> !instance.shardPartitions().isEmpty())
              .count()
          < Math.min(instances, cluster.sizing().shardPartitions())) {
        Thread.sleep(500);
      }
    } catch (ExecutionException e) {
      throw new IllegalStateException(e);
    }
  }
}
