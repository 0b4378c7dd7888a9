package io.coppice.aggregator.rounds;

import static java.nio.charset.StandardCharsets.UTF_8;
import static org.assertj.core.api.Assertions.assertThat;

import io.coppice.aggregator.AggregatorDriver;
import io.coppice.aggregator.MemoryLog;
import io.coppice.aggregator.MockTask;
import io.coppice.aggregator.TestPacing;
import io.coppice.aggregator.TestUpdate;
import io.coppice.aggregator.observe.Telemetry;
import io.coppice.aggregator.task.TaskSetup;
import io.coppice.schemas.AgentAccepted;
import io.coppice.schemas.AgentJoined;
import io.coppice.schemas.AggregateDigest;
import io.coppice.schemas.AggregateDigests;
import io.coppice.schemas.Basis;
import io.coppice.schemas.CloseReason;
import io.coppice.schemas.ContentDigest;
import io.coppice.schemas.InMemoryRegistry;
import io.coppice.schemas.LedgerEntry;
import io.coppice.schemas.LogKeys;
import io.coppice.schemas.LogSerdes;
import io.coppice.schemas.RecordSerde;
import io.coppice.schemas.RejectReason;
import io.coppice.schemas.RejectedRecord;
import io.coppice.schemas.RoundClosed;
import io.coppice.schemas.RoundOpened;
import io.coppice.schemas.RunAction;
import io.coppice.schemas.RunCommand;
import io.coppice.schemas.RunFinished;
import io.coppice.schemas.RunResumed;
import io.coppice.schemas.RunStopped;
import io.coppice.schemas.ShardDigest;
import io.coppice.schemas.ShardKind;
import io.coppice.schemas.Signatures;
import io.coppice.schemas.StopCause;
import io.coppice.schemas.Tick;
import io.coppice.schemas.Topic;
import io.coppice.schemas.TopicCatalogue.Sizing;
import io.coppice.schemas.TrainingRun;
import io.coppice.schemas.UpdateChecked;
import io.coppice.schemas.UpdateRejected;
import io.coppice.testing.Submissions;
import io.micrometer.core.instrument.simple.SimpleMeterRegistry;
import java.nio.ByteBuffer;
import java.nio.file.Path;
import java.security.KeyPair;
import java.time.Instant;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.function.Consumer;
import java.util.stream.IntStream;
import java.util.stream.Stream;
import org.apache.avro.specific.SpecificRecord;
import org.apache.kafka.common.serialization.Serdes;
import org.apache.kafka.streams.processor.TaskId;
import org.apache.kafka.streams.processor.api.Record;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

/** The task of the run's partition, one of 4. The shards are in 2 partitions. */
class RoundCoordinatorTest {

  /** With this id, shard 0 is in partition 0. */
  private static final String RUN = "run-f";

  private static final int RUN_PARTITIONS = 4;
  private static final int OWN = LogKeys.runPartition(RUN, RUN_PARTITIONS);
  private static final Sizing PARTITIONS = new Sizing(2, RUN_PARTITIONS, Optional.empty());

  @TempDir Path directory;
  private final KeyPair keys = Signatures.newKeyPair();
  private final LogSerdes serdes = new LogSerdes(new InMemoryRegistry());
  private MemoryLog log;
  private MockTask task;
  private RoundCoordinator coordinator;
  private TrainingRun definition;
  private TestUpdate update;
  private boolean restartAlways;

  /** Ledger entries from before the last restart. */
  private final List<LedgerEntry> written = new ArrayList<>();

  @BeforeEach
  void openRoundZeroForOneAgent() {
    log = new MemoryLog();
    task = new MockTask(RoundCoordinator.STORE, new TaskId(1, OWN), directory);
    restart();
    definition = AggregatorDriver.run(RUN);
    definition.getParticipation().setExpectedAgents(1);
    definition.getParticipation().setQuorum(1);
    send(Topic.RUNS, serdes.runs, definition);
    send(Topic.MASKS, serdes.masks, AggregatorDriver.mask(RUN, 0, 0, 8));
    send(
        Topic.AGENTS,
        serdes.agents,
        new AgentJoined(
            RUN, "a", Instant.EPOCH, 100, 50L, Signatures.encode(keys.getPublic()), null));
    update = update(0);
  }

