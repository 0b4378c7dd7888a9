package io.coppice.system;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.coppice.audit.Lineage;
import io.coppice.audit.LiveVerifier;
import io.coppice.audit.Receipt;
import io.coppice.audit.VerifiedModels;
import io.coppice.audit.records.MemoryEvidence;
import io.coppice.protocol.log.EventLog;
import io.coppice.protocol.log.KafkaEvidence;
import io.coppice.protocol.log.LogReader;
import io.coppice.protocol.log.LogRecord;
import io.coppice.protocol.log.RecordSink;
import io.coppice.protocol.log.RecordSource;
import io.coppice.protocol.log.Transport;
import io.coppice.run.TrainingPlan;
import io.coppice.schemas.AggregateShard;
import io.coppice.schemas.ContentDigest;
import io.coppice.schemas.LogKeys;
import io.coppice.schemas.MetricEntry;
import io.coppice.schemas.Participation;
import io.coppice.schemas.RecordSerde;
import io.coppice.schemas.RoundClosed;
import io.coppice.schemas.SchemaRegistry;
import io.coppice.schemas.SumReceipt;
import io.coppice.schemas.Topic;
import io.coppice.schemas.TrainingRun;
import io.coppice.testing.Definitions;
import io.coppice.testing.Partners;
import java.lang.reflect.Proxy;
import java.nio.ByteBuffer;
import java.nio.ByteOrder;
import java.nio.file.Files;
import java.nio.file.Path;
import java.security.PrivateKey;
import java.time.Duration;
import java.time.InstantSource;
import java.util.ArrayList;
import java.util.Comparator;
import java.util.List;
import java.util.Optional;
import java.util.concurrent.atomic.AtomicLong;
import java.util.function.Consumer;
import java.util.function.Function;
import java.util.function.Predicate;
import java.util.stream.Stream;
import org.apache.avro.specific.SpecificRecord;
import org.junit.jupiter.api.BeforeAll;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.extension.ExtendWith;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

/** An operator forges the sums of a real run on plain Kafka, alone or with one keeper. */
@Tag("slow")
@ExtendWith(SharedCluster.class)
class ReceiptsTest {

  private static final Partners PARTNERS = new Partners("east", "north", "west");
  private static final String[] AGENTS = {"agent-0", "agent-1", "agent-2"};

  /** The last round. No later signature can expose a forgery in it. */
  private static final int LAST = 2;

  private static LocalCluster cluster;
  private static TrainingPlan run;
  private static RoundClosed closed;
  private static MemoryEvidence genuine;

  private volatile MemoryEvidence log = genuine.copy();
  private Consumer<Topic> afterHiding = _ -> {};
  private final AtomicLong updateBytesRead = new AtomicLong();

  @BeforeAll
  static void train(LocalCluster shared, @TempDir Path memory) throws Exception {
    cluster = shared;
    TrainingRun.Builder draft =
        TestRuns.small(
            "receipts", LAST + 1, new Participation(3, 3, Definitions.NO_DEADLINE, null));
    run = cluster.define(cluster.makePrivate(draft, PARTNERS, AGENTS));
    cluster.startKeepers(PARTNERS, memory);
    Stream.of(AGENTS).forEach(agent -> cluster.startAgent(run, agent));
    closed = cluster.finish(run).closed().getLast();
    cluster.await(
        "the keepers leave",
        () ->
            run.keepers().stream()
                .allMatch(
                    name -> Files.exists(memory.resolve(name).resolve("receipts.keys.ended"))));
    cluster.tidyUp();
    try (KafkaEvidence evidence = new KafkaEvidence(cluster.kafka())) {
      genuine = new MemoryEvidence(evidence, run);
    }
  }

  @Test
  void aPartnerNeedsEitherReceiptsOrUpdatesButAnAuditNeedsUpdates() throws Exception {
    log.all(Topic.METRICS).forEach(log::remove);
    float[] recomputed = accept();

    log = genuine.copy();
    log.all(Topic.UPDATES).forEach(log::remove);
    assertThat(accept()).isEqualTo(recomputed);
    assertThat(log.verify().violation().orElseThrow())
        .hasMessageContainingAll("is missing", "or the log was damaged later");
  }

  @Test
  void aKeeperDownloadsOnlyItsOwnShards() throws Exception {
    long all = log.all(Topic.UPDATES).stream().mapToLong(LogRecord::bytes).sum();
    List<SumReceipt> signed = new ArrayList<>();
    log.all(Topic.METRICS).stream()
        .filter(record -> isReceipt(record, receipt -> receipt.getKeeper().equals("east")))
        .forEach(log::remove);

    assertThat(keep("east", signed)).isEmpty();

    assertThat(signed).hasSize(LAST + 1);
    assertThat(updateBytesRead.get()).isBetween(all / 4, all / 2);
  }

