package io.coppice.audit;

import static org.assertj.core.api.Assertions.assertThat;

import io.coppice.audit.bundle.BundleEvidence;
import io.coppice.audit.bundle.BundleWriter;
import io.coppice.audit.records.MemoryEvidence;
import io.coppice.protocol.log.LogRecord;
import io.coppice.run.TrainingPlan;
import io.coppice.run.plans.TrainingPlans;
import io.coppice.schemas.LedgerEntry;
import io.coppice.schemas.LogKeys;
import io.coppice.schemas.RunFinished;
import io.coppice.schemas.Topic;
import java.nio.file.Path;
import java.util.Arrays;
import java.util.List;
import java.util.Optional;
import org.junit.jupiter.api.BeforeAll;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.FieldSource;

/** Junk after a run's end does not void the run, and no real record can pass as junk. */
class JunkTest {

  /** The topics in which the audit accounts for every record of a small run. */
  static final List<Topic> STRICT =
      List.of(Topic.ROUNDS, Topic.MASKS, Topic.AGGREGATES, Topic.IMPORTANCE, Topic.CHECKPOINTS);

  private static TrainingPlan run;
  private static MemoryEvidence original;
  private static String seal;

  private final MemoryEvidence log = original.copy();

  @BeforeAll
  static void read() {
    try (var bundle = BundleEvidence.open(ReleasedBundleTest.BUNDLES.resolve("fedavg-open"))) {
      run = bundle.find(Optional.empty()).map(TrainingPlans::require).orElseThrow();
      original = new MemoryEvidence(bundle, run);
      seal = bundle.manifest().head().digest();
    }
  }

  @Test
  void bundleWithJunkInEveryTopicKeepsItsSeal(@TempDir Path directory) throws Exception {
    List<LogRecord> junk =
        Arrays.stream(Topic.values())
            .filter(topic -> !topic.isInternal() && !original.all(topic).isEmpty())
            .map(topic -> log.addJunk(last(topic)))
            .toList();
    new BundleWriter(log, "a test", "0").write(run, directory, _ -> {});

    try (var bundle = BundleEvidence.open(directory)) {
      assertThat(bundle.checkFiles(_ -> {})).isEmpty();
      MemoryEvidence copy = new MemoryEvidence(bundle, run);
      assertThat(junk).allMatch(record -> copy.all(record.topic()).contains(record));
      Verification result = copy.verify();
      assertThat(result.violation()).isEmpty();
      assertThat(result.finished()).isTrue();
      assertThat(result.head()).isEqualTo(seal);
      assertThat(result.checkpoints()).isEqualTo(original.verify().checkpoints());
      assertThat(result.junk())
          .map(String::valueOf)
          .containsExactlyInAnyOrderElementsOf(
              junk.stream()
                  .filter(record -> STRICT.contains(record.topic()))
                  .map(LogRecord::position)
                  .toList());
    }
  }

  @Test
  void verdictAndJsonNameTheJunk() throws Exception {
    assertThat(log.verify().withJunk("Verified.")).isEqualTo("Verified.");

    LogRecord junk = log.addJunk(last(Topic.ROUNDS));
    Verification result = log.verify();
    assertThat(result.withJunk("Verified."))
        .isEqualTo("Verified. Ignored 1 junk record after the run's end: %s.", junk.position());
    assertThat(result.json().get("junk"))
        .hasToString("[{\"topic\":\"rounds\",\"partition\":0,\"offset\":%d}]", junk.offset());

    for (int length = 0; length < 5; length++) {
      log.addRaw(junk, run.id(), new byte[length]); // too short for a schema id
    }
    result = log.verify();
    assertThat(result.withJunk("")).contains("6 junk records").endsWith(" and 1 more.");
    assertThat(result.json().get("junk")).hasSize(6);
  }

  @Test
  void partnerReplaysTheRunUpToItsSeal() throws Exception {
    STRICT.forEach(topic -> log.addJunk(last(topic)));
    Lineage.Replay replay =
        Lineage.replay(log, run, run.lastRound(), Optional.of(seal), Lineage.Updates.ALL, 1);
    assertThat(replay.model().round()).isEqualTo(run.lastRound());
  }

  @Test
  void junkDoesNotStartARunWithoutMasks() {
    log.truncate(original.all(Topic.MASKS).getFirst());
    log.addJunk(last(Topic.MASKS));
    try (MaskVerifier masks = new MaskVerifier(log, run)) {
      assertThat(masks.hasNext()).isFalse();
    }
  }

  @ParameterizedTest
  @FieldSource("STRICT")
  void unknownSchemaIsNoJunk(Topic topic) throws Exception {
    failsAt(log.addRaw(last(topic), run.id(), new byte[] {0, 0, 0, 9, 9}));
  }

  @ParameterizedTest
  @FieldSource("STRICT")
  void tombstoneIsNoJunk(Topic topic) throws Exception {
    failsAt(log.addRaw(last(topic), run.id(), null));
  }

  @Test
  void junkMustNotCompactACheckpointAway() throws Exception {
    failsAt(log.addRaw(last(Topic.CHECKPOINTS), LogKeys.checkpoint(run.id(), 0), new byte[] {1}));
  }

  /** In the ledger, the repeated record is a second ending. */
  @ParameterizedTest
  @FieldSource("STRICT")
  void junkHidesNoLaterRecord(Topic topic) throws Exception {
    LogRecord repeated = topic == Topic.ROUNDS ? end() : last(topic);
    LogRecord junk = log.addJunk(repeated);
    log.add(topic, repeated.partition(), repeated.key(), repeated.value());
    failsAt(topic == Topic.CHECKPOINTS ? junk : log.all(topic).getLast());
  }

  @ParameterizedTest
  @FieldSource("STRICT")
  void junkBeforeANeededRecordFails(Topic topic) throws Exception {
    LogRecord needed = topic == Topic.ROUNDS ? end() : last(topic);
    log.truncate(needed);
    LogRecord junk = log.addJunk(needed);
    log.add(topic, needed.partition(), needed.key(), needed.value());
    failsAt(junk);
  }

  @Test
  void junkFailsAnUnfinishedRun() throws Exception {
    log.truncate(end());
    LogRecord junk = log.addJunk(last(Topic.CHECKPOINTS));
    failsAt(junk);

    log.remove(last(Topic.AGGREGATES)); // so that the last round is pending
    log.truncate(original.all(Topic.CHECKPOINTS).getFirst());
    failsAt(log.addJunk(junk));
  }

  private static LogRecord last(Topic topic) {
    return original.all(topic).getLast();
  }

  private static LogRecord end() {
    return original.first(
        Topic.ROUNDS, LedgerEntry.class, e -> e.getEvent() instanceof RunFinished);
  }

  private void failsAt(LogRecord record) throws InterruptedException {
    Verification result = log.verify();
    assertThat(result.violation().orElseThrow().place().split(",")).startsWith(record.position());
    assertThat(result.junk()).isEmpty();
  }
}
