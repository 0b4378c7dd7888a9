package io.coppice.audit;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.coppice.audit.Lineage.Updates;
import io.coppice.audit.bundle.BundleEvidence;
import io.coppice.audit.records.MemoryEvidence;
import io.coppice.protocol.log.LogRecord;
import io.coppice.run.TrainingPlan;
import io.coppice.run.plans.TrainingPlans;
import io.coppice.schemas.AggregateShard;
import io.coppice.schemas.ContentDigest;
import io.coppice.schemas.LedgerEntry;
import io.coppice.schemas.RoundClosed;
import io.coppice.schemas.RunFinished;
import io.coppice.schemas.Topic;
import io.coppice.schemas.UpdateShard;
import io.coppice.schemas.UpdateSubmitted;
import java.io.File;
import java.io.IOException;
import java.nio.ByteBuffer;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.List;
import java.util.Optional;
import java.util.function.IntPredicate;
import java.util.stream.Stream;
import org.apache.avro.generic.GenericRecord;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.MethodSource;

/** The stored models save downloads, but never change a result. */
class VerifiedModelsTest {
  @TempDir private Path cache;
  private TrainingPlan run;
  private MemoryEvidence log;
  private int last;

  private void open(Path bundle) {
    try (BundleEvidence evidence = BundleEvidence.open(bundle)) {
      run = TrainingPlans.require(evidence.runs().getFirst());
      log = new MemoryEvidence(evidence, run);
      last = evidence.manifest().head().round();
    }
  }

  private void open(String name) throws IOException {
    open(
        ReleasedBundleTest.bundles().stream()
            .filter(path -> path.endsWith(name))
            .findFirst()
            .orElseThrow());
  }

  private Lineage.Replay replay(int round, Updates updates) throws InterruptedException {
    return Lineage.replay(log, run, round, Optional.empty(), updates, 1, new VerifiedModels(cache));
  }

  private Lineage.Replay uncached(int round) throws InterruptedException {
    return Lineage.replay(log, run, round, Optional.empty(), Updates.ALL, 1);
  }

  private static void assertSame(Lineage.Replay actual, Lineage.Replay expected) {
    assertThat(actual.model().weights()).isEqualTo(expected.model().weights());
    assertThat(actual.model().published()).isEqualTo(expected.model().published());
    assertThat(actual.scores()).isEqualTo(expected.scores());
    assertThat(actual.sum().orElse(null)).isEqualTo(expected.sum().orElse(null));
  }

  private List<LogRecord> records(Topic topic, IntPredicate round) {
    return log.all(topic).stream()
        .filter(record -> round.test((Integer) ((GenericRecord) record.value()).get("round")))
        .toList();
  }

  private void forgeSum(int round) {
    log.change(
        records(Topic.AGGREGATES, r -> r == round).getFirst(),
        AggregateShard.class,
        sum -> {
          sum.setValues(ByteBuffer.allocate(sum.getValues().remaining()));
          sum.setDigest(ContentDigest.of(sum));
          return sum;
        });
  }

  private File[] files() {
    return cache.toFile().listFiles();
  }

  @Tag("slow")
  @ParameterizedTest
  @MethodSource("io.coppice.audit.ReleasedBundleTest#bundles")
  void everyAlgorithmAndPolicyResumesAfterEachRound(Path bundle) throws Exception {
    open(bundle);
    MemoryEvidence whole = log;
    for (int round = 0; round <= last; round++) {
      log = whole.copy();
      Lineage.Replay expected = uncached(round);
      // Without the older updates, a replay from the start cannot hide a wrong resumption.
      int needed = run.algorithm().trainsNetwork() ? round - 1 : 0;
      records(Topic.UPDATES, older -> older >= 0 && older < needed).forEach(log::remove);
      assertSame(replay(round, Updates.ALL), expected);
      assertSame(replay(round, Updates.ALL), expected);
      assertSame(replay(round, Updates.UNSIGNED), expected);
    }
  }

  @Test
  void verifiedRoundsAreNotReadAgain() throws Exception {
    open("fedavg-private");
    Lineage.Replay expected = uncached(last);
    replay(last - 1, Updates.ALL);
    records(Topic.UPDATES, round -> round < last).forEach(log::remove);
    records(Topic.AGGREGATES, round -> round < last).forEach(log::remove);
    assertSame(replay(last, Updates.ALL), expected);
  }

  @Test
  void deletedModelNeedsOnlyTheAggregatesThatWereVerified() throws Exception {
    open("fedavg-private");
    Lineage.Replay expected = uncached(0);
    replay(last, Updates.ALL);
    log.all(Topic.UPDATES).forEach(log::remove);
    deleteFirstModel();
    assertSame(replay(0, Updates.ALL), expected);
    deleteFirstModel();
    forgeSum(0);
    assertThatThrownBy(() -> replay(0, Updates.ALL)).isInstanceOf(Violation.class);
  }

