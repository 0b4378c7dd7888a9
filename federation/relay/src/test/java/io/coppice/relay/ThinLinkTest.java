package io.coppice.relay;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.coppice.embedded.EmbeddedCluster;
import io.coppice.protocol.log.EventLog;
import io.coppice.protocol.log.LogReader;
import io.coppice.protocol.log.LogReader.Entry;
import io.coppice.protocol.log.Place;
import io.coppice.protocol.log.RecordSink;
import io.coppice.protocol.log.RecordSource;
import io.coppice.protocol.log.TransactionalWriter;
import io.coppice.protocol.privacy.Voucher;
import io.coppice.protocol.relay.Invitation;
import io.coppice.protocol.relay.Membership;
import io.coppice.protocol.relay.RelayTransport;
import io.coppice.protocol.relay.Wire;
import io.coppice.schemas.AgentPresent;
import io.coppice.schemas.CloseReason;
import io.coppice.schemas.ContentDigest;
import io.coppice.schemas.ContributorsNamed;
import io.coppice.schemas.LedgerEntry;
import io.coppice.schemas.MetricEntry;
import io.coppice.schemas.Topic;
import io.coppice.schemas.TopicCatalogue.Sizing;
import io.coppice.schemas.keys.KeyFile;
import io.coppice.testing.Definitions;
import io.coppice.testing.FreePorts;
import io.micrometer.core.instrument.simple.SimpleMeterRegistry;
import java.io.File;
import java.io.IOException;
import java.nio.ByteBuffer;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.time.Instant;
import java.util.ArrayList;
import java.util.Collections;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.Random;
import java.util.concurrent.Callable;
import java.util.concurrent.CancellationException;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.Executors;
import java.util.concurrent.atomic.AtomicBoolean;
import java.util.concurrent.atomic.AtomicInteger;
import java.util.concurrent.locks.LockSupport;
import java.util.function.Consumer;
import java.util.stream.Collectors;
import org.apache.kafka.clients.admin.Admin;
import org.apache.kafka.clients.admin.RecordsToDelete;
import org.apache.kafka.common.TopicPartition;
import org.apache.kafka.common.utils.Utils;
import org.junit.jupiter.api.AfterAll;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.BeforeAll;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;

/** What a partner's link carries, and what happens when it breaks. */
@Tag("platform")
class ThinLinkTest {

  private static final AtomicInteger NAMES = new AtomicInteger();

  @TempDir private static Path directory;
  private static EmbeddedCluster cluster;
  private static EventLog kafka;
  private static Coalition coalition;
  private static volatile RelayServer relay;

  /** The name of the partner, and of its run. */
  private final String name = "thin-" + NAMES.incrementAndGet();

  private final Random random = new Random(1);
  @TempDir private Path home;
  private BadLink link;
  private EventLog log;

  @BeforeAll
  static void open() throws Exception {
    cluster = EmbeddedCluster.startTemporary(new Sizing(2, 1, Optional.empty()));
    kafka = EventLog.of(cluster.config());
    coalition = Coalition.in(directory.resolve("coalition"), "localhost:" + FreePorts.next());
    startRelay();
  }

  private static void startRelay() {
    var endpoint = RelayServer.Endpoint.open(coalition, coalition.address().getPort());
    relay = new RelayServer(kafka, coalition.partners(), endpoint, new SimpleMeterRegistry());
  }

  @AfterAll
  static void close() {
    relay.close();
    cluster.close();
  }

  @BeforeEach
  void join() throws Exception {
    kafka.define(Definitions.run(name).build(), _ -> List.of(), _ -> {});
    link = new BadLink(coalition.address().getPort());
    Invitation invitation = coalition.invite(name);
    Path key = home.resolve("partner.pem");
    Membership member =
        new Membership(
            invitation.address(), name, key, invitation.certificate(), Optional.of(link.address()));
    invitation.redeem(member, Voucher.agentOf(name, KeyFile.create(key)));
    log = EventLog.of(member.cluster());
  }

  @AfterEach
  void leave() throws IOException {
    link.close();
  }

