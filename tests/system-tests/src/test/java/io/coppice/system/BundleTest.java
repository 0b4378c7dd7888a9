package io.coppice.system;

import static org.assertj.core.api.Assertions.assertThat;

import io.coppice.audit.RoundReader;
import io.coppice.audit.RunVerifier;
import io.coppice.audit.Verification;
import io.coppice.audit.bundle.BundleEvidence;
import io.coppice.audit.bundle.BundleFile;
import io.coppice.audit.bundle.BundleManifest;
import io.coppice.audit.bundle.BundleWriter;
import io.coppice.protocol.RunDefinition;
import io.coppice.protocol.log.EvidenceSource;
import io.coppice.protocol.log.KafkaEvidence;
import io.coppice.protocol.log.LogRecord;
import io.coppice.protocol.log.RecordCursor;
import io.coppice.run.TrainingPlan;
import io.coppice.schemas.AggregateShard;
import io.coppice.schemas.LogKeys;
import io.coppice.schemas.Participation;
import io.coppice.schemas.RunAccepted;
import io.coppice.schemas.RunAction;
import io.coppice.schemas.RunFinished;
import io.coppice.schemas.ShardKind;
import io.coppice.schemas.Topic;
import io.coppice.schemas.TrainingRun;
import io.coppice.testing.Definitions;
import java.nio.ByteBuffer;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.HexFormat;
import java.util.List;
import java.util.Optional;
import java.util.stream.IntStream;
import org.apache.avro.file.DataFileReader;
import org.apache.avro.generic.GenericDatumReader;
import org.apache.avro.generic.GenericRecord;
import org.apache.kafka.clients.producer.KafkaProducer;
import org.apache.kafka.clients.producer.ProducerRecord;
import org.apache.kafka.common.serialization.ByteArraySerializer;
import org.apache.kafka.common.serialization.StringSerializer;
import org.junit.jupiter.api.BeforeAll;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.extension.ExtendWith;
import org.junit.jupiter.api.io.TempDir;

/** Exports runs of the whole cluster as bundles, and compares them. */
@Tag("variants")
@ExtendWith(SharedCluster.class)
class BundleTest {

  private static final int ROUNDS = 4;

  /** Two agents, because a sum of two numbers is the same in either order. */
  private static final Participation BOTH = new Participation(2, 2, Definitions.NO_DEADLINE, null);

  /** Only networks from a file have models, and only large runs have the others. */
  private static final List<Topic> UNUSED = List.of(Topic.MODELS, Topic.ROSTERS, Topic.SUMMANDS);

  @TempDir private Path directory;

  private static LocalCluster cluster;
  private static RunLog original;
  private static EvidenceSource log;

  @BeforeAll
  static void start(LocalCluster shared) throws Exception {
    cluster = shared;
    original = train(TestRuns.tiny("original", ROUNDS, BOTH).build());
  }

  private static RunLog train(TrainingRun definition) throws Exception {
    TrainingPlan run = cluster.define(definition);
    cluster.await(run, "the run is accepted", l -> !l.events(RunAccepted.class).isEmpty());
    for (RunAction action : List.of(RunAction.STOP, RunAction.RESUME)) {
      cluster.kafka().command(run.id(), action, "a break", "ann@desk");
    }
    cluster.startAgent(run, "agent-0");
    cluster.startAgent(run, "agent-1");
    RunLog trained = cluster.finish(run);
    log = new KafkaEvidence(cluster.kafka());
    return trained;
  }

  private BundleManifest export(EvidenceSource source, TrainingPlan run, String name)
      throws Exception {
    List<Double> fractions = new ArrayList<>();
    BundleManifest manifest =
        new BundleWriter(source, "a test", "0").write(run, directory.resolve(name), fractions::add);
    assertThat(fractions).isSorted().endsWith(1.0).allMatch(f -> f >= 0 && f <= 1);
    return manifest;
  }

  private static List<LogRecord> records(EvidenceSource source, TrainingPlan run, Topic topic) {
    List<LogRecord> records = new ArrayList<>();
    for (int p = 0; p < source.partitions(topic); p++) {
      try (RecordCursor cursor = source.read(run, topic, p)) {
        for (var next = cursor.next(); next.isPresent(); next = cursor.next()) {
          records.add(next.get());
        }
      }
    }
    return records;
  }

  @Test
  void bundleHoldsTheRecordsOfTheLog() throws Exception {
    TrainingPlan run = original.run();
    writeWhatCannotBeDecoded(run);

    BundleManifest manifest = export(log, run, "bundle");

    RunFinished seal = original.events(RunFinished.class).getFirst();
    assertThat(manifest.ledger().orElseThrow().finished()).isTrue();
    assertThat(manifest.ledger().get().digest())
        .isEqualTo(HexFormat.of().formatHex(seal.getDigest().array()));
    try (BundleEvidence bundle = BundleEvidence.open(directory.resolve("bundle"))) {
      assertThat(bundle.checkFiles(f -> {})).isEmpty();
      assertThat(bundle.find(Optional.empty())).contains(run);
      assertThat(verify(bundle, run).violation()).isEmpty();
      for (Topic topic : Topic.values()) {
        if (!topic.isInternal()) {
          List<LogRecord> expected = records(log, run, topic);
          assertThat(records(bundle, run, topic)).as(topic.suffix()).isEqualTo(expected);
          assertThat(expected.isEmpty())
              .as("%s is empty", topic.suffix())
              .isEqualTo(UNUSED.contains(topic));
        }
      }
      assertThat(records(bundle, run, Topic.SUBMISSIONS))
          .anyMatch(
              record ->
                  record.fault() != null
                      && record.raw().equals(ByteBuffer.wrap(new byte[] {1, 2, 3})));
    }
    avroReadsItWithoutUs(manifest);
  }

