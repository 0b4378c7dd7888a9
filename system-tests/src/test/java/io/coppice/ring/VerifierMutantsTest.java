package io.coppice.ring;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.fail;

import io.coppice.audit.RunVerifier;
import io.coppice.audit.UnusableCheckpointException;
import io.coppice.audit.Verification;
import io.coppice.audit.records.MemoryEvidence;
import io.coppice.run.RunDefinition;
import io.coppice.run.log.LogRecord;
import io.coppice.schemas.CheckpointShard;
import io.coppice.schemas.LogKeys;
import io.coppice.schemas.LogSerdes;
import io.coppice.schemas.Participation;
import io.coppice.schemas.RecordMutator;
import io.coppice.schemas.RecordMutator.Mutant;
import io.coppice.schemas.RecordMutator.Raw;
import io.coppice.schemas.RecordSerde;
import io.coppice.schemas.Topic;
import io.coppice.testing.Definitions;
import java.nio.charset.StandardCharsets;
import java.security.KeyPair;
import java.util.EnumMap;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.OptionalInt;
import java.util.Random;
import java.util.Set;
import java.util.stream.IntStream;
import org.apache.avro.specific.SpecificRecord;
import org.apache.kafka.common.errors.SerializationException;
import org.junit.jupiter.api.BeforeAll;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.extension.ExtendWith;

/**
 * Replaces single records of a real run by hundreds of mutants, while the run's seal is known. The
 * verifier never fails, and reports every mutant that could have an effect.
 */
@Tag("slow")
@ExtendWith(SharedRing.class)
class VerifierMutantsTest {

  private static final int MUTANTS = 400;
  private static final int PARTS = 4;

  /** Topics that the trained model does not depend on. */
  private static final Set<Topic> NO_EVIDENCE = Set.of(Topic.AGENTS, Topic.METRICS, Topic.REJECTS);

  private static LocalRing ring;
  private static MemoryEvidence original;
  private static RunVerifier.Options sealed;
  private static RunVerifier.Options fromCheckpoint;
  private static final Map<Topic, List<LogRecord>> records = new EnumMap<>(Topic.class);
  private static final Map<String, KeyPair> keys = new HashMap<>();

  @BeforeAll
  static void train(LocalRing shared) throws Exception {
    ring = shared;
    RunDefinition run =
        ring.define(
            TestRuns.tiny("mutants", 4, new Participation(2, 2, Definitions.NO_DEADLINE, null))
                .build());
    for (String agent : List.of("agent-0", "agent-1")) {
      keys.put(agent, ring.keys(agent));
      ring.startAgent(run, agent);
    }
    ring.finish(run);
    original = ring.evidence(run);
    for (Topic topic : Topic.values()) {
      if (!topic.isInternal() && !original.all(topic).isEmpty()) {
        records.put(topic, original.all(topic));
      }
    }
    sealed =
        new RunVerifier.Options(
            OptionalInt.empty(), OptionalInt.empty(), Optional.of(original.verify().head()), 1);
    assertThat(original.verify(sealed).violation()).isEmpty();
    fromCheckpoint =
        new RunVerifier.Options(OptionalInt.empty(), OptionalInt.of(3), Optional.empty(), 1);
    assertThat(original.verify(fromCheckpoint).recomputedFrom()).isPositive();
  }

  @Test
  void reportsEveryMutantUnlessItIsHarmless() {
    // Not in parallel: all parts share the records, and Avro moves a buffer while it copies it.
    int reported = IntStream.range(0, PARTS).map(VerifierMutantsTest::part).sum();
    assertThat(reported).isBetween(MUTANTS / 2, MUTANTS);
  }

  /** Tries a part of the mutants, and returns how many the verifier reported. */
  private static int part(int part) {
    LogSerdes serdes = ring.serdes();
    Random random = new Random(part);
    RecordMutator mutator =
        new RecordMutator(
            serdes, Ring.SHARD_PARTITIONS, List.of("mutants", "agent-0", "other"), keys, part);
    List<Topic> topics = List.copyOf(records.keySet());
    int reported = 0;
    for (int i = 0; i < MUTANTS / PARTS; i++) {
      List<LogRecord> of = records.get(topics.get(random.nextInt(topics.size())));
      LogRecord record = of.get(random.nextInt(of.size()));
      Raw raw = raw(serdes, record);
      Mutant mutant = mutator.mutate(raw);
      if (i % 10 == 0) {
        neverFailsFromACheckpoint(record, mutant);
      }
      if (isReported(record, raw, mutant)) {
        reported++;
      }
    }
    return reported;
  }

  private static boolean isReported(LogRecord record, Raw raw, Mutant mutant) {
    String what = record.position() + " " + mutant.kind() + " " + mutant.change();
    MemoryEvidence log = original.copy();
    LogRecord inserted = decode(record, mutant.raw());
    replace(log, record, inserted);
    Verification verification;
    try {
      if (log.find(Optional.of("mutants")).isEmpty()) {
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
            || isLaterCheckpoint(record);
    assertThat(harmless).as(what).isTrue();
    return false;
  }

  private static void neverFailsFromACheckpoint(LogRecord record, Mutant mutant) {
    MemoryEvidence log = original.copy();
    replace(log, record, decode(record, mutant.raw()));
    try {
      if (log.find(Optional.of("mutants")).isPresent()) {
        assertThat(log.verify(fromCheckpoint)).isNotNull();
      }
    } catch (UnusableCheckpointException e) {
      assertThat(record.topic()).isEqualTo(Topic.CHECKPOINTS);
    } catch (InterruptedException | RuntimeException e) {
      fail(record.position() + " " + mutant.kind() + " " + mutant.change(), e);
    }
  }

  /**
   * A mutant with changed bytes or another place may still be the same record of the same run and
   * partition.
   */
  private static boolean sameContent(LogRecord record, LogRecord inserted) {
    return inserted.partition() == record.partition()
        && LogKeys.isOfRun(inserted.key(), "mutants")
        && record.value().equals(inserted.value());
  }

  /** Readers look for definitions in all partitions. */
  private static boolean isSameDefinitionElsewhere(LogRecord record, LogRecord inserted) {
    return record.topic() == Topic.RUNS && record.value().equals(inserted.value());
  }

  /**
   * Checkpoints are compacted, so a missing one is no violation. The position of the aggregates may
   * be too early, and after the last round it may be anything.
   */
  private static boolean isLaterCheckpoint(LogRecord record) {
    return record.value() instanceof CheckpointShard;
  }

  private static Raw raw(LogSerdes serdes, LogRecord record) {
    return new Raw(
        record.topic(),
        record.partition(),
        record.key().getBytes(StandardCharsets.UTF_8),
        serialize(serdes, record));
  }

  @SuppressWarnings("unchecked")
  private static byte[] serialize(LogSerdes serdes, LogRecord record) {
    return ((RecordSerde<SpecificRecord>) serdes.of(record.topic()))
        .serialize(ring.cluster().name(record.topic()), record.value());
  }

  private static LogRecord decode(LogRecord place, Raw raw) {
    SpecificRecord value = null;
    String fault = null;
    try {
      value = ring.serdes().of(place.topic()).deserialize(place.topic().suffix(), raw.value());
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
        null);
  }

  private static void replace(MemoryEvidence log, LogRecord record, LogRecord inserted) {
    log.remove(record);
    if (LogKeys.isOfRun(inserted.key(), "mutants")
        && inserted.partition() < log.partitions(record.topic())) {
      log.put(inserted);
    }
  }
}