  /** Writes values to all partitions in turn. Returns their digests. */
  private List<ByteBuffer> append(Topic topic, String run, int count, int bytes) {
    List<ByteBuffer> digests = new ArrayList<>();
    try (RecordSink sink = kafka.transport().sink("operator", Optional.empty())) {
      sink.begin();
      for (int shard = 0; shard < count; shard++) {
        byte[] value = new byte[bytes];
        random.nextBytes(value);
        sink.send(new Place(topic, shard % sink.partitions(topic)), run + "/" + shard, value);
        digests.add(ContentDigest.ofBytes(ByteBuffer.wrap(value)));
      }
      sink.commit();
    }
    while (!read(kafka, run, reader -> reader.followFromStart(topic)).containsAll(digests)) {
      Thread.onSpinWait(); // a commit returns before its records are visible
    }
    return digests;
  }

  private List<ByteBuffer> read(Topic topic) {
    return read(log, name, reader -> reader.followFromStart(topic));
  }

  private static List<ByteBuffer> read(EventLog from, String run, Consumer<LogReader> follow) {
    List<Entry> entries = new ArrayList<>();
    try (LogReader reader = from.reader(run)) {
      follow.accept(reader);
      EventLog.readToEnd(reader, entries::add);
    }
    return entries.stream().map(e -> ContentDigest.ofBytes(ByteBuffer.wrap(e.value()))).toList();
  }

  private void upload(int bytes, Consumer<TransactionalWriter> begin) {
    try (TransactionalWriter writer = log.writer("any", name)) {
      begin.accept(writer);
      writer.sendMetric(log.serdes(), new AgentPresent(name, text(bytes)));
      writer.commit();
    }
  }

  private static String text(int bytes) {
    return new Random(2)
        .ints(bytes, 'a', 'z')
        .mapToObj(Character::toString)
        .collect(Collectors.joining());
  }

  private void assertUploadedOnce(int bytes) {
    MetricEntry sent = new MetricEntry(name, new AgentPresent(name, text(bytes)));
    byte[] value = kafka.serdes().metrics.serialize(kafka.cluster().name(Topic.METRICS), sent);
    while (read(Topic.METRICS).isEmpty()) {
      Thread.onSpinWait();
    }
    assertThat(read(Topic.METRICS)).containsExactly(ContentDigest.ofBytes(ByteBuffer.wrap(value)));
  }

  @ParameterizedTest
  @CsvSource({"UPDATES, 3, 500000", "AGGREGATES, 300, 5000", "AGGREGATES, 1500, 1000"})
  void downloadResumes(Topic topic, int count, int bytes) {
    List<ByteBuffer> written = append(topic, name, count, bytes);
    link.cutEvery = 300_000;
    link.beforeCut =
        () -> LockSupport.parkNanos(300_000_000); // on a thin link, the client keeps up
    assertThat(read(topic)).containsExactlyInAnyOrderElementsOf(written);
    assertThat(link.down).hasValueBetween(1_500_000, 1_875_000);
  }

  @Test
  void silenceEndsARequestAndKeepsWhatHasArrived() {
    List<ByteBuffer> written = append(Topic.AGGREGATES, name, 1, 500_000);
    link.cutEvery = 300_000;
    link.isSilent = true;
    assertThat(read(Topic.AGGREGATES)).isEqualTo(written);
    assertThat(link.down).hasValueBetween(500_000, 560_000);
  }

  @Test
  void uploadResumesAndIsNotDownloadedAgain() {
    link.cutEvery = 100_000;
    upload(250_000, TransactionalWriter::begin);
    assertUploadedOnce(250_000);
    assertThat(link.cuts).hasValueGreaterThan(1);
    assertThat(link.down).hasValueLessThan(100_000);
  }