  @Test
  void aKeeperThatRestartsSignsNothingAgain() throws Exception {
    log.all(Topic.UPDATES).forEach(log::remove);
    List<SumReceipt> signed = new ArrayList<>();

    assertThat(keep("east", signed)).isEmpty();
    assertThat(signed).isEmpty();
  }

  /** A keeper starts to verify once it sees a round's deltas. Other sums may come later. */
  @Test
  void aKeeperWaitsForALateSumUnlessTheLedgerHasContinued() throws Exception {
    LogRecord late = log.all(Topic.AGGREGATES).getLast();
    log.remove(late);
    assertThat(keep("east", new ArrayList<>()).orElseThrow()).contains("shards are missing");

    log.remove(log.all(Topic.ROUNDS).getLast());
    afterHiding =
        topic -> {
          if (topic == late.topic()) {
            log = genuine.copy();
            log.remove(log.all(Topic.ROUNDS).getLast());
          }
        };
    assertThat(keep("east", new ArrayList<>())).isEmpty();
  }

  @ParameterizedTest
  @ValueSource(ints = {0, LAST})
  void nobodyAcceptsAFlippedBit(int round) throws Exception {
    forge(Topic.AGGREGATES, round, 0, values -> values.put(0, (byte) (values.get(0) ^ 1)));

    assertRefused();
    List<SumReceipt> signed = new ArrayList<>();
    for (String keeper : run.keepers()) {
      assertThat(keep(keeper, signed).orElseThrow())
          .contains("not the sum")
          .doesNotContain("has signed");
    }
    assertThat(signed).as("receipts for the other shards").hasSize(2);
  }

  /** All would skip such a round, and so agree on the next model, although their sums differ. */
  @Test
  void eachKeeperIsShownALongShardOfAnother() throws Exception {
    List<SumReceipt> signed = new ArrayList<>();
    for (int attempt = 0; attempt < 6; attempt++) {
      log = genuine.copy();
      forge(Topic.AGGREGATES, LAST, attempt % 3, values -> values.putFloat(0, 1));
      if (attempt >= 3) { // now each has signed for the log that it was shown
        signed.forEach(receipt -> replaceReceipt(receipt.getKeeper(), receipt));
      }
      assertThat(keep(run.keepers().get(attempt % 3), signed).orElseThrow())
          .contains("not the sum");
    }
    assertThat(signed).hasSize(3);
  }

  @Test
  void onlyTheCheckersOwnReceiptForThisRoundCounts() throws Exception {
    String checker = forgeLastDelta(0.01f);
    signAll(0);
    RoundClosed earlier =
        RoundClosed.newBuilder(closed).setDigest(closed.getPreviousDigest()).build();
    SumReceipt old = Receipt.sign(run, earlier, digest(), 0, checker, key(checker));
    String other = run.keepers().getFirst();

    for (SumReceipt receipt :
        List.of(
            old,
            SumReceipt.newBuilder(old).setClosed(closed.getDigest()).build(),
            Receipt.sign(run, closed, digest(), 0, checker, key(other)),
            Receipt.sign(run, closed, digest(), 0, other, key(other)),
            Receipt.sign(
                run, closed, digest(), 0, "agent-0", cluster.keys("agent-0").getPrivate()))) {
      replaceReceipt(checker, receipt);
      assertRefused();
    }
  }

  @ParameterizedTest
  @ValueSource(floats = {Float.NaN, Float.NEGATIVE_INFINITY, 3, Float.MIN_VALUE})
  void aKeeperCannotSignForValuesThatNoSumHas(float value) {
    forgeLastDelta(value);
    signAll(0);

    assertRefused();
  }

  @Test
  void aKeeperCannotCallGoodShardsVoid() {
    forgeLastDelta(0.01f);
    signAll(1);

    assertRefused();
  }

  @Test
  void aWrongShardGetsPastTheOtherKeepersButTheAuditNamesItsSigner() throws Exception {
    String checker = forgeLastDelta(0.01f);
    signAll(0);

    assertThat(keep(run.keepers().getFirst(), new ArrayList<>())).isEmpty();
    assertThat(log.verify().violation().orElseThrow())
        .hasMessageContainingAll("not the sum", "Keeper " + checker + " has signed for this sum");
  }

  @Test
  void theAuditNamesASignerWhoseSumPointsToNoUpdate() throws Exception {
    AggregateShard sum = forge(Topic.AGGREGATES, LAST, 0, _ -> {});
    sum.getContributions().getLast().setOffset(Integer.MAX_VALUE);
    sum.setDigest(ContentDigest.of(sum));
    signAll(0);

    assertThat(log.verify().violation().orElseThrow())
        .hasMessageContainingAll(
            "is missing", "Keeper " + Receipt.checker(closed, sum) + " has signed");
  }

  // Readers

  private float[] accept() throws InterruptedException {
    return Lineage.replay(log, run, LAST, Optional.empty(), Lineage.Updates.UNSIGNED, 1)
        .model()
        .weights()
        .dense();
  }

  private void assertRefused() {
    assertThatThrownBy(() -> accept()).hasMessageContaining("not the sum");
  }

