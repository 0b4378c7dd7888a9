package io.coppice.system;

import static org.assertj.core.api.Assertions.assertThat;

import io.coppice.audit.RunVerifier;
import io.coppice.audit.Verification;
import io.coppice.audit.Violation;
import io.coppice.audit.records.MemoryEvidence;
import io.coppice.protocol.log.LogRecord;
import io.coppice.protocol.log.TransactionalWriter;
import io.coppice.run.TrainingPlan;
import io.coppice.schemas.AgentAccepted;
import io.coppice.schemas.AggregateShard;
import io.coppice.schemas.CheckpointShard;
import io.coppice.schemas.ContentDigest;
import io.coppice.schemas.Contributor;
import io.coppice.schemas.LayerMask;
import io.coppice.schemas.LedgerEntry;
import io.coppice.schemas.MaskPublished;
import io.coppice.schemas.Participation;
import io.coppice.schemas.RejectReason;
import io.coppice.schemas.RoundClosed;
import io.coppice.schemas.RoundOpened;
import io.coppice.schemas.RunAccepted;
import io.coppice.schemas.RunAction;
import io.coppice.schemas.RunCommand;
import io.coppice.schemas.RunFinished;
import io.coppice.schemas.RunResumed;
import io.coppice.schemas.RunStopped;
import io.coppice.schemas.ShardKind;
import io.coppice.schemas.Signatures;
import io.coppice.schemas.StopCause;
import io.coppice.schemas.Topic;
import io.coppice.schemas.TrainingRun;
import io.coppice.schemas.UpdateRejected;
import io.coppice.schemas.UpdateShard;
import io.coppice.schemas.UpdateSubmitted;
import io.coppice.testing.Definitions;
import io.coppice.testing.Submissions;
import java.nio.ByteBuffer;
import java.util.List;
import java.util.Optional;
import java.util.OptionalInt;
import java.util.function.Consumer;
import java.util.function.Predicate;
import java.util.stream.IntStream;
import java.util.stream.Stream;
import org.apache.avro.specific.SpecificData;
import org.apache.avro.specific.SpecificRecord;
import org.junit.jupiter.api.BeforeAll;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.extension.ExtendWith;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.Arguments;
import org.junit.jupiter.params.provider.MethodSource;

/**
 * The audit finds tampering with the log of a real run at the changed record. The tests assume the
 * strongest attacker: wherever possible, it also updates digests and the ledger's chain.
 */
@Tag("slow")
@ExtendWith(SharedCluster.class)
class TamperTest {

  private static final int ROUNDS = 5;
  private static final int ROUND = 2;
  private static final String AGENT = "agent-1";

  private static MemoryEvidence original;
  private static String seal;
  private static int shardOfMoments;

  @BeforeAll
  static void train(LocalCluster cluster) throws Exception {
    TrainingPlan run =
        cluster.define(
            TestRuns.prunefl(
                    "tampered", ROUNDS, new Participation(3, 3, Definitions.NO_DEADLINE, null))
                .build());
    cluster.startAgent(run, "agent-0");
    cluster.startAgent(run, AGENT);
    RunLog log = cluster.await(run, "two agents", l -> l.events(AgentAccepted.class).size() == 2);
    submitForged(cluster, run);
    cluster.await(run, "a rejection", l -> !l.events(UpdateRejected.class).isEmpty());
    cluster.kafka().command(run.id(), RunAction.STOP, "the lab moves", "ann@desk");
    cluster.await(run, "a stop", l -> !l.events(RunStopped.class).isEmpty());
    cluster.startAgent(run, "agent-2");
    cluster.await(run, "three agents", l -> l.events(AgentAccepted.class).size() == 3);
    assertThat(log.events(RoundOpened.class)).isEmpty();
    cluster.kafka().command(run.id(), RunAction.RESUME, "", "ann@desk");
    cluster.finish(run);
    assertThat(log.events(UpdateRejected.class))
        .extracting(UpdateRejected::getReason)
        .containsExactly(RejectReason.BAD_SIGNATURE);
    original = cluster.evidence(run);
    shardOfMoments = run.shards().count(run.layout().size());

    Verification verified = original.verify();
    assertThat(verified.violation()).isEmpty();
    assertThat(verified.rejected()).isEqualTo(1);
    assertThat(verified.updates()).isEqualTo(3 * ROUNDS);
    assertThat(verified.masks()).isEqualTo(2);
    seal = verified.head();
  }