  private TestUpdate update(int round) {
    List<RoundClosed> closed =
        Stream.concat(written.stream(), ledger().stream())
            .map(LedgerEntry::getEvent)
            .filter(RoundClosed.class::isInstance)
            .map(RoundClosed.class::cast)
            .toList();
    Basis basis = Submissions.basis(definition, round, AggregatorDriver.mask(RUN, 0, 0, 8), closed);
    return new TestUpdate(
            RUN, "a", keys, round, 0, 20, new float[] {1, 2, 3, 4, 5, 6, 7, 8, 9, 10}, new float[0])
        .changeSubmission(submission -> submission.setBasis(basis));
  }

  private void restart() {
    written.addAll(ledger());
    task.restart();
    coordinator =
        new RoundCoordinator(
            new TaskSetup(
                "coppice.",
                serdes,
                PARTITIONS,
                () -> log,
                new TestPacing(),
                new Telemetry(new SimpleMeterRegistry())));
    coordinator.init(task.context);
  }

  @Test
  void admitsUpdatesWhenAllPartitionsAgree() {
    check(1, null);
    assertThat(closes()).isEmpty();
    submit();
    assertThat(closes()).as("partition 0 has not reported").isEmpty();
    check(0, null);
    assertThat(closes()).hasSize(1);
  }

  @Test
  void commitsAfterOpeningAndClosingARound() {
    assertThat(task.context.committed()).as("round 0 is open").isTrue();
    task.context.resetCommit();
    task.context.scheduledPunctuators().getLast().getPunctuator().punctuate(0);
    assertThat(task.context.committed()).as("the deadline's tick is written").isTrue();
    for (int round = 0; round < 2; round++) {
      reportAll(round);
      send(Topic.DIGESTS, serdes.digests, digests(round, 0));
      send(Topic.DIGESTS, serdes.digests, digests(round, 1));
    }
    update = update(2);
    task.context.resetCommit();
    submit();
    check(0, null);
    assertThat(task.context.committed()).as("nobody waits for the result").isFalse();
    check(1, null);
    assertThat(closes().getLast().getRound()).isEqualTo(2);
    assertThat(task.context.committed()).as("the last round is closed").isTrue();
  }

  @Test
  void runWaitsForAllItsAgentsUnlessToldToStart() {
    String id = ofThisPartition();
    TrainingRun run = AggregatorDriver.run(id);
    run.getParticipation().setExpectedAgents(2);
    run.getParticipation().setQuorum(1);
    send(Topic.RUNS, serdes.runs, run);
    send(Topic.MASKS, serdes.masks, AggregatorDriver.mask(id, 0, 0, 8));
    send(
        Topic.AGENTS,
        serdes.agents,
        new AgentJoined(
            id, "a", Instant.EPOCH, 100, 50L, Signatures.encode(keys.getPublic()), null));
    sendAt(0, AggregatorDriver.DEADLINE * 9, Topic.TICKS, serdes.ticks, new Tick(id, 0));
    assertThat(ledger().getLast().getEvent()).isInstanceOf(AgentAccepted.class);
    command(id, RunAction.RESUME);
    assertThat(ledger().getLast().getEvent()).isInstanceOf(RoundOpened.class);
  }

  @Test
  void reportsSurviveARestart() {
    check(1, null);
    restart();
    submit();
    restart();
    assertThat(closes()).isEmpty();
    check(0, null);
    assertThat(closes())
        .singleElement()
        .satisfies(
            c ->
                assertThat(c.getContributors().getFirst().getSubmissionDigest())
                    .isEqualTo(update.digest()));
  }

  @Test
  void oneFaultyPartitionCausesARejection() {
    check(0, null);
    submit();
    check(1, RejectReason.NON_FINITE);
    assertThat(rejections()).containsExactly(RejectReason.NON_FINITE);
    check(1, null);
    assertThat(closes()).isEmpty();
  }

