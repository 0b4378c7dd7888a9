package io.coppice.system;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.fail;

import io.coppice.audit.RunVerifier;
import io.coppice.audit.Verification;
import io.coppice.audit.records.MemoryEvidence;
import io.coppice.protocol.RunDefinition;
import io.coppice.protocol.log.LogRecord;
import io.coppice.run.TrainingPlan;
import io.coppice.schemas.AgentAccepted;
import io.coppice.schemas.CheckpointShard;
import io.coppice.schemas.ContentDigest;
import io.coppice.schemas.LogKeys;
import io.coppice.schemas.LogSerdes;
import io.coppice.schemas.Participation;
import io.coppice.schemas.RecordMutator;
import io.coppice.schemas.RecordMutator.Mutant;
import io.coppice.schemas.RecordMutator.Raw;
import io.coppice.schemas.RecordSerde;
import io.coppice.schemas.RunAction;
import io.coppice.schemas.RunCommand;
import io.coppice.schemas.Topic;
import io.coppice.schemas.TrainingRun;
import io.coppice.schemas.UpdateShard;
import io.coppice.testing.Definitions;
import io.coppice.testing.Fuzzing;
import io.coppice.testing.Partners;
import java.nio.ByteBuffer;
import java.nio.charset.StandardCharsets;
import java.nio.file.Path;
import java.security.KeyPair;
import java.util.ArrayList;
import java.util.EnumMap;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.OptionalInt;
import java.util.Random;
import java.util.Set;
import org.apache.avro.specific.SpecificRecord;
import org.apache.kafka.common.errors.SerializationException;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.extension.ExtendWith;
import org.junit.jupiter.api.io.TempDir;

/**
 * Replaces single records of a real run by mutants, while the run's seal is known. The verifier
 * never fails, and reports every mutant that could have an effect.
 */
@Tag("slow")
@ExtendWith(SharedCluster.class)
@Tag("random")
class VerifierMutantsTest {

  private static final int MUTANTS = 100 * Fuzzing.SCALE;
  private static final String[] AGENTS = {"agent-0", "agent-1", "agent-2"};

  /** Topics that the trained model does not depend on. */
  private static final Set<Topic> NO_EVIDENCE = Set.of(Topic.AGENTS, Topic.METRICS, Topic.REJECTS);

  private final Map<Topic, List<LogRecord>> records = new EnumMap<>(Topic.class);
  private final Map<String, KeyPair> keys = new HashMap<>();
  private final List<String> missed = new ArrayList<>();
  private LocalCluster cluster;
  private TrainingPlan run;
  private MemoryEvidence original;
  private RunVerifier.Options sealed;

  @BeforeEach
  void open(LocalCluster shared) {
    cluster = shared;
  }

  @AfterEach
  void tidyUp() throws InterruptedException {
    cluster.tidyUp();
  }

  @Test
  void reportsEveryHarmfulMutantOfAnOpenRun() throws Exception {
    train(draft("open").build());
    assertThat(reportedMutants()).isGreaterThan(MUTANTS / 2);
  }

  @Test
  void reportsEveryHarmfulMutantOfAPrivateRun(@TempDir Path memory) throws Exception {
    Partners partners = new Partners("east", "north", "west");
    partners.names().forEach(name -> keys.put(name, partners.key(name)));
    cluster.startKeepers(partners, memory);
    train(cluster.makePrivate(draft("private"), partners, AGENTS));
    assertThat(reportedMutants()).isGreaterThan(MUTANTS / 2);
  }

  @Test
  void reportsEveryHarmfulMutantOfALargeRun() throws Exception {
    TrainingRun.Builder large = draft("large");
    large.getParticipation().setExpectedAgents(RunDefinition.LARGE_AGENTS);
    train(large.build());
    assertThat(reportedMutants()).isGreaterThan(MUTANTS / 2);
  }

  private static TrainingRun.Builder draft(String id) {
    return TestRuns.tiny(id, 4, new Participation(3, 3, Definitions.NO_DEADLINE, null));
  }

  private void train(TrainingRun definition) throws Exception {
    run = cluster.define(definition);
    for (String agent : AGENTS) {
      keys.put(agent, cluster.keys(agent));
      cluster.startAgent(run, agent);
    }
    if (run.isLarge()) {
      cluster.await(run, "all have joined", log -> log.events(AgentAccepted.class).size() == 3);
      cluster.kafka().command(run.id(), RunAction.RESUME, "", "");
    }
    cluster.finish(run);
    original = cluster.evidence(run);
    for (Topic topic : Topic.values()) {
      if (!topic.isInternal() && !original.all(topic).isEmpty()) {
        records.put(topic, original.all(topic));
      }
    }
    sealed = new RunVerifier.Options(OptionalInt.empty(), Optional.of(original.verify().head()), 1);
    assertThat(original.verify(sealed).violation()).isEmpty();
  }