  private static void submitForged(LocalCluster cluster, TrainingPlan run) {
    UpdateSubmitted forged = Submissions.of(run.id(), 0, AGENT);
    forged.setSignature(ByteBuffer.allocate(64));
    try (TransactionalWriter writer = cluster.kafka().writer("forger", run.id())) {
      writer.begin();
      writer.sendByRun(Topic.SUBMISSIONS, cluster.serdes().submissions, run.id(), forged);
      writer.commit();
    }
  }

  /** A change, the record at which the audit must find it, and the field ("" for the record). */
  private static Arguments row(
      String what, LogRecord place, String field, Consumer<MemoryEvidence> tampering) {
    return Arguments.argumentSet(what, place, field, tampering);
  }

  static Stream<Arguments> tamperings() {
    return Stream.of(bits(), deletions(), swaps(), stops(), contributors(), replays())
        .flatMap(List::stream);
  }

  @ParameterizedTest
  @MethodSource("tamperings")
  void findsTampering(LogRecord place, String field, Consumer<MemoryEvidence> tampering)
      throws Exception {
    assertThat(violation(tampering).getMessage())
        .startsWith(place.position() + (field.isEmpty() ? ":" : ", field " + field + ":"));
  }

  private static List<Arguments> bits() {
    LogRecord update = update(ROUND, AGENT, 3);
    LogRecord aggregate = aggregate(ROUND, 5);
    LogRecord mask = original.all(Topic.MASKS).getLast();
    LogRecord definition = original.all(Topic.RUNS).getFirst();
    LogRecord parameters = checkpoint(c -> c.getRound() == ROUNDS && c.getShard() == 7);
    LogRecord optimiser = checkpoint(c -> c.getRound() == ROUNDS && c.getShard() == shardOfMoments);
    LogRecord early = checkpoint(c -> c.getRound() > 0 && c.getRound() < ROUNDS);
    Consumer<UpdateShard> bitOfUpdate = u -> flip(u.getValues(), 5);
    Consumer<AggregateShard> bitOfAggregate = a -> flip(a.getValues(), 9);
    Consumer<CheckpointShard> bitOfCheckpoint = c -> flip(c.getValues(), 8);
    Consumer<CheckpointShard> skipped = c -> c.getAggregatePositions().set(1, 1_000_000L);
    Consumer<CheckpointShard> beforeTheRun = c -> c.setRound(-1);
    Consumer<MaskPublished> objective =
        m -> m.getDecision().setObjectiveAfter(m.getDecision().getObjectiveAfter() * 2);
    Consumer<TrainingRun> rate = run -> run.getTraining().setLearningRate(0.11);
    return List.of(
        row("bit of an update", update, "values", change(update, bitOfUpdate)),
        row("bit of an aggregate", aggregate, "digest", change(aggregate, bitOfAggregate)),
        row("and its digest", aggregate, "values", changeWithDigest(aggregate, bitOfAggregate)),
        row("weight in a mask", mask, "digest", change(mask, TamperTest::exchange)),
        row(
            "and its digest",
            mask,
            "layers[2].bitmap",
            changeWithDigest(mask, TamperTest::exchange)),
        row("decision", mask, "decision.objectiveAfter", changeWithDigest(mask, objective)),
        row("bit of a checkpoint", parameters, "digest", change(parameters, bitOfCheckpoint)),
        row("and its digest", parameters, "values", changeWithDigest(parameters, bitOfCheckpoint)),
        row("bit of the optimiser", optimiser, "digest", change(optimiser, bitOfCheckpoint)),
        row("and its digest", optimiser, "values", changeWithDigest(optimiser, bitOfCheckpoint)),
        row(
            "checkpoint that skips aggregates",
            early,
            "aggregatePositions[1]",
            changeWithDigest(early, skipped)),
        row("checkpoint before the run", early, "digest", change(early, beforeTheRun)),
        row("definition", definition, "", change(definition, rate)));
  }

