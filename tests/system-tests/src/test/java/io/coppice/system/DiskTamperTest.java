package io.coppice.system;

import static org.assertj.core.api.Assertions.assertThat;

import io.coppice.audit.RunVerifier;
import io.coppice.audit.Verification;
import io.coppice.audit.Violation;
import io.coppice.audit.records.MemoryEvidence;
import io.coppice.console.CommandRun;
import io.coppice.data.Dataset;
import io.coppice.data.source.Split;
import io.coppice.embedded.EmbeddedCluster;
import io.coppice.protocol.log.EventLog;
import io.coppice.protocol.log.KafkaEvidence;
import io.coppice.protocol.log.LogRecord;
import io.coppice.run.TrainingPlan;
import io.coppice.run.plans.TrainingPlans;
import io.coppice.schemas.LedgerEntry;
import io.coppice.schemas.Participation;
import io.coppice.schemas.RoundClosed;
import io.coppice.schemas.ShardKind;
import io.coppice.schemas.Topic;
import io.coppice.schemas.UpdateShard;
import io.coppice.testing.Definitions;
import java.io.IOException;
import java.nio.ByteBuffer;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.List;
import java.util.Optional;
import java.util.OptionalLong;
import java.util.stream.Stream;
import org.junit.jupiter.api.BeforeAll;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

/**
 * Edits the log of a finished run on the broker's disk: a changed record, a wrong checksum, a gap
 * and a cut. Every case has its own copy of the directory. {@link TamperTest} tries all kinds of
 * records in memory.
 */
@Tag("variants")
class DiskTamperTest {

  private static final int ROUNDS = 4;
  private static final int SHARD_VALUES = 1000;

  @TempDir private static Path shared;

  /** The directory of the run's log, as the services left it. */
  private static Path original;

  /** The run's records with their positions. */
  private static MemoryEvidence records;

  @TempDir private Path temporary;

  private Path log;
  private LogSurgeon surgeon;

  @BeforeAll
  static void train() throws Exception {
    original = shared.resolve("log");
    Dataset train = SharedCluster.first(200, Split.TRAIN);
    Dataset test = SharedCluster.first(50, Split.TEST);
    try (LocalCluster cluster =
        new LocalCluster(train, test, shared.resolve("streams"), original)) {
      TrainingPlan run =
          cluster.define(
              TestRuns.tiny(
                      "edited", ROUNDS, new Participation(2, 2, Definitions.NO_DEADLINE, null))
                  .setShardValues(SHARD_VALUES)
                  .build());
      cluster.startAgent(run, "agent-0");
      cluster.startAgent(run, "agent-1");
      cluster.finish(run);
      records = cluster.evidence(run);
    }
  }

  @BeforeEach
  void copyLog() throws IOException {
    log = temporary.resolve("log");
    try (Stream<Path> paths = Files.walk(original)) {
      for (Path path : paths.toList()) {
        Files.copy(path, log.resolve(original.relativize(path)));
      }
    }
    surgeon = new LogSurgeon(log);
  }

  /** The result of an audit of the edited log. */
  private Verification verify() throws InterruptedException {
    try (EmbeddedCluster cluster = EmbeddedCluster.startProtected(log, EmbeddedCluster.SMALL)) {
      try (KafkaEvidence evidence = new KafkaEvidence(EventLog.of(cluster.config()))) {
        TrainingPlan run =
            evidence.find(Optional.empty()).map(TrainingPlans::require).orElseThrow();
        return new RunVerifier(evidence, run, RunVerifier.Options.all(), verdict -> {}).verify();
      }
    }
  }

  private Violation violation() throws InterruptedException {
    return verify().violation().orElseThrow(() -> new AssertionError("The audit found nothing."));
  }

  private static void assertIsAt(Violation violation, LogRecord record, String field) {
    assertThat(violation.topic()).as(violation.getMessage()).isEqualTo(record.topic());
    assertThat(violation.partition()).as(violation.getMessage()).isEqualTo(record.partition());
    assertThat(violation.offset())
        .as(violation.getMessage())
        .isEqualTo(OptionalLong.of(record.offset()));
    assertThat(violation.field()).as(violation.getMessage()).isEqualTo(field);
  }

  private static LogRecord update(String agent, int round, int shard) {
    return records.first(
        Topic.UPDATES,
        UpdateShard.class,
        u ->
            u.getAgentId().equals(agent)
                && u.getRound() == round
                && u.getKind() == ShardKind.DELTA
                && u.getShard() == shard);
  }

  private static LogRecord closed(int round) {
    return records.first(
        Topic.ROUNDS,
        LedgerEntry.class,
        e -> e.getEvent() instanceof RoundClosed closed && closed.getRound() == round);
  }

  private static ByteBuffer withBitFlipped(ByteBuffer values) {
    byte[] bytes = new byte[values.remaining()];
    values.duplicate().get(bytes);
    bytes[bytes.length / 2] ^= 1;
    return ByteBuffer.wrap(bytes);
  }

  /** The control: the other tests find their change, not a trace of the rewriting. */
  @Test
  void rewrittenButUnchangedLogVerifies() throws Exception {
    for (Topic topic : List.of(Topic.UPDATES, Topic.AGGREGATES, Topic.CHECKPOINTS)) {
      for (int p = 0; p < TestCluster.SHARD_PARTITIONS; p++) {
        surgeon.copy(topic, p);
      }
    }
    surgeon.copy(Topic.ROUNDS, closed(0).partition());
    Verification verification = verify();
    assertThat(verification.violation()).isEmpty();
    assertThat(verification.finished()).isTrue();
    assertThat(verification.lastRound()).isEqualTo(ROUNDS - 1);
  }

  @Test
  void findsAChangedBitInAnUpdate() throws Exception {
    LogRecord update = update("agent-1", 2, 5);
    surgeon.change(
        update,
        UpdateShard.class,
        u -> {
          u.setValues(withBitFlipped(u.getValues()));
          return u;
        });
    Verification verification = verify();
    assertIsAt(verification.violation().orElseThrow(), update, "values");
    assertThat(verification.lastRound()).isEqualTo(1);
  }

  @Test
  void commandFindsAChangedBitWithoutANewChecksum() throws Exception {
    LogRecord update = update("agent-0", 1, 3);
    String batch = LogRecord.position(Topic.UPDATES, update.partition(), surgeon.damage(update));
    CommandRun command = CommandRun.of("audit", "verify", "--dir", log.toString());
    assertThat(command.exitCode()).isEqualTo(1);
    assertThat(command.err().lines().toList())
        .singleElement()
        .asString()
        .isEqualTo("Run edited is NOT verified: A record is missing or damaged. (%s)", batch);
    assertThat(command.out()).contains(batch + ": The record cannot be read (");
  }

  @Test
  void findsADeletedUpdate() throws Exception {
    LogRecord update = update("agent-0", 2, 6);
    surgeon.remove(update);
    Violation violation = violation();
    assertIsAt(violation, update, "");
    assertThat(violation.what()).startsWith("The record is missing, but aggregates-");
  }

  @Test
  void findsACutLedger() throws Exception {
    surgeon.truncate(closed(2));
    Verification verification = verify();
    assertThat(verification.lastRound()).isEqualTo(1);
    Violation violation = verification.violation().orElseThrow();
    assertThat(violation.topic()).isEqualTo(Topic.ROUNDS);
    assertThat(violation.partition()).isEqualTo(closed(2).partition());
    assertThat(violation.what()).startsWith("The ledger ends with round 1");
  }
}