  /** Writes an undecodable record, and waits for its rejection. */
  private static void writeWhatCannotBeDecoded(TrainingPlan run) throws Exception {
    try (var producer =
        new KafkaProducer<>(
            cluster.config().kafka(), new StringSerializer(), new ByteArraySerializer())) {
      String topic = cluster.config().name(Topic.SUBMISSIONS);
      int partition = LogKeys.runPartition(run.id(), producer.partitionsFor(topic).size());
      producer.send(new ProducerRecord<>(topic, partition, run.id(), new byte[] {1, 2, 3})).get();
    }
    for (int i = 0; i < 300 && records(log, run, Topic.REJECTS).isEmpty(); i++) {
      Thread.sleep(100);
    }
  }

  private void avroReadsItWithoutUs(BundleManifest manifest) throws Exception {
    for (BundleFile file : manifest.files()) {
      try (DataFileReader<GenericRecord> reader =
          new DataFileReader<>(
              directory.resolve("bundle").resolve(file.name()).toFile(),
              new GenericDatumReader<>())) {
        long records = 0;
        for (GenericRecord entry : reader) {
          records++;
          assertThat((long) entry.get("offset")).isBetween(file.firstOffset(), file.lastOffset());
        }
        assertThat(records).isEqualTo(file.records());
      }
    }
  }

  @Test
  void runsWithTheSameDefinitionAreEqual() throws Exception {
    RunLog again = train(TestRuns.tiny("again", ROUNDS, BOTH).build());
    export(log, again.run(), "again");
    try (BundleEvidence bundle = BundleEvidence.open(directory.resolve("again"))) {
      assertThat(rounds(bundle, again.run()))
          .hasSize(ROUNDS)
          .isEqualTo(rounds(log, original.run()));
    }
  }

  @Test
  void findsAChangedValueInABundle() throws Exception {
    AggregateShard victim =
        original.aggregates().stream()
            .filter(a -> a.getRound() == 2 && a.getShard() == 3 && a.getKind() == ShardKind.DELTA)
            .findFirst()
            .orElseThrow();
    export(new OneValueChanged(log, victim, 123), original.run(), "forged");
    try (BundleEvidence forged = BundleEvidence.open(directory.resolve("forged"))) {
      assertThat(verify(forged, original.run()).violation().orElseThrow().topic())
          .isEqualTo(Topic.AGGREGATES);
      List<?> genuine = rounds(log, original.run());
      List<?> changed = rounds(forged, original.run());
      assertThat(IntStream.range(0, ROUNDS).filter(r -> !changed.get(r).equals(genuine.get(r))))
          .containsExactly(2);
    }
  }

  /** The mask, contributors and aggregates of each round, without the run's id. */
  private static List<List<?>> rounds(EvidenceSource source, TrainingPlan run) {
    List<List<?>> rounds = new ArrayList<>();
    try (RoundReader reader = new RoundReader(source, run)) {
      for (var next = reader.next(); next.isPresent(); next = reader.next()) {
        RoundReader.Round round = next.get();
        rounds.add(
            List.of(
                round.mask().getLayers(),
                round.closed().getContributors().stream()
                    .map(contributor -> List.of(contributor.getAgentId(), contributor.getWeight()))
                    .toList(),
                round.deltas().stream().map(AggregateShard::getValues).toList(),
                round.uploads().stream().map(AggregateShard::getValues).toList()));
      }
      assertThat(reader.end()).contains("the run is finished");
    }
    return rounds;
  }

  private static Verification verify(EvidenceSource source, TrainingPlan run)
      throws InterruptedException {
    return new RunVerifier(source, run, RunVerifier.Options.all(), verdict -> {}).verify();
  }

  /**
   * A log in which the lowest bit of one value is flipped.
   *
   * @param index index of the value in the shard
   */
  private record OneValueChanged(EvidenceSource log, AggregateShard victim, int index)
      implements EvidenceSource {

    @Override
    public List<RunDefinition> runs() {
      return log.runs();
    }

    @Override
    public int partitions(Topic topic) {
      return log.partitions(topic);
    }

    @Override
    public RecordCursor read(RunDefinition run, Topic topic, int partition) {
      return readFrom(run, topic, partition, 0);
    }

    @Override
    public RecordCursor readFrom(RunDefinition run, Topic topic, int partition, long offset) {
      RecordCursor records = log.readFrom(run, topic, partition, offset);
      return new RecordCursor() {
        @Override
        public Optional<LogRecord> next() {
          return records.next().map(OneValueChanged.this::changed);
        }

        @Override
        public void close() {
          records.close();
        }
      };
    }

    private LogRecord changed(LogRecord record) {
      if (!victim.equals(record.value())) {
        return record;
      }
      AggregateShard forged = AggregateShard.newBuilder(victim).build();
      ByteBuffer values = forged.getValues();
      int at = values.position() + index * Float.BYTES;
      values.put(at, (byte) (values.get(at) ^ 1));
      return new LogRecord(
          record.topic(),
          record.partition(),
          record.offset(),
          record.timestamp(),
          record.key(),
          forged,
          null,
          record.bytes(),
          null);
    }

    @Override
    public void close() {
      // Whoever opened the log closes it.
    }
  }
}