  private static List<Arguments> deletions() {
    LogRecord update = update(ROUND, AGENT, 3);
    LogRecord rejection = event(UpdateRejected.class, r -> true);
    LogRecord accepted = event(RunAccepted.class, r -> true);
    List<LogRecord> masks = original.all(Topic.MASKS);
    return List.of(
        row("deleted update", update, "", log -> log.remove(update)),
        row(
            "deleted submission",
            closed(ROUND),
            "contributors[1].submissionDigest",
            log -> log.remove(submission(ROUND, AGENT))),
        row(
            "deleted rejected submission",
            rejection,
            "submissionDigest",
            log -> log.remove(original.all(Topic.SUBMISSIONS).getFirst())),
        row(
            "deleted aggregate",
            aggregate(ROUND, 5 + TestCluster.SHARD_PARTITIONS),
            "shard",
            log -> log.remove(aggregate(ROUND, 5))),
        row("deleted mask", masks.get(2), "version", log -> log.remove(masks.get(1))),
        row("deleted close", opened(ROUND + 1), "round", log -> log.remove(closed(ROUND))),
        row("deleted opening", closed(ROUND), "eventsDigest", log -> log.remove(opened(ROUND))),
        row("deleted rejection", closed(0), "eventsDigest", log -> log.remove(rejection)),
        row(
            "deleted acceptance",
            event(AgentAccepted.class, a -> true),
            "event",
            log -> log.remove(accepted)),
        row("updates cut off", update, "", log -> log.truncate(update)));
  }

  private static List<Arguments> swaps() {
    LogRecord one = update(ROUND, AGENT, 3);
    LogRecord other = update(ROUND, "agent-2", 3);
    LogRecord first = one.offset() < other.offset() ? one : other;
    LogRecord aggregate = aggregate(ROUND, 5);
    return List.of(
        row("updates of two agents", first, "agentId", log -> log.swap(one, other)),
        row(
            "shards",
            one,
            "shard",
            log -> log.swap(one, update(ROUND, AGENT, 3 + TestCluster.SHARD_PARTITIONS))),
        row(
            "aggregates",
            aggregate,
            "shard",
            log -> log.swap(aggregate, aggregate(ROUND, 5 + TestCluster.SHARD_PARTITIONS))),
        row("rounds", closed(ROUND), "round", log -> log.swap(closed(ROUND), closed(ROUND + 1))));
  }

  private static List<Arguments> stops() {
    LogRecord stop = original.all(Topic.COMMANDS).getFirst();
    LogRecord resumption = original.all(Topic.COMMANDS).getLast();
    LogRecord stopped = event(RunStopped.class, s -> true);
    LogRecord resumed = event(RunResumed.class, r -> true);
    LogRecord end = event(RunFinished.class, f -> true);
    Consumer<RunCommand> otherAction = c -> c.setAction(RunAction.RESUME);
    Consumer<RunCommand> otherReason = c -> c.setReason("nothing");
    Consumer<RunCommand> otherIssuer = c -> c.setIssuer("eve@desk");
    Consumer<RunCommand> otherCause = c -> c.setCause(StopCause.WITHDRAWAL);
    Consumer<RunCommand> otherRun = c -> c.setRunId("another");
    Consumer<LedgerEntry> reason = e -> ((RunStopped) e.getEvent()).setReason("nothing");
    Consumer<LedgerEntry> round = e -> ((RunStopped) e.getEvent()).setRound(0);
    return List.of(
        row("no stop", stopped, "event", log -> log.remove(stop)),
        row("no resumption", resumed, "event", log -> log.remove(resumption)),
        row("swapped commands", resumed, "event", log -> log.swap(stop, resumption)),
        row("other action", stopped, "event", change(stop, otherAction)),
        row("other reason", stopped, "event", change(stop, otherReason)),
        row("other issuer", stopped, "event", change(stop, otherIssuer)),
        row("other cause", stopped, "event", change(stop, otherCause)),
        row("other run", stopped, "event", change(stop, otherRun)),
        row("no commands", stopped, "event", log -> log.removeTopic(Topic.COMMANDS)),
        row(
            "other reason in the ledger, too",
            closed(0),
            "eventsDigest",
            change(stop, otherReason).andThen(change(stopped, reason))),
        row("two stops", resumed, "event", log -> log.put(resumed, stopped.value())),
        // Before the first round, a resumption alone may start the run, so the next one is wrong.
        row("two resumptions", resumed, "event", log -> log.put(stopped, resumed.value())),
        row("stop in another round", stopped, "round", change(stopped, round)),
        row("stop instead of the end", end, "event", log -> log.put(end, stopped.value())));
  }

