package io.coppice.benchmarks;

import static org.assertj.core.api.Assertions.assertThat;

import io.coppice.aggregator.AggregatorConfig;
import io.coppice.aggregator.AggregatorService;
import io.coppice.embedded.EmbeddedCluster;
import io.coppice.protocol.LogTensors;
import io.coppice.protocol.UpdateShape;
import io.coppice.protocol.log.EventLog;
import io.coppice.protocol.log.LogReader;
import io.coppice.protocol.log.TransactionalWriter;
import io.coppice.protocol.log.UpdateRecords;
import io.coppice.run.TrainingPlan;
import io.coppice.run.plans.TrainingPlans;
import io.coppice.schemas.Basis;
import io.coppice.schemas.ShardKind;
import io.coppice.schemas.Signatures;
import io.coppice.schemas.Tick;
import io.coppice.schemas.Topic;
import io.coppice.schemas.TopicCatalogue.Sizing;
import java.nio.ByteBuffer;
import java.nio.file.Path;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.function.BooleanSupplier;
import org.apache.kafka.clients.admin.Admin;
import org.apache.kafka.clients.admin.TransactionListing;
import org.apache.kafka.common.quota.ClientQuotaAlteration;
import org.apache.kafka.common.quota.ClientQuotaEntity;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

/** A round of 20 MB on a broker whose quotas make it outlast a transaction. */
@Tag("crashes")
class SlowBrokerTest {

  private static final Sizing SIZING = new Sizing(4, 1, Optional.empty());

  @TempDir Path directory;
  private final List<LogReader.Entry> read = new ArrayList<>();
  private EmbeddedCluster cluster;
  private Admin admin;
  private EventLog log;
  private LogReader reader;
  private AggregatorService aggregator;
  private GeneratedRun played;
  private TrainingPlan run;

  @BeforeEach
  void openARound() throws Exception {
    cluster = EmbeddedCluster.startTemporary(SIZING);
    admin = Admin.create(cluster.config().kafka());
    log = EventLog.of(cluster.config());
    AggregatorConfig.topics("coppice.", _ -> {}).ensure(admin, SIZING);
    aggregator = GeneratedRun.startAggregator(log, SIZING, directory);
    played = new GeneratedRun(log, "run", GeneratedRun.settings(3, "model.network=conv2"));
    run = TrainingPlans.all(log).getFirst();
    reader = log.reader();
    reader.followFromStart(Topic.ROUNDS);
    while (!played.awaitsUpdates()) {
      reader.poll(Duration.ofMillis(200)).forEach(played::read);
    }
    reader.followFromStart(Topic.DIGESTS);
  }

  @AfterEach
  void stop() {
    reader.close();
    played.close();
    aggregator.close();
    admin.close();
    cluster.close();
  }

  @Test
  void aRoundWithARejectedUpdateGetsItsSumsAcrossARestart() throws Exception {
    submitAsAStranger();
    limit("consumer_byte_rate", 800_000);
    played.write();
    played.commit();
    await(() -> count(Topic.ROUNDS) >= 2); // after the rejection

    aggregator.close();
    aggregator = GeneratedRun.startAggregator(log, SIZING, directory);

    awaitSums();
  }

  @Test
  void aggregatesThatTakeLongToWriteArrive() throws Exception {
    played.write();
    limit("producer_byte_rate", 250_000);
    played.commit();

    awaitSums();
  }

  @Test
  void anAggregatorThatIsFencedAgainAndAgainIsNotReady() throws Exception {
    await(() -> aggregator.health().ready());
    reader.followFromStart(Topic.REJECTS);
    try (TransactionalWriter writer = log.writer("stray", run.id())) {
      while (aggregator.health().faults().stream().noneMatch(f -> f.contains("has fenced"))) {
        List<String> ids =
            admin.listTransactions().all().get().stream()
                .map(TransactionListing::transactionalId)
                .filter(id -> id.startsWith("coppice-aggregator"))
                .toList();
        admin.fenceProducers(ids).all().get();
        long before = count(Topic.REJECTS);
        writer.begin();
        writer.sendByRun(Topic.TICKS, log.serdes().ticks, "wrong key", new Tick(run.id(), 0));
        writer.commit();
        await(() -> count(Topic.REJECTS) > before);
      }
    }

    assertThat(aggregator.health().ready()).isFalse();
    assertThat(aggregator.health().alive()).isTrue();
  }

  private void submitAsAStranger() {
    float[] delta = run.initialParameters();
    var encoding = LogTensors.encoding(run.encoding(ShardKind.DELTA));
    ByteBuffer none = ByteBuffer.allocate(0);
    try (TransactionalWriter writer = log.writer("stranger", run.id())) {
      writer.begin();
      UpdateRecords.of(
              run,
              new UpdateShape(run.shards(ShardKind.DELTA), delta.length, 0),
              UpdateRecords.statement(run, 0, "stranger")
                  .setMaskVersion(0)
                  .setWeight(1)
                  .setBasis(new Basis(none, none, none, none, 0, none))
                  .build(),
              (_, _, from, count) -> encoding.encode(delta, from, count),
              Signatures.newKeyPair().getPrivate())
          .send(writer, log.serdes());
      writer.commit();
    }
  }

  private void limit(String quota, double bytesPerSecond) throws Exception {
    var everybody = new ClientQuotaEntity(Map.of("user", "ANONYMOUS"));
    var rate = new ClientQuotaAlteration.Op(quota, bytesPerSecond);
    admin
        .alterClientQuotas(List.of(new ClientQuotaAlteration(everybody, List.of(rate))))
        .all()
        .get();
  }

  private void awaitSums() {
    await(() -> count(Topic.DIGESTS) >= SIZING.shardPartitions());
    assertThat(read.stream().filter(entry -> entry.topic() == Topic.DIGESTS))
        .flatMap(entry -> log.serdes().digests.deserialize("", entry.value()).getShards())
        .hasSize(run.shards(ShardKind.DELTA).count(run.layout().size()));
    assertThat(aggregator.health().faults()).isEmpty();
  }

  private long count(Topic topic) {
    return read.stream().filter(entry -> entry.topic() == topic).count();
  }

  private void await(BooleanSupplier condition) {
    while (!condition.getAsBoolean()) {
      read.addAll(reader.poll(Duration.ofMillis(200)));
    }
  }
}