  @Test
  void uploadEndsWhenItsRoundCloses() {
    link.cutEvery = 100_000;
    link.beforeCut =
        () -> {
          link.cutEvery = Long.MAX_VALUE;
          try (var writer = kafka.writer("coordinator", name);
              LogReader reader = log.reader(name)) {
            reader.followSince(List.of(Topic.ROUNDS), RecordSource.END);
            var named = new ContributorsNamed(7, CloseReason.DEADLINE, List.of(), Instant.now());
            writer.begin();
            writer.sendByRun(
                Topic.ROUNDS, kafka.serdes().rounds, name, new LedgerEntry(name, named));
            writer.commit();
            reader.poll(Duration.ofMinutes(1)); // until the relay knows it
          }
        };
    assertThatThrownBy(() -> upload(900_000, writer -> writer.beginUpdate(7, () -> false)))
        .isInstanceOf(CancellationException.class)
        .hasMessage("Round 7 of run %s takes no more updates.", name);
    assertThat(link.up).hasValueLessThan(300_000);
    assertThatThrownBy(() -> upload(10, writer -> writer.beginUpdate(8, () -> true)))
        .isInstanceOf(CancellationException.class);
    upload(50_000, writer -> writer.beginUpdate(8, () -> false));
    assertUploadedOnce(50_000);
  }

  @Test
  void ownerHearsOnceThatTheConnectionIsBack() {
    RelayTransport way = RelayTransport.of(log.cluster());
    List<String> told = new ArrayList<>();
    way.onProgress(told::add);
    way.onReconnection(told::add);
    way.check();
    relay.close();
    try {
      assertThatThrownBy(way::check).hasMessageContaining("does not answer");
    } finally {
      startRelay();
    }

    way.partners();
    way.partners();

    assertThat(told).containsExactly("The connection to " + coalition.address() + " is back.");
  }

  @Test
  void uploadOutlastsARestartOfTheRelay() {
    link.cutEvery = 100_000;
    link.beforeCut =
        () -> {
          link.cutEvery = Long.MAX_VALUE;
          relay.close();
          startRelay();
        };
    upload(250_000, TransactionalWriter::begin);
    assertUploadedOnce(250_000);
  }

  @Test
  void readersShareOneDownloadOfTheirRunOnly() throws Exception {
    List<ByteBuffer> written = append(Topic.UPDATES, name, 2, 300_000);
    append(Topic.UPDATES, name + "-other", 2, 300_000);
    Callable<List<ByteBuffer>> reading = () -> read(Topic.UPDATES);
    try (var threads = Executors.newVirtualThreadPerTaskExecutor()) {
      for (var found : threads.invokeAll(Collections.nCopies(3, reading))) {
        assertThat(found.get()).containsExactlyInAnyOrderElementsOf(written);
      }
    }
    assertThat(reading.call()).containsExactlyInAnyOrderElementsOf(written);
    assertThat(link.down).hasValueBetween(600_000, 660_000);
  }

  @Test
  void idleReadersShareOneRequestAndStillHearOfEverything() throws Exception {
    RelayTransport way = RelayTransport.of(log.cluster());
    AtomicBoolean stopped = new AtomicBoolean();
    Thread.ofVirtual()
        .start(
            () -> {
              while (!stopped.get()) {
                way.awaitNews(stopped::get);
              }
            });
    try (LogReader reader = log.reader()) {
      Thread.sleep(3000); // this partner and its run are still news
      reader.followSince(List.of(Topic.RUNS), RecordSource.END);
      long news = way.news();
      var poll = CompletableFuture.supplyAsync(() -> reader.poll(Duration.ofMinutes(5)));
      Thread.sleep(Duration.ofSeconds(Wire.MAX_WAIT_SECONDS + 3));
      assertThat(poll).isNotDone();
      assertThat(way.news()).isEqualTo(news);
      coalition.invite("newcomer");
      assertThat(poll.get()).isEmpty();
      news = way.news();
      kafka.define(Definitions.run("awaited").build(), _ -> List.of(), _ -> {});
      while (way.news() == news) {
        Thread.sleep(10);
      }
    } finally {
      stopped.set(true);
    }
  }