  private static List<Arguments> contributors() {
    LogRecord closed = closed(ROUND);
    LogRecord submission = submission(ROUND, AGENT);
    LogRecord aggregate = aggregate(ROUND, 5);
    LogRecord update = update(ROUND, AGENT, 3);
    Consumer<LedgerEntry> addition =
        e -> contributors(e).add(1, new Contributor("agent-01", 10L, ByteBuffer.allocate(32)));
    Consumer<LedgerEntry> omission = e -> contributors(e).remove(1);
    Consumer<LedgerEntry> lighter = e -> contributors(e).get(1).setWeight(9L);
    // One submission counts twice, the second time under the name of a participant.
    Consumer<LedgerEntry> repetition =
        e -> {
          Contributor other = contributors(e).get(1);
          contributors(e)
              .set(0, new Contributor("agent-0", other.getWeight(), other.getSubmissionDigest()));
        };
    Consumer<UpdateSubmitted> lighterSubmission = s -> s.setWeight(s.getWeight() - 1);
    Consumer<AggregateShard> heavierSum = a -> a.setTotalWeight(a.getTotalWeight() + 1);
    Consumer<UpdateShard> heavierUpdate = u -> u.setWeight(u.getWeight() + 1);
    return List.of(
        row("added contributor", closed, "digest", change(closed, addition)),
        row("and the chain", closed, "contributors[1].agentId", changeWithChain(closed, addition)),
        row(
            "repeated submission",
            closed,
            "contributors[0].submissionDigest",
            changeWithChain(closed, repetition)),
        row("removed contributor", closed, "digest", change(closed, omission)),
        row("and the chain", closed, "contributors", changeWithChain(closed, omission)),
        row(
            "weight in the ledger",
            closed,
            "contributors[1].weight",
            changeWithChain(closed, lighter)),
        row(
            "weight of a submission",
            submission,
            "signature",
            change(submission, lighterSubmission)),
        row("total weight", aggregate, "totalWeight", changeWithDigest(aggregate, heavierSum)),
        row("weight of an update", update, "weight", change(update, heavierUpdate)));
  }

  private static List<Arguments> replays() {
    LogRecord submission = submission(ROUND, AGENT);
    LogRecord aggregate = aggregate(ROUND, 5);
    LogRecord accepted = event(AgentAccepted.class, a -> a.getAgentId().equals(AGENT));
    LogRecord mask = original.all(Topic.MASKS).get(1);
    Consumer<UpdateSubmitted> forgery =
        s -> s.setSignature(Signatures.sign(s, Signatures.newKeyPair().getPrivate()));
    Consumer<LedgerEntry> otherKey =
        e ->
            ((AgentAccepted) e.getEvent())
                .setPublicKey(Signatures.encode(Signatures.newKeyPair().getPublic()));
    return List.of(
        row("forged signature", submission, "signature", change(submission, forgery)),
        // Who takes an agent's place with another key must also change its entry in the ledger.
        row("replaced key", closed(0), "eventsDigest", change(accepted, otherKey)),
        row(
            "replayed submission",
            submission,
            "round",
            log -> log.put(submission, submission(0, AGENT).value())),
        row(
            "replayed aggregate",
            aggregate,
            "round",
            log -> log.put(aggregate, aggregate(ROUND - 1, 5).value())),
        row("unreadable record", mask, "", log -> log.put(unreadable(mask))));
  }