  @Test
  void repeatedReportOfAPartitionCountsOnce() {
    submit();
    check(1, null);
    check(1, null);
    assertThat(closes()).isEmpty();
  }

  @Test
  void ignoresChecksOfAnotherAttempt() {
    check(0, null);
    check(1, null);
    update.again();
    submit();
    assertThat(closes()).isEmpty();
    check(0, null);
    check(1, null);
    assertThat(closes()).hasSize(1);
  }

  @Test
  void rejectsRecordsInTheWrongPartition() {
    String other =
        IntStream.range(0, 100)
            .mapToObj(i -> "run-" + i)
            .filter(id -> LogKeys.runPartition(id, RUN_PARTITIONS) != OWN)
            .findFirst()
            .orElseThrow();
    send(Topic.RUNS, serdes.runs, AggregatorDriver.run(other));
    assertThat(task.forwarded(RejectedRecord.class).getLast().getDetail())
        .contains("belong in partition " + LogKeys.runPartition(other, RUN_PARTITIONS));
  }

  @Test
  void rejectsRecordsUnderTheWrongKey() {
    task.context.setRecordMetadata(AggregatorDriver.name(Topic.RUNS), OWN, 1);
    coordinator.process(
        new Record<>(
            "run-b".getBytes(UTF_8),
            serdes.runs.serialize(AggregatorDriver.name(Topic.RUNS), AggregatorDriver.run(RUN)),
            0));
    assertThat(task.forwarded(RejectedRecord.class).getLast().getDetail())
        .contains("The key of this record must be " + RUN);
  }

  @Test
  void closedRoundLeavesNothingInTheStore() {
    submit();
    check(0, null);
    check(1, null);
    try (var entries = task.store.prefixScan("submission/", Serdes.String().serializer())) {
      assertThat(entries.hasNext()).isFalse();
    }
    try (var entries = task.store.prefixScan("check/", Serdes.String().serializer())) {
      assertThat(entries.hasNext()).isFalse();
    }
  }

  // Digests of the aggregates

  /** After a failure, Streams uses the same processor again. */
  @Test
  void resumesFromTheLastCommitAfterAFailure() {
    Map<String, byte[]> committed = task.content();
    submit();
    check(0, null);
    coordinator.close();
    task.restore(committed);
    coordinator.init(task.context);
    submit();
    check(1, null);
    assertThat(closes()).as("the report of partition 0 is lost").isEmpty();
    check(0, null);
    assertThat(closes()).hasSize(1);
    assertThat(rejections()).isEmpty();
  }

  @Test
  void roundWaitsForThePreviousAggregates() {
    reportAll(0);
    assertThat(closes()).hasSize(1);
    reportAll(1);
    assertThat(closes()).as("the result of round 0 is unknown").hasSize(1);
    send(Topic.DIGESTS, serdes.digests, digests(0, 1));
    restart();
    tick(AggregatorDriver.DEADLINE * 3);
    assertThat(closes()).as("partition 0 has not reported").isEmpty();
    send(Topic.DIGESTS, serdes.digests, digests(0, 0));
    assertThat(closes())
        .singleElement()
        .satisfies(
            c -> {
              assertThat(c.getRound()).isEqualTo(1);
              assertThat(c.getReason()).isEqualTo(CloseReason.ALL_REPORTED);
              assertThat(c.getAggregatesDigest()).isEqualTo(allDigests(0));
            });
    assertThat(task.forwarded(RejectedRecord.class)).isEmpty();
  }

  @Test
  void recordsWrittenBeforeTheDeadlineCountWhenReadLate() {
    send(
        Topic.AGENTS,
        serdes.agents,
        new AgentJoined(
            RUN, "b", Instant.EPOCH, 100, 50L, Signatures.encode(keys.getPublic()), null));
    reportAll(0);
    send(Topic.DIGESTS, serdes.digests, digests(0, 0));
    send(Topic.DIGESTS, serdes.digests, digests(0, 1));
    long deadline = 1000 + AggregatorDriver.DEADLINE;
    tick(deadline);
    reportAll(1);
    assertThat(closes().getLast().getReason()).isEqualTo(CloseReason.DEADLINE);
    assertThat(closes().getLast().getClosedAt()).isEqualTo(Instant.ofEpochMilli(deadline));
  }