  @Test
  void theLedgerTravelsOnceUntilItIsForgotten() {
    append(Topic.ROUNDS, name, 200, 1000); // too small for the cache on disk
    EventLog shared = log.sharingLedger();
    try (LogReader staying = shared.follower()) {
      staying.followFromStart(Topic.ROUNDS);
      for (int reader = 0; reader < 3; reader++) {
        assertThat(ledgerEntries(shared)).isEqualTo(200);
      }
      assertThat(link.down).hasValueBetween(200_000, 280_000);

      shared.ledger().orElseThrow().forget();
      assertThat(ledgerEntries(shared)).isEqualTo(200);
      assertThat(link.down).hasValueGreaterThan(400_000);
    }
  }

  private long ledgerEntries(EventLog from) {
    List<Entry> entries = new ArrayList<>();
    try (LogReader reader = from.reader(name)) {
      reader.followFromStart(Topic.ROUNDS);
      EventLog.readToEnd(reader, entries::add);
    }
    return entries.stream().filter(entry -> entry.key().startsWith(name + "/")).count();
  }

  @Test
  void onlyTheNewestCheckpointTravels() {
    append(Topic.CHECKPOINTS, name, 3, 100_000);
    List<ByteBuffer> newest = append(Topic.CHECKPOINTS, name, 3, 100_000);
    assertThat(read(log, name, reader -> reader.followNewest(Topic.CHECKPOINTS, 0)))
        .containsExactlyInAnyOrderElementsOf(newest);
    assertThat(link.down).hasValueLessThan(350_000);
  }

  @Test
  void staleShardsOfALargerCheckpointDoNotTravel() {
    int partitions;
    try (LogReader reader = kafka.reader(name)) {
      partitions = reader.partitions(Topic.CHECKPOINTS);
    }
    append(Topic.CHECKPOINTS, name, 11 * partitions, 10);
    append(Topic.CHECKPOINTS, name, 2 * partitions, 10);
    List<ByteBuffer> newest = append(Topic.CHECKPOINTS, name, partitions, 10);
    assertThat(read(log, name, reader -> reader.followNewest(Topic.CHECKPOINTS, 0)))
        .containsExactlyInAnyOrderElementsOf(newest);
  }

  @Test
  void cacheMayBeDamagedDeletedOrUnwritable() throws IOException {
    List<ByteBuffer> written = append(Topic.AGGREGATES, name, 4, 5000);
    read(Topic.AGGREGATES);
    Path cache = home.resolve("record-cache");
    File[] files = cache.toFile().listFiles();
    for (int f = 0; f < 4; f++) {
      Files.write(files[f].toPath(), new byte[f * 2500]);
    }
    assertThat(read(Topic.AGGREGATES)).containsExactlyInAnyOrderElementsOf(written);
    Utils.delete(cache.toFile());
    assertThat(read(Topic.AGGREGATES)).containsExactlyInAnyOrderElementsOf(written);
    Utils.delete(cache.toFile());
    Files.createFile(cache);
    assertThat(read(Topic.AGGREGATES)).containsExactlyInAnyOrderElementsOf(written);
  }

  @Test
  void recordsThatAreArchivedDuringADownloadAreGoneDespiteTheCache() throws Exception {
    append(Topic.UPDATES, name, 1, 5000);
    assertThat(read(Topic.UPDATES)).hasSize(1);
    append(Topic.UPDATES, name, 1, 500_000);
    // A later run pushes them out of the relay's memory.
    append(Topic.UPDATES, "later", 1, 9_000_000);
    List<ByteBuffer> newest = append(Topic.UPDATES, "newest", 1, 100);
    assertThat(read(log, "newest", reader -> reader.followFromStart(Topic.UPDATES)))
        .isEqualTo(newest);
    try (Admin admin = Admin.create(kafka.cluster().kafka())) {
      var all =
          Map.of(
              new TopicPartition(kafka.cluster().name(Topic.UPDATES), 0),
              RecordsToDelete.beforeOffset(-1));
      link.cutEvery = 200_000;
      link.beforeCut =
          () -> admin.deleteRecords(all).all().toCompletionStage().toCompletableFuture().join();
      assertThat(read(Topic.UPDATES)).hasSizeLessThan(2);
    }
    assertThat(read(Topic.UPDATES)).isEmpty();
  }
}