  private static LogRecord unreadable(LogRecord record) {
    return new LogRecord(
        record.topic(),
        record.partition(),
        record.offset(),
        record.timestamp(),
        record.key(),
        null,
        "not in Confluent's wire format",
        3,
        ByteBuffer.wrap(new byte[] {1, 2, 3}));
  }

  @Test
  void findsAMalformedCheckpoint() throws Exception {
    LogRecord checkpoint = checkpoint(c -> c.getRound() == ROUNDS && c.getShard() == 0);
    List<Consumer<CheckpointShard>> forgeries =
        List.of(
            c -> c.getAggregatePositions().removeLast(),
            c -> c.setValues(ByteBuffer.allocate(4)),
            c -> c.setActiveParameters(c.getActiveParameters() - 1),
            c -> c.setActiveParameters(Integer.MAX_VALUE),
            c -> c.setValueCount(Integer.MAX_VALUE));
    for (Consumer<CheckpointShard> forgery : forgeries) {
      MemoryEvidence log = original.copy();
      changeWithDigest(checkpoint, forgery).accept(log);
      assertThat(log.verify().violation().orElseThrow().getMessage())
          .startsWith(checkpoint.position() + ", field ");
    }
  }

  @Test
  void findsAnInvalidDefinition() throws Exception {
    LogRecord accepted = event(RunAccepted.class, r -> true);
    Violation violation =
        violation(
            log -> {
              LogRecord definition = log.all(Topic.RUNS).getFirst();
              log.change(
                  definition,
                  TrainingRun.class,
                  run -> {
                    run.getParticipation().setQuorum(0);
                    return run;
                  });
              TrainingRun changed = (TrainingRun) log.all(Topic.RUNS).getFirst().value();
              log.change(
                  accepted,
                  LedgerEntry.class,
                  entry -> {
                    ((RunAccepted) entry.getEvent()).setDefinitionDigest(ContentDigest.of(changed));
                    return entry;
                  });
            });
    assertThat(violation.getMessage())
        .startsWith(accepted.position() + ", field event:")
        .contains("agents.quorum is 0; it must be a whole number of at least 1.");
  }

  @Test
  void findsADeletedLastMask() throws Exception {
    Violation violation = violation(log -> log.remove(original.all(Topic.MASKS).getLast()));
    assertThat(violation.topic()).isEqualTo(Topic.MASKS);
    assertThat(violation.offset()).isEmpty();
  }

  @Test
  void findsARoundOpenedInAStoppedRun() throws Exception {
    Violation violation = violation(log -> log.remove(event(RunResumed.class, r -> true)));
    assertThat(violation.getMessage())
        .isEqualTo(
            opened(0).position() + ", field event: Round 0 was opened while the run was stopped.");
  }

  @Test
  void acceptsRefusedCommands() throws Exception {
    MemoryEvidence log = original.copy();
    LogRecord stop = original.all(Topic.COMMANDS).getFirst();
    LogRecord resumption = original.all(Topic.COMMANDS).getLast();
    log.put(moved(stop, resumption.offset()));
    log.put(moved(resumption, resumption.offset() + 1));
    log.put(moved(resumption, resumption.offset() + 2));
    assertThat(log.verify().holds()).isTrue();
  }

  private static LogRecord moved(LogRecord record, long offset) {
    return new LogRecord(
        record.topic(),
        record.partition(),
        offset,
        record.timestamp(),
        record.key(),
        record.value(),
        null,
        record.bytes(),
        null);
  }