  /** Not in parallel: mutants share the records, and Avro moves a buffer while it copies it. */
  private int reportedMutants() {
    LogSerdes serdes = cluster.serdes();
    Random random = new Random(Fuzzing.SEED);
    RecordMutator mutator =
        new RecordMutator(
            serdes,
            TestCluster.SHARD_PARTITIONS,
            List.of(run.id(), "agent-0", "other"),
            keys,
            Fuzzing.SEED);
    List<Topic> topics = List.copyOf(records.keySet());
    int reported = 0;
    for (int i = 0; i < MUTANTS; i++) {
      List<LogRecord> of = records.get(topics.get(random.nextInt(topics.size())));
      LogRecord record = of.get(random.nextInt(of.size()));
      Raw raw = raw(serdes, record);
      Mutant mutant = mutator.mutate(raw);
      if (isReported(record, raw, mutant)) {
        reported++;
      }
    }
    assertThat(missed).as("harmful mutants that verify").isEmpty();
    return reported;
  }

  private boolean isReported(LogRecord record, Raw raw, Mutant mutant) {
    String what = record.position() + " " + mutant.kind() + " " + mutant.change();
    MemoryEvidence log = original.copy();
    LogRecord inserted = decode(record, mutant.raw());
    replace(log, record, inserted);
    Verification verification;
    try {
      if (log.find(Optional.of(run.id())).isEmpty()) {
        return true; // the run no longer exists
      }
      verification = log.verify(sealed);
    } catch (InterruptedException | RuntimeException | Error e) {
      return fail(what, e);
    }
    if (verification.violation().isPresent()) {
      return true;
    }
    boolean harmless =
        mutant.raw().isIdenticalTo(raw)
            || NO_EVIDENCE.contains(record.topic())
            || sameContent(record, inserted)
            || isSameDefinitionElsewhere(record, inserted)
            || isMissingCheckpoint(inserted)
            || differsOnlyInHints(record, inserted)
            || hasOnlyOtherPositions(record, inserted);
    if (!harmless) {
      missed.add(what);
    }
    return false;
  }

  /**
   * A mutant with changed bytes or another place may still be the same record of the same run and
   * partition.
   */
  private boolean sameContent(LogRecord record, LogRecord inserted) {
    return inserted.partition() == record.partition()
        && LogKeys.isOfRun(inserted.key(), run.id())
        && record.value().equals(inserted.value());
  }

  /** No decision depends on the issuer's clock, or on the optional copy of a signature. */
  private static boolean differsOnlyInHints(LogRecord record, LogRecord inserted) {
    return switch (inserted.value()) {
      case RunCommand after when record.value() instanceof RunCommand before ->
          before.equals(RunCommand.newBuilder(after).setIssuedAt(before.getIssuedAt()).build());
      case UpdateShard after when record.value() instanceof UpdateShard before ->
          before.getSigned() != null
              && before.equals(UpdateShard.newBuilder(after).setSigned(before.getSigned()).build());
      case null, default -> false;
    };
  }

  /** Readers look for definitions in all partitions. */
  private static boolean isSameDefinitionElsewhere(LogRecord record, LogRecord inserted) {
    return record.topic() == Topic.RUNS && record.value().equals(inserted.value());
  }

  /** Checkpoints are compacted, so a missing one is no violation. */
  private boolean isMissingCheckpoint(LogRecord inserted) {
    return inserted.topic() == Topic.CHECKPOINTS && !isInRun(inserted);
  }

  /** A position in the aggregates may be too early. After the last round, it may be anything. */
  private static boolean hasOnlyOtherPositions(LogRecord record, LogRecord inserted) {
    return record.value() instanceof CheckpointShard before
        && inserted.value() instanceof CheckpointShard after
        && inserted.partition() == record.partition()
        && after.getDigest().equals(ContentDigest.of(after))
        && before.equals(
            CheckpointShard.newBuilder(after)
                .setAggregatePositions(before.getAggregatePositions())
                .setDigest(before.getDigest())
                .build());
  }

  private boolean isInRun(LogRecord record) {
    return LogKeys.isOfRun(record.key(), run.id())
        && record.partition() < original.partitions(record.topic());
  }

  private Raw raw(LogSerdes serdes, LogRecord record) {
    return new Raw(
        record.topic(),
        record.partition(),
        record.key().getBytes(StandardCharsets.UTF_8),
        serialize(serdes, record));
  }

  @SuppressWarnings("unchecked")
  private byte[] serialize(LogSerdes serdes, LogRecord record) {
    return ((RecordSerde<SpecificRecord>) serdes.of(record.topic()))
        .serialize(cluster.config().name(record.topic()), record.value());
  }

  private LogRecord decode(LogRecord place, Raw raw) {
    SpecificRecord value = null;
    String fault = null;
    try {
      value = cluster.serdes().of(place.topic()).deserialize(place.topic().suffix(), raw.value());
    } catch (SerializationException e) {
      fault = e.getMessage();
    }
    return new LogRecord(
        place.topic(),
        raw.partition(),
        place.offset(),
        place.timestamp(),
        raw.key() == null ? null : new String(raw.key(), StandardCharsets.UTF_8),
        value,
        fault,
        raw.value() == null ? 0 : raw.value().length,
        fault == null ? null : ByteBuffer.wrap(raw.value()));
  }

  private void replace(MemoryEvidence log, LogRecord record, LogRecord inserted) {
    log.remove(record);
    if (isInRun(inserted)) {
      log.put(inserted);
    }
  }
}