  @Test
  void firstRoundWaitsForNoAggregates() {
    reportAll(0);
    assertThat(closes().getFirst().getAggregatesDigest().remaining()).isZero();
    assertThat(closes().getFirst().getMaskDigest())
        .isEqualTo(AggregatorDriver.mask(RUN, 0, 0, 8).getDigest());
  }

  @Test
  void sealWaitsForTheLastAggregatesAndCoversAllEntries() {
    for (int round = 0; round < 3; round++) {
      reportAll(round);
      if (round < 2) {
        send(Topic.DIGESTS, serdes.digests, digests(round, 0));
        send(Topic.DIGESTS, serdes.digests, digests(round, 1));
      }
    }
    RoundClosed last = closes().getLast();
    assertThat(last.getRound()).isEqualTo(2);
    assertThat(events(RunFinished.class)).isEmpty();
    update = update(2).again();
    submit();
    assertThat(rejections()).containsExactly(RejectReason.LATE);
    UpdateRejected late = events(UpdateRejected.class).getLast();
    send(Topic.DIGESTS, serdes.digests, digests(2, 0));
    restart();
    assertThat(events(RunFinished.class)).isEmpty();
    send(Topic.DIGESTS, serdes.digests, digests(2, 1));
    assertThat(events(RunFinished.class))
        .singleElement()
        .satisfies(
            seal -> {
              assertThat(seal.getPreviousDigest()).isEqualTo(last.getDigest());
              assertThat(seal.getAggregatesDigest()).isEqualTo(allDigests(2));
              assertThat(seal.getEventsDigest())
                  .isEqualTo(
                      ContentDigest.chained(ByteBuffer.allocate(0), new LedgerEntry(RUN, late)));
              assertThat(seal.getDigest()).isEqualTo(ContentDigest.of(RUN, seal));
            });
    send(Topic.DIGESTS, serdes.digests, digests(2, 1));
    tick(AggregatorDriver.DEADLINE * 9);
    assertThat(events(RunFinished.class)).hasSize(1);
  }

  @Test
  void runThatWaitsForItsSealCannotBeStopped() {
    for (int round = 0; round < 3; round++) {
      reportAll(round);
      send(Topic.DIGESTS, serdes.digests, digests(round, 0));
      if (round < 2) {
        send(Topic.DIGESTS, serdes.digests, digests(round, 1));
      }
    }
    command(RunAction.STOP);
    assertThat(refusals()).containsExactly(RejectReason.LATE);
    send(Topic.DIGESTS, serdes.digests, digests(2, 1));
    assertThat(events(RunFinished.class)).hasSize(1);
    assertThat(events(RunStopped.class)).isEmpty();
  }

  @Test
  void repeatedDigestsOfAPartitionCountOnce() {
    reportAll(0);
    reportAll(1);
    send(Topic.DIGESTS, serdes.digests, digests(0, 1));
    send(Topic.DIGESTS, serdes.digests, digests(0, 1));
    assertThat(closes()).hasSize(1);
    assertThat(task.forwarded(RejectedRecord.class)).isEmpty();
  }

  @Test
  void rejectsContradictoryDigests() {
    reportAll(0);
    reportAll(1);
    send(Topic.DIGESTS, serdes.digests, digests(0, 1));
    AggregateDigests other = digests(0, 1);
    other.getShards().getFirst().setDigest(ByteBuffer.allocate(32));
    send(Topic.DIGESTS, serdes.digests, other);
    assertThat(refusals()).containsExactly(RejectReason.DIGEST_MISMATCH);
    send(Topic.DIGESTS, serdes.digests, digests(0, 0));
    assertThat(closes().getLast().getAggregatesDigest()).isEqualTo(allDigests(0));
  }