  @Test
  void findsSwappedLedgerEntries() throws Exception {
    Violation violation = violation(log -> log.swap(closed(ROUND), opened(ROUND + 1)));
    assertThat(violation.topic()).isEqualTo(Topic.ROUNDS);
    assertThat(violation.offset().orElseThrow())
        .as("%s", violation)
        .isBetween(closed(ROUND).offset(), opened(ROUND + 1).offset());
  }

  @Test
  void findsACutLog() throws Exception {
    Violation ledger = violation(log -> log.truncate(closed(ROUND)));
    assertThat(ledger.topic()).isEqualTo(Topic.ROUNDS);
    assertThat(ledger.what()).startsWith("The ledger ends with round " + (ROUND - 1));

    // Which contributor's submission is missing first depends on the run.
    Violation submissions = violation(log -> log.truncate(submission(ROUND, AGENT)));
    assertThat(submissions.getMessage())
        .startsWith(closed(ROUND).position() + ", field contributors[");
    assertThat(submissions.field()).endsWith("].submissionDigest");

    Violation aggregates = violation(log -> log.truncate(aggregate(ROUND, 5)));
    assertThat(aggregates.topic()).isEqualTo(Topic.AGGREGATES);
    assertThat(aggregates.partition()).isEqualTo(aggregate(ROUND, 5).partition());
  }

  /**
   * If all topics are cut at the same point, the log looks like that of a younger run. Only a later
   * digest shows the difference.
   */
  @Test
  void sealShowsThatAllTopicsWereCut() throws Exception {
    MemoryEvidence log = original.copy();
    log.truncate(event(RunFinished.class, f -> true));
    Verification unfinished = log.verify();
    assertThat(unfinished.holds()).isTrue();
    assertThat(unfinished.finished()).isFalse();

    RunVerifier.Options sealed =
        new RunVerifier.Options(OptionalInt.empty(), Optional.of(seal.substring(0, 16)), 1);
    assertThat(original.verify(sealed).holds()).isTrue();
    assertThat(log.verify(sealed).violation().orElseThrow().what())
        .contains("No entry up to round 4 has the digest " + seal.substring(0, 16));
  }

  // Parts of a run

  @Test
  void verifiesUpToARound() throws Exception {
    Verification part = original.verify(upTo(ROUND));
    assertThat(part.violation()).isEmpty();
    assertThat(part.lastRound()).isEqualTo(ROUND);
    assertThat(part.finished()).isFalse();

    MemoryEvidence late = original.copy();
    LogRecord update = update(ROUNDS - 1, AGENT, 3);
    change(update, (UpdateShard u) -> flip(u.getValues(), 5)).accept(late);
    assertThat(late.verify(upTo(ROUNDS - 2)).violation()).isEmpty();
    assertThat(late.verify().violation().orElseThrow().getMessage()).startsWith(update.position());
  }

  private static RunVerifier.Options upTo(int round) {
    return new RunVerifier.Options(OptionalInt.of(round), Optional.empty(), 2);
  }

  // Places

  private static LogRecord update(int round, String agent, int shard) {
    return original.first(
        Topic.UPDATES,
        UpdateShard.class,
        u ->
            u.getRound() == round
                && u.getAgentId().equals(agent)
                && u.getKind() == ShardKind.DELTA
                && u.getShard() == shard);
  }

  private static LogRecord aggregate(int round, int shard) {
    return original.first(
        Topic.AGGREGATES,
        AggregateShard.class,
        a -> a.getRound() == round && a.getShard() == shard);
  }

  private static LogRecord checkpoint(Predicate<CheckpointShard> wanted) {
    return original.first(Topic.CHECKPOINTS, CheckpointShard.class, wanted);
  }

  private static LogRecord submission(int round, String agent) {
    return original.first(
        Topic.SUBMISSIONS,
        UpdateSubmitted.class,
        s -> s.getRound() == round && s.getAgentId().equals(agent) && !s.getShards().isEmpty());
  }