  /** Verifies the whole run as a keeper. It reads from the broker, but is shown {@link #log}. */
  private Optional<String> keep(String name, List<SumReceipt> signed) throws InterruptedException {
    EventLog real = cluster.kafka();
    EventLog shown =
        new EventLog(real.cluster(), new Forging(real.transport(), this::show), real.serdes());
    var keeper =
        new LiveVerifier.Keeper(name, key(name), signed::add, InstantSource.system(), () -> false);
    try (var verifier = new LiveVerifier(shown, run, VerifiedModels.NONE, Optional.of(keeper))) {
      return verifier.verifyBefore(LAST + 1, /* waits= */ false);
    }
  }

  private Optional<LogReader.Entry> show(LogReader.Entry real) {
    Topic topic = real.topic();
    if (topic == Topic.UPDATES) {
      updateBytesRead.addAndGet(real.value().length);
    }
    Optional<LogRecord> shown =
        log.readFrom(run, topic, real.partition(), real.offset())
            .next()
            .filter(record -> record.offset() == real.offset());
    if (shown.isEmpty() && LogKeys.isOfRun(real.key(), run.id())) {
      afterHiding.accept(topic);
    }
    return shown
        .map(record -> encode(topic, record.value()))
        .map(
            value ->
                new LogReader.Entry(
                    topic, real.partition(), real.offset(), real.timestamp(), real.key(), value));
  }

  @SuppressWarnings("unchecked") // the value was read from the same topic
  private static byte[] encode(Topic topic, SpecificRecord value) {
    var serde = (RecordSerde<SpecificRecord>) cluster.serdes().of(topic);
    return serde.serialize(cluster.kafka().cluster().name(topic), value);
  }

  // Forgeries

  private AggregateShard forge(Topic topic, int round, int shard, Consumer<ByteBuffer> change) {
    Predicate<AggregateShard> isChosen = sum -> sum.getRound() == round && sum.getShard() == shard;
    log.change(
        log.first(topic, AggregateShard.class, isChosen),
        AggregateShard.class,
        sum -> {
          change.accept(sum.getValues().slice().order(ByteOrder.LITTLE_ENDIAN));
          sum.setDigest(ContentDigest.of(sum));
          return sum;
        });
    return (AggregateShard) log.first(topic, AggregateShard.class, isChosen).value();
  }

  /** Returns the keeper who checks the forged shard. That is not the first keeper. */
  private String forgeLastDelta(float value) {
    return Receipt.checker(
        closed, forge(Topic.AGGREGATES, LAST, 0, values -> values.putFloat(0, value)));
  }

  private ByteBuffer digest() {
    return ContentDigest.ofAll(
        Stream.of(Topic.AGGREGATES, Topic.IMPORTANCE)
            .flatMap(topic -> log.all(topic).stream())
            .map(record -> (AggregateShard) record.value())
            .filter(sum -> sum.getRound() == LAST)
            .sorted(
                Comparator.comparing(AggregateShard::getKind)
                    .thenComparing(AggregateShard::getShard))
            .map(AggregateShard::getDigest)
            .toList());
  }

  private void signAll(int voided) {
    run.keepers()
        .forEach(
            name ->
                replaceReceipt(name, Receipt.sign(run, closed, digest(), voided, name, key(name))));
  }

  private void replaceReceipt(String keeper, SumReceipt other) {
    genuine.all(Topic.METRICS).stream()
        .filter(
            record ->
                isReceipt(
                    record,
                    receipt -> receipt.getRound() == LAST && receipt.getKeeper().equals(keeper)))
        .forEach(record -> log.put(record, new MetricEntry(run.id(), other)));
  }

  private static boolean isReceipt(LogRecord record, Predicate<SumReceipt> which) {
    return ((MetricEntry) record.value()).getEvent() instanceof SumReceipt receipt
        && which.test(receipt);
  }

  private static PrivateKey key(String keeper) {
    return PARTNERS.key(keeper).getPrivate();
  }

  /** An operator who changes or withholds records on their way to one reader. */
  private record Forging(Transport real, Function<LogReader.Entry, Optional<LogReader.Entry>> view)
      implements Transport {

    @Override
    public RecordSource source() {
      RecordSource source = real.source();
      return (RecordSource)
          Proxy.newProxyInstance(
              RecordSource.class.getClassLoader(),
              new Class<?>[] {RecordSource.class},
              (_, method, arguments) -> {
                Object result = method.invoke(source, arguments);
                return result instanceof RecordSource.Fetched(var entries, var next, long lag)
                    ? new RecordSource.Fetched(
                        entries.stream().map(view).flatMap(Optional::stream).toList(), next, lag)
                    : result;
              });
    }

    @Override
    public RecordSink sink(String id, Optional<Duration> longest) {
      return real.sink(id, longest);
    }

    @Override
    public SchemaRegistry registry() {
      return real.registry();
    }
  }
}