  @Test
  void rejectsDigestsOfAnotherRound() {
    send(Topic.DIGESTS, serdes.digests, digests(0, 0));
    assertThat(refusals()).as("round 0 is open").containsExactly(RejectReason.EARLY);
    reportAll(0);
    task.context.resetForwards();
    send(Topic.DIGESTS, serdes.digests, digests(1, 0));
    send(Topic.DIGESTS, serdes.digests, digests(-1, 0));
    assertThat(refusals()).containsExactly(RejectReason.EARLY, RejectReason.LATE);
  }

  @Test
  void rejectsDigestsOfAnotherPartitionsShards() {
    reportAll(0);
    reportAll(1);
    List<Consumer<AggregateDigests>> bends =
        List.of(
            d -> d.setPartition(-1),
            d -> d.setPartition(2),
            d -> d.setPartition(Integer.MAX_VALUE),
            d -> d.setPartition(1),
            d -> d.setShards(List.of()),
            d -> d.setShards(d.getShards().reversed()),
            d -> d.setShards(List.of(d.getShards().getFirst(), d.getShards().getFirst())),
            d -> d.getShards().getLast().setKind(ShardKind.IMPORTANCE),
            d -> d.getShards().getLast().setDigest(ByteBuffer.allocate(31)));
    for (Consumer<AggregateDigests> bend : bends) {
      task.context.resetForwards();
      AggregateDigests bad = digests(0, 0);
      bend.accept(bad);
      send(Topic.DIGESTS, serdes.digests, bad);
      assertThat(refusals())
          .as("%s", bad)
          .singleElement()
          .isIn(RejectReason.WRONG_SHAPE, RejectReason.MALFORMED);
    }
    send(Topic.DIGESTS, serdes.digests, digests(0, 0));
    send(Topic.DIGESTS, serdes.digests, digests(0, 1));
    assertThat(closes()).hasSize(1);
  }

  @Test
  void chainSurvivesRestarts() {
    List<LedgerEntry> undisturbed = ledgerOfARun();
    assertThat(undisturbed.getLast().getEvent()).isInstanceOf(RunFinished.class);
    assertThat(undisturbed).filteredOn(e -> e.getEvent() instanceof UpdateRejected).hasSize(3);
    assertThat(undisturbed)
        .extracting(LedgerEntry::getEvent)
        .containsSubsequence(
            new RunStopped(1, "why", "who", Instant.ofEpochMilli(1000), false, StopCause.OPERATOR),
            new RunResumed(1, "why", "who", Instant.ofEpochMilli(1000)));
    written.clear();
    task.context.resetForwards();
    task.store.close();
    restartAlways = true;
    openRoundZeroForOneAgent();
    assertThat(ledgerOfARun()).isEqualTo(undisturbed);
  }

  /**
   * The ledger of a run of three rounds, each with a rejection. The run is stopped and resumed in
   * the second round.
   */
  private List<LedgerEntry> ledgerOfARun() {
    for (int round = 0; round < 3; round++) {
      if (round == 1) {
        command(RunAction.STOP);
      }
      update = update(round).changeSubmission(s -> s.setWeight(41L));
      submit();
      reportAll(round);
      send(Topic.DIGESTS, serdes.digests, digests(round, 0));
      send(Topic.DIGESTS, serdes.digests, digests(round, 1));
      if (round == 1) {
        command(RunAction.RESUME);
      }
    }
    List<LedgerEntry> ledger = new ArrayList<>(written);
    ledger.addAll(ledger());
    return ledger;
  }

  private static String ofThisPartition() {
    return IntStream.range(0, 100)
        .mapToObj(i -> "run-" + i)
        .filter(id -> LogKeys.runPartition(id, RUN_PARTITIONS) == OWN)
        .findFirst()
        .orElseThrow();
  }

  // Helpers

  /** Sends the agent's update of a round, and the reports of all partitions. */
  private void reportAll(int round) {
    update = update(round);
    submit();
    check(0, null);
    check(1, null);
  }

