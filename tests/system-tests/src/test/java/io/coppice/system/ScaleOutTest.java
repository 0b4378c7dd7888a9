package io.coppice.system;

import static org.assertj.core.api.Assertions.assertThat;

import io.coppice.aggregator.AggregatorConfig;
import io.coppice.aggregator.observe.AggregatorGroup;
import io.coppice.data.Dataset;
import io.coppice.data.source.Split;
import io.coppice.protocol.log.TransactionalWriter;
import io.coppice.run.TrainingPlan;
import io.coppice.schemas.ClusterConfig;
import io.coppice.schemas.Contribution;
import io.coppice.schemas.LogKeys;
import io.coppice.schemas.Participation;
import io.coppice.schemas.Signatures;
import io.coppice.schemas.TensorEncoding;
import io.coppice.schemas.TrainingRun;
import io.coppice.testing.Await;
import io.coppice.testing.Definitions;
import io.coppice.testing.JavaProcess;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.security.KeyPair;
import java.util.List;
import java.util.concurrent.ExecutionException;
import java.util.stream.IntStream;
import org.apache.kafka.clients.admin.Admin;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

/** Several aggregators share one large round, while one of them joins and another is killed. */
@Tag("slow")
class ScaleOutTest {

  private static final int AGENTS = 1000;
  private static final int SHARDS = 3;

  private final KeyPair key = Signatures.newKeyPair();
  @TempDir private Path directory;

  @Test
  void noUpdateIsLostOrCountedTwice() throws Exception {
    Dataset digits = SharedCluster.first(20, Split.TEST);
    try (LocalCluster cluster = new LocalCluster(digits, digits, directory.resolve("state"));
        JavaProcess victim = aggregator(cluster, "victim").start();
        JavaProcess newcomer = aggregator(cluster, "newcomer")) {
      cluster.awaitAggregators(2);
      TrainingPlan run = cluster.define(definition(runCoordinatedBy(cluster, "victim")));
      try (TransactionalWriter writer = cluster.kafka().writer("agents", run.id(), Await.LIMIT)) {
        writer.begin();
        for (int agent = 0; agent < AGENTS; agent++) {
          writer.sendJoin(
              cluster.serdes(), "agent-" + agent, Signatures.encode(key.getPublic()), _ -> {});
        }
        writer.commit();
        RunLog log =
            cluster.await(
                run, "the round is open", l -> l.open().isPresent() && !l.masks().isEmpty());

        send(cluster, log, writer, 0, 400);
        cluster.await(
            "both have committed their sums",
            () ->
                group(cluster).instances().stream()
                    .allMatch(instance -> instance.lag() < 10 && instance.share() > 0.3));
        assertThat(cluster.command("workload").out()).contains("/victim", " 33 %", " 67 %");

        newcomer.start();
        send(cluster, log, writer, 400, 600);
        cluster.awaitAggregators(3);
        send(cluster, log, writer, 600, 700);
        victim.kill();
        send(cluster, log, writer, 700, AGENTS - 1);
        cluster.await(
            "the newcomer has a share",
            () ->
                group(cluster).instances().stream()
                    .anyMatch(
                        instance -> instance.name().endsWith("newcomer") && instance.share() > 0));
        send(cluster, log, writer, AGENTS - 1, AGENTS);
      }
      RunLog log = cluster.finish(run);

      assertThat(log.aggregates())
          .hasSize(SHARDS)
          .allSatisfy(
              sum ->
                  assertThat(log.contributions(sum))
                      .extracting(Contribution::getAgentId)
                      .hasSize(AGENTS)
                      .doesNotHaveDuplicates());
    }
  }

  private static TrainingRun definition(String id) {
    TrainingRun.Builder run =
        TestRuns.prunefl(id, 1, new Participation(AGENTS, AGENTS, Definitions.NO_DEADLINE, null));
    run.getEncoding().setDelta(TensorEncoding.BFLOAT16);
    return run.setShardValues(Math.ceilDiv(TrainingPlan.of(run.build(), 0).layout().size(), SHARDS))
        .build();
  }

  private JavaProcess aggregator(TestCluster cluster, String name) throws IOException {
    Path properties =
        Files.writeString(directory.resolve(name + ".properties"), "client.id=" + name);
    return Programs.program(
            name,
            directory,
            List.of(
                "aggregator",
                "--bootstrap=" + cluster.config().bootstrapServers(),
                "--registry=" + cluster.config().registryUrl(),
                "--command-config=" + properties,
                "--state-dir=" + directory.resolve(name),
                "--http-port=0"))
        .heap(256);
  }

  private static String runCoordinatedBy(TestCluster cluster, String name) {
    int partition =
        group(cluster).instances().stream()
            .filter(instance -> instance.name().endsWith(name))
            .flatMap(instance -> instance.runPartitions().stream())
            .findFirst()
            .orElseThrow();
    return IntStream.range(0, 100)
        .mapToObj(i -> "large-" + i)
        .filter(id -> LogKeys.runPartition(id, TestCluster.RUN_PARTITIONS) == partition)
        .findFirst()
        .orElseThrow();
  }

  private static AggregatorGroup group(TestCluster cluster) {
    ClusterConfig config = cluster.config();
    try (Admin admin = Admin.create(config.kafka())) {
      return AggregatorGroup.read(
          admin, config, AggregatorConfig.applicationId(config.topicPrefix()));
    } catch (ExecutionException | InterruptedException e) {
      throw new AssertionError(e);
    }
  }

  private void send(TestCluster cluster, RunLog log, TransactionalWriter writer, int from, int to) {
    writer.begin();
    for (int agent = from; agent < to; agent++) {
      HandmadeUpdate update =
          new HandmadeUpdate(
              log, log.open().orElseThrow(), log.masks().getFirst(), "agent-" + agent, 0);
      for (int shard = 0; shard < SHARDS; shard++) {
        update.with(shard, 1e-5f * (agent + shard));
      }
      update.signed(key.getPrivate()).add(writer, cluster.serdes(), _ -> true);
    }
    writer.commit();
  }
}