  private void deleteFirstModel() {
    Stream.of(files()).filter(file -> file.getName().contains(".0.")).forEach(File::delete);
  }

  @Test
  void sumThatWasTakenOnTrustNeverCountsAsVerified() throws Exception {
    open("fedavg-open");
    forgeSum(0);
    VerifiedModels store = new VerifiedModels(cache);
    try (var pass = RunVerifier.withoutCheckpoints(log, run, Optional.empty(), 1)) {
      pass.trustSumsBefore(Integer.MAX_VALUE);
      pass.resume(store, VerifiedModels.Past.NONE);
      pass.verifyBefore(1);
    }
    assertThat(files()).as("the forged model").isNotEmpty();
    assertThatThrownBy(() -> replay(0, Updates.ALL)).hasMessageContaining("not the sum");
  }

  @Test
  void modelBelongsToTheSealOfAnyLaterEntry() throws Exception {
    open("fedavg-private");
    Optional<String> seal = Optional.of(log.verify().head());
    assertSame(Lineage.replay(log, run, 0, seal, Updates.UNSIGNED, 1), uncached(0));
    cutLedgerBefore(1);
    assertThatThrownBy(() -> Lineage.replay(log, run, 0, seal, Updates.UNSIGNED, 1))
        .hasMessageContaining("it was cut off");
  }

  @Test
  void receiptsCountOnlyForTheSumThatTheRunsEndNames() throws Exception {
    open("fedavg-private");
    log.change(
        log.first(
            Topic.ROUNDS, LedgerEntry.class, entry -> entry.getEvent() instanceof RunFinished),
        LedgerEntry.class,
        entry -> {
          RunFinished end = (RunFinished) entry.getEvent();
          end.setAggregatesDigest(ByteBuffer.allocate(32));
          end.setDigest(ContentDigest.of(run.id(), end));
          return entry;
        });
    assertThatThrownBy(() -> replay(last, Updates.UNSIGNED))
        .hasMessageContaining("does not match the last round's aggregates");
  }

  @Test
  void storedModelStillNeedsTheKeepersSignatures() throws Exception {
    open("fedavg-private");
    replay(0, Updates.UNSIGNED);
    log.change(
        log.first(
            Topic.SUBMISSIONS,
            UpdateSubmitted.class,
            s -> s.getRound() == 1 && run.keepers().contains(s.getAgentId())),
        UpdateSubmitted.class,
        s -> UpdateSubmitted.newBuilder(s).setSignature(ByteBuffer.allocate(64)).build());
    assertThatThrownBy(() -> replay(0, Updates.UNSIGNED)).hasMessageContaining("did not sign");
  }

  @Test
  void rolledBackLedgerGetsNoStoredModel() throws Exception {
    open("fedavg-private");
    replay(last, Updates.ALL);
    cutLedgerBefore(last);
    assertThatThrownBy(() -> replay(last, Updates.ALL)).hasMessageContaining("The ledger ends");
  }

  private void cutLedgerBefore(int round) {
    log.truncate(
        log.first(
            Topic.ROUNDS,
            LedgerEntry.class,
            entry -> entry.getEvent() instanceof RoundClosed closed && closed.getRound() == round));
  }

  @Test
  void damagedOrUnwritableCacheIsIgnored() throws Exception {
    open("fedavg-private");
    Lineage.Replay expected = replay(last, Updates.ALL);
    for (File file : files()) {
      byte[] bytes = Files.readAllBytes(file.toPath());
      bytes[
              bytes.length
                  - Long.BYTES
                  - Float.BYTES
                      * run.checkpointValues(1, expected.model().mask().activeParameters())] ^=
          1;
      Files.write(file.toPath(), bytes);
    }
    assertSame(replay(last, Updates.ALL), expected);
    cache = files()[0].toPath();
    assertSame(replay(last, Updates.ALL), expected);
  }

  @Test
  void openRunNeedsOnlyTheUpdatesOfItsLastRound() throws Exception {
    open("fedavg-open");
    Lineage.Replay expected = uncached(last);
    log.all(Topic.UPDATES).stream()
        .filter(record -> ((UpdateShard) record.value()).getRound() < last)
        .forEach(log::remove);
    MemoryEvidence genuine = log.copy();
    forgeSum(last);
    assertThatThrownBy(() -> replay(last, Updates.LAST)).isInstanceOf(Violation.class);
    log = genuine;
    assertSame(replay(last, Updates.LAST), expected);
  }
}