  /** Digests of a round's 3 shards: 0 and 2 are in partition 0, 1 is in partition 1. */
  private static AggregateDigests digests(int round, int partition) {
    return new AggregateDigests(
        RUN,
        round,
        partition,
        new ArrayList<>(
            IntStream.of(partition == 0 ? new int[] {0, 2} : new int[] {1})
                .mapToObj(k -> new AggregateDigest(ShardKind.DELTA, k, digest(round, k)))
                .toList()),
        0);
  }

  private static ByteBuffer allDigests(int round) {
    return ContentDigest.ofAll(List.of(digest(round, 0), digest(round, 1), digest(round, 2)));
  }

  private static ByteBuffer digest(int round, int shard) {
    return ContentDigest.ofBytes(ByteBuffer.wrap(new byte[] {(byte) round, (byte) shard}));
  }

  private void command(RunAction action) {
    command(RUN, action);
  }

  private void command(String run, RunAction action) {
    send(
        Topic.COMMANDS,
        serdes.commands,
        new RunCommand(run, action, "why", "who", Instant.EPOCH, "", StopCause.OPERATOR));
  }

  private void tick(long at) {
    sendAt(0, at, Topic.TICKS, serdes.ticks, new Tick(RUN, 0));
  }

  private void submit() {
    send(Topic.SUBMISSIONS, serdes.submissions, update.submission);
  }

  private void check(int partition, RejectReason fault) {
    List<ShardDigest> found =
        update.submission.getShards().stream().filter(s -> s.getShard() % 2 == partition).toList();
    send(
        Topic.CHECKS,
        serdes.checks,
        new UpdateChecked(
            RUN,
            update.submission.getRound(),
            "a",
            update.digest(),
            partition,
            0,
            20L,
            3,
            0,
            fault == null ? found : List.of(),
            fault,
            fault == null ? "" : "It is so.",
            false,
            0.0,
            false,
            List.of(),
            null));
  }

  private <T extends SpecificRecord> void send(Topic topic, RecordSerde<T> serde, T record) {
    sendAt(log.offsets(topic, OWN).end(), 1000, topic, serde, record);
  }

  private <T extends SpecificRecord> void sendAt(
      long offset, long timestamp, Topic topic, RecordSerde<T> serde, T record) {
    while (log.offsets(topic, OWN).end() <= offset) {
      log.skipOffset(topic, OWN);
    }
    task.context.setRecordMetadata(AggregatorDriver.name(topic), OWN, offset);
    String key =
        switch (record) {
          case AgentJoined joined -> LogKeys.agent(joined.getRunId(), joined.getAgentId());
          default -> (String) record.get(record.getSchema().getField("runId").pos());
        };
    coordinator.process(
        new Record<>(
            key.getBytes(UTF_8), serde.serialize(AggregatorDriver.name(topic), record), timestamp));
    if (restartAlways) {
      restart();
    }
  }

  private List<RoundClosed> closes() {
    return task.context.forwarded().stream()
        .filter(f -> f.childName().equals(Optional.of(RoundCoordinator.CLOSES)))
        .map(f -> (RoundClosed) ((LedgerEntry) f.record().value()).getEvent())
        .toList();
  }

  private List<LedgerEntry> ledger() {
    return task.context.forwarded().stream()
        .filter(f -> f.childName().equals(Optional.of(RoundCoordinator.ROUNDS)))
        .map(f -> (LedgerEntry) f.record().value())
        .toList();
  }

  private <E> List<E> events(Class<E> type) {
    return ledger().stream()
        .map(LedgerEntry::getEvent)
        .filter(type::isInstance)
        .map(type::cast)
        .toList();
  }

  private List<RejectReason> rejections() {
    return events(UpdateRejected.class).stream().map(UpdateRejected::getReason).toList();
  }

  private List<RejectReason> refusals() {
    return task.forwarded(RejectedRecord.class).stream().map(RejectedRecord::getReason).toList();
  }
}
