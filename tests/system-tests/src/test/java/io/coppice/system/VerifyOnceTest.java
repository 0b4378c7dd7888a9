package io.coppice.system;

import static org.assertj.core.api.Assertions.assertThat;

import io.coppice.console.CommandRun;
import io.coppice.partner.PartnerNode;
import io.coppice.partner.trainer.Nd4jTrainer;
import io.coppice.relay.Coalition;
import io.coppice.relay.RelayServer;
import io.coppice.relay.RelayServer.Endpoint;
import io.coppice.run.TrainingPlan;
import io.coppice.run.model.RunModels;
import io.coppice.run.plans.TrainingPlans;
import io.coppice.schemas.Digests;
import io.coppice.schemas.Topic;
import io.coppice.testing.Await;
import io.coppice.testing.FreePorts;
import io.micrometer.core.instrument.simple.SimpleMeterRegistry;
import java.io.File;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.Arrays;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.concurrent.CopyOnWriteArrayList;
import java.util.concurrent.FutureTask;
import java.util.concurrent.atomic.AtomicInteger;
import java.util.stream.Stream;
import org.apache.avro.generic.GenericRecord;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.extension.ExtendWith;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;
import org.nd4j.linalg.factory.Nd4j;

/** Partners verify a run while it trains, so they download little at its end. */
@Tag("slow")
@ExtendWith(SharedCluster.class)
class VerifyOnceTest {
  private static final int ROUNDS = 12;

  /** So many that the records pass the partners' record caches. */
  private static final int WEIGHTS = 4000;

  @TempDir private Path directory;
  private final List<String> toldWithoutKeeper = new CopyOnWriteArrayList<>();

  @ParameterizedTest
  @CsvSource(
      delimiter = '|',
      value = {
        "once-private | --set privacy.keepers=a,b | signatures of the keepers a, b",
        "once-open | --no-privacy --agents 3 | the operator for its sums"
      })
  void theEndCostsAtMostTwoRounds(String id, String options, String reliance, LocalCluster cluster)
      throws Exception {
    Coalition coalition =
        Coalition.in(directory.resolve("coalition"), "localhost:" + FreePorts.next());
    Endpoint endpoint = Endpoint.open(coalition, coalition.address().getPort());
    try (var _ =
        new RelayServer(
            cluster.kafka(), coalition.partners(), endpoint, new SimpleMeterRegistry())) {
      List<FutureTask<PartnerNode>> starts =
          List.of(partner(coalition, "a"), partner(coalition, "b"), partner(coalition, "c"));
      starts.forEach(Thread.ofPlatform().daemon()::start);
      try (PartnerNode a = starts.get(0).get();
          PartnerNode _ = starts.get(1).get();
          PartnerNode c = starts.get(2).get()) {
        Path model = directory.resolve("net.npz");
        trainer(WEIGHTS, () -> {}).save(model);
        CommandRun start =
            cluster.command(
                "run start --run %s --model %s --coalition %s --rounds %d --local-steps 1 --set training.batch=50 --pruning none %s"
                    .formatted(id, model, coalition.directory(), ROUNDS, options));
        assertThat(start.exitCode()).as(start.err()).isZero();
        TrainingPlan run = TrainingPlans.find(cluster.kafka(), Optional.of(id)).orElseThrow();
        RunLog log = cluster.finish(run);
        assertLittleIsDownloaded(a, "a", cluster, log);
        assertLittleIsDownloaded(c, "c", cluster, log);
        assertThat(toldWithoutKeeper).anyMatch(line -> line.contains(reliance));
      }
    }
  }

  private void assertLittleIsDownloaded(
      PartnerNode node, String name, LocalCluster cluster, RunLog log) throws InterruptedException {
    Path downloads = directory.resolve(name).resolve("record-cache");
    Stream.of(downloads.toFile().listFiles()).forEach(File::delete);
    assertThat(node.awaitParameters(log.run().id()))
        .isEqualTo(RunModels.newest(cluster.kafka(), log.run()).orElseThrow().weights().dense());
    Stream<Object> rounds =
        Stream.of(Topic.UPDATES, Topic.AGGREGATES, Topic.MODELS)
            .flatMap(topic -> log.records(topic).stream())
            .filter(record -> Files.exists(downloads.resolve(Digests.sha256(record.bytes()))))
            .map(record -> ((GenericRecord) record.value()).get("round"));
    assertThat(rounds)
        .as("the rounds that %s downloads", name)
        .isNotEmpty()
        .isSubsetOf(ROUNDS - 2, ROUNDS - 1);
  }

  private FutureTask<PartnerNode> partner(Coalition coalition, String name) throws IOException {
    Path invitation = directory.resolve(name + ".invitation");
    coalition.invite(name).write(invitation);
    AtomicInteger steps = new AtomicInteger();
    File verified = directory.resolve(name).resolve("verified-cache").toFile();
    // These rounds are so short that a verifier could fall behind, so the last one waits for it.
    Runnable beforeStep =
        () -> {
          if (steps.incrementAndGet() == ROUNDS) {
            Await.until(
                name + " keeps up",
                () -> Arrays.toString(verified.list()).contains("." + (ROUNDS - 3) + "."),
                toldWithoutKeeper::toString);
          }
        };
    PartnerNode.Builder node =
        PartnerNode.builder(invitation, directory.resolve(name))
            .trainer(trainer(WEIGHTS, beforeStep))
            .openRuns(true)
            .requireNoise(false)
            .trustOperator(true)
            .approver(_ -> Optional.of(true));
    if (name.equals("c")) {
      node.listener(event -> toldWithoutKeeper.add(event.text()));
    }
    return new FutureTask<>(node::start);
  }

  /** A network whose gradient is the mean of random inputs. */
  static Nd4jTrainer trainer(int weights, Runnable beforeStep) {
    Nd4jTrainer.Network network =
        (_, inputs, _, gradients) -> {
          beforeStep.run();
          gradients.put("weight", inputs.mean(true, 0).muli(0.01));
          return 1;
        };
    return new Nd4jTrainer(
        Map.of("weight", Nd4j.zeros(1, weights)),
        network,
        Nd4j.randn(100, weights),
        Nd4j.zeros(100, 1));
  }
}