  private static LogRecord closed(int round) {
    return event(RoundClosed.class, c -> c.getRound() == round);
  }

  private static LogRecord opened(int round) {
    return event(RoundOpened.class, o -> o.getRound() == round);
  }

  private static <E> LogRecord event(Class<E> type, Predicate<E> wanted) {
    return original.first(
        Topic.ROUNDS,
        LedgerEntry.class,
        entry -> type.isInstance(entry.getEvent()) && wanted.test(type.cast(entry.getEvent())));
  }

  // Tampering

  private static <T extends SpecificRecord> Consumer<MemoryEvidence> change(
      LogRecord record, Consumer<T> change) {
    @SuppressWarnings("unchecked") // rows name records and changes that fit
    Class<T> type = (Class<T>) record.value().getClass();
    return log ->
        log.change(
            record,
            type,
            value -> {
              change.accept(value);
              return value;
            });
  }

  private static <T extends SpecificRecord> Consumer<MemoryEvidence> changeWithDigest(
      LogRecord record, Consumer<T> change) {
    return change(
        record,
        change.andThen(
            value -> {
              switch (value) {
                case AggregateShard a -> a.setDigest(ContentDigest.of(a));
                case CheckpointShard c -> c.setDigest(ContentDigest.of(c));
                case MaskPublished m -> m.setDigest(ContentDigest.of(m));
                default -> throw new IllegalArgumentException(value.getClass().getName());
              }
            }));
  }

  private static Consumer<MemoryEvidence> changeWithChain(
      LogRecord record, Consumer<LedgerEntry> change) {
    return change(record, change).andThen(TamperTest::mendChain);
  }

  private static List<Contributor> contributors(LedgerEntry entry) {
    return ((RoundClosed) entry.getEvent()).getContributors();
  }

  private static void flip(ByteBuffer values, int at) {
    values.put(at, (byte) (values.get(at) ^ 1));
  }

  /** Prunes one weight of the third layer and keeps another instead. */
  private static void exchange(MaskPublished mask) {
    LayerMask layer = mask.getLayers().get(2);
    ByteBuffer bitmap = layer.getBitmap();
    for (int bit : new int[] {1, 0}) {
      int weight =
          IntStream.range(0, 8 * bitmap.remaining())
              .filter(i -> (bitmap.get(i / 8) >> (i % 8) & 1) == bit)
              .findFirst()
              .orElseThrow();
      bitmap.put(weight / 8, (byte) (bitmap.get(weight / 8) ^ 1 << (weight % 8)));
    }
  }

  /** Makes every entry of the ledger match the previous ones again. */
  private static void mendChain(MemoryEvidence log) {
    ByteBuffer previous = ByteBuffer.allocate(0);
    ByteBuffer events = ByteBuffer.allocate(0);
    for (LogRecord record : log.all(Topic.ROUNDS)) {
      LedgerEntry entry =
          SpecificData.get().deepCopy(LedgerEntry.getClassSchema(), (LedgerEntry) record.value());
      log.put(record, entry);
      switch (entry.getEvent()) {
        case RoundClosed closed -> {
          closed.setPreviousDigest(previous);
          closed.setEventsDigest(events);
          closed.setDigest(ContentDigest.of(entry.getRunId(), closed));
          previous = closed.getDigest();
          events = ByteBuffer.allocate(0);
        }
        case RunFinished finished -> {
          finished.setPreviousDigest(previous);
          finished.setEventsDigest(events);
          finished.setDigest(ContentDigest.of(entry.getRunId(), finished));
        }
        default -> events = ContentDigest.chained(events, entry);
      }
    }
  }

  private static Violation violation(Consumer<MemoryEvidence> tampering)
      throws InterruptedException {
    MemoryEvidence log = original.copy();
    tampering.accept(log);
    Verification verification = log.verify();
    assertThat(verification.finished()).isFalse();
    return verification.violation().orElseThrow();
  }
}
