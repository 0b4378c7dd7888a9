package io.coppice.system;

import static org.assertj.core.api.Assertions.assertThat;

import io.coppice.audit.SignedPast;
import io.coppice.audit.Verification;
import io.coppice.audit.records.MemoryEvidence;
import io.coppice.common.encoding.Encoding;
import io.coppice.protocol.LogTensors;
import io.coppice.protocol.ledger.ShardSum;
import io.coppice.protocol.ledger.ShardValues;
import io.coppice.protocol.log.LogRecord;
import io.coppice.run.TrainingPlan;
import io.coppice.schemas.AgentAccepted;
import io.coppice.schemas.AggregateShard;
import io.coppice.schemas.CheckpointShard;
import io.coppice.schemas.CloseReason;
import io.coppice.schemas.ContentDigest;
import io.coppice.schemas.Contribution;
import io.coppice.schemas.Contributor;
import io.coppice.schemas.LedgerEntry;
import io.coppice.schemas.Participation;
import io.coppice.schemas.RoundClosed;
import io.coppice.schemas.RoundOpened;
import io.coppice.schemas.RunAccepted;
import io.coppice.schemas.RunFinished;
import io.coppice.schemas.TensorEncoding;
import io.coppice.schemas.Topic;
import io.coppice.schemas.TrainingRun;
import io.coppice.schemas.UpdateShard;
import io.coppice.schemas.UpdateSubmitted;
import io.coppice.testing.Definitions;
import io.coppice.testing.Partners;
import java.nio.ByteBuffer;
import java.nio.file.Path;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.function.Consumer;
import java.util.stream.Collectors;
import org.apache.avro.specific.SpecificData;
import org.junit.jupiter.api.BeforeAll;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.extension.ExtendWith;
import org.junit.jupiter.api.io.TempDir;

/**
 * Somebody who writes the whole log, but knows no agent's key, changes the past of a run and
 * computes all that follows again. Agents have signed what they trained from, so it is found at the
 * first update that was trained from something else.
 */
@Tag("slow")
@ExtendWith(SharedCluster.class)
class RewrittenPastTest {

  private static final int ROUNDS = 4;
  private static final String AGENT = "agent-1";
  private static final Partners PARTNERS = new Partners("east", "north", "west");
  private static final ByteBuffer NONE = ByteBuffer.allocate(0);

  private static MemoryEvidence original;
  private static TrainingPlan run;

  @BeforeAll
  static void train(LocalCluster cluster) throws Exception {
    TrainingRun.Builder definition =
        TestRuns.tiny("past", ROUNDS, new Participation(2, 1, Definitions.NO_DEADLINE, null));
    definition.getPruning().setPolicy("none");
    definition.setTraining(Definitions.training(2, 5, 0.1, 1)); // models are sums of aggregates
    run = cluster.define(definition.build());
    cluster.startAgent(run, "agent-0");
    cluster.startAgent(run, AGENT);
    cluster.finish(run);
    original = cluster.evidence(run);
    Verification verified = original.verify();
    assertThat(verified.violation()).isEmpty();
    SignedPast signed = verified.signedPast();
    assertThat(signed.lastRound()).isEqualTo(ROUNDS - 1);
    assertThat(signed.otherModels()).isZero();
  }

  @Test
  void findsALeftOutUpdate() throws Exception {
    MemoryEvidence log = original.copy();
    leaveOut(log, 1);
    finds(log, 2, "basis", "The agent has signed other rounds before it.");
  }

  /** Nobody has trained from the last round. Its seal is another one. */
  @Test
  void onlyTheSealShowsAChangedLastRound() throws Exception {
    MemoryEvidence log = original.copy();
    leaveOut(log, ROUNDS - 1);
    Verification verified = log.verify();
    assertThat(verified.violation()).isEmpty();
    assertThat(verified.signedPast().lastRound()).isEqualTo(ROUNDS - 1);
    assertThat(verified.head()).isNotEqualTo(original.verify().head());
  }

  /** An empty digest would switch off the comparison with what the agents have signed. */
  @Test
  void findsAnEmptyDigestOfTheDeltas() throws Exception {
    MemoryEvidence log = original.copy();
    log.change(
        closed(log, 1),
        LedgerEntry.class,
        entry -> {
          RoundClosed closed = (RoundClosed) entry.getEvent();
          closed.setDeltasDigest(NONE);
          closed.setDigest(ContentDigest.of(run.id(), closed));
          return entry;
        });
    assertThat(log.verify().violation().orElseThrow().place())
        .isEqualTo(closed(log, 1).position() + ", field deltasDigest");
  }

  @Test
  void findsAnotherLearningRate() throws Exception {
    MemoryEvidence log = original.copy();
    redefine(log, definition -> definition.getTraining().setLearningRate(0.2));
    finds(log, 0, "basis", "The agent has signed another definition of the run.");
  }

  @Test
  void findsARunCutShort() throws Exception {
    MemoryEvidence log = original.copy();
    redefine(log, definition -> definition.setRounds(2));
    LogRecord second = closed(log, 1);
    LogRecord end = log.all(Topic.ROUNDS).getLast();
    log.all(Topic.ROUNDS).stream()
        .filter(record -> record.offset() > second.offset() && record != end)
        .forEach(log::remove);
    changeEvents(log, RunFinished.class, finished -> finished.setRounds(2));
    for (Topic topic : List.of(Topic.SUBMISSIONS, Topic.UPDATES, Topic.AGGREGATES)) {
      log.all(topic).stream().filter(record -> round(record) >= 2).forEach(log::remove);
    }
    mendChain(log);
    finds(log, 0, "basis", "The agent has signed another definition of the run.");
  }

  /** Nobody can leave out an update of a private run. But what the ledger says can be changed. */
  @Test
  void findsOtherTimesInAPrivateRun(LocalCluster cluster, @TempDir Path memory) throws Exception {
    String[] agents = {"agent-0", AGENT, "agent-2"};
    TrainingRun.Builder definition =
        TestRuns.tiny("private-past", 2, new Participation(3, 3, Definitions.NO_DEADLINE, null));
    definition.getPruning().setPolicy("none");
    cluster.startKeepers(PARTNERS, memory);
    TrainingPlan secret = cluster.define(cluster.makePrivate(definition, PARTNERS, agents));
    for (String agent : agents) {
      cluster.startAgent(secret, agent);
    }
    cluster.finish(secret);
    cluster.stopKeepers();
    MemoryEvidence log = cluster.evidence(secret);
    assertThat(log.verify().signedPast().lastRound()).isEqualTo(1);
    changeEvents(log, RoundOpened.class, RewrittenPastTest::openEarlier);
    mendChain(log);
    finds(log, 1, "basis", "The agent has signed other rounds before it.");
  }

  private static void openEarlier(RoundOpened opened) {
    opened.setOpenedAt(opened.getOpenedAt().minusSeconds(3600));
    opened.setDeadlineAt(opened.getDeadlineAt().minusSeconds(3600));
  }

  private static void finds(MemoryEvidence log, int round, String field, String what)
      throws InterruptedException {
    assertThat(log.verify().violation().orElseThrow().getMessage())
        .matches(
            place ->
                submissionsOf(log, round).stream().anyMatch(s -> place.startsWith(s.position())))
        .contains(", field " + field + ":")
        .endsWith(what);
  }

  private static List<LogRecord> submissionsOf(MemoryEvidence log, int round) {
    return log.all(Topic.SUBMISSIONS).stream().filter(record -> round(record) == round).toList();
  }

  private static int round(LogRecord record) {
    return switch (record.value()) {
      case UpdateSubmitted submission -> submission.getRound();
      case UpdateShard update -> update.getRound();
      case AggregateShard aggregate -> aggregate.getRound();
      default -> throw new IllegalArgumentException(record.position());
    };
  }

  // Rewriting

  private static void redefine(MemoryEvidence log, Consumer<TrainingRun> change) {
    log.change(
        log.all(Topic.RUNS).getFirst(),
        TrainingRun.class,
        definition -> {
          change.accept(definition);
          return definition;
        });
    TrainingRun changed = (TrainingRun) log.all(Topic.RUNS).getFirst().value();
    changeEvents(
        log,
        RunAccepted.class,
        accepted -> accepted.setDefinitionDigest(ContentDigest.of(changed)));
    mendChain(log);
  }

  private static void leaveOut(MemoryEvidence log, int round) {
    changeEvents(
        log,
        RoundClosed.class,
        closed -> {
          if (closed.getRound() == round) {
            closed.setContributors(
                closed.getContributors().stream()
                    .filter(contributor -> !contributor.getAgentId().equals(AGENT))
                    .toList());
            closed.setReason(CloseReason.DEADLINE);
            closed.setClosedAt(closed.getClosedAt().plusMillis(Definitions.NO_DEADLINE));
          }
        });
    for (Topic topic : List.of(Topic.SUBMISSIONS, Topic.UPDATES)) {
      log.all(topic).stream()
          .filter(record -> round(record) == round && record.value().toString().contains(AGENT))
          .forEach(log::remove);
    }
    joinAgain(log, round);
    aggregateAgain(log);
    writeCheckpointsAgain(log);
    mendChain(log);
  }

  /** An agent that was silent is only asked again when it has joined again. */
  private static void joinAgain(MemoryEvidence log, int round) {
    LogRecord closed = closed(log, round);
    LogRecord joined =
        log.all(Topic.ROUNDS).stream()
            .filter(r -> event(r) instanceof AgentAccepted a && a.getAgentId().equals(AGENT))
            .findFirst()
            .orElseThrow();
    List<LogRecord> later =
        log.all(Topic.ROUNDS).stream().filter(r -> r.offset() > closed.offset()).toList();
    later.forEach(log::remove);
    later.forEach(r -> log.put(at(r, r.offset() + 1, r.timestamp())));
    log.put(at(joined, closed.offset() + 1, closed.timestamp()));
  }

  private static LogRecord at(LogRecord r, long offset, long timestamp) {
    return new LogRecord(
        r.topic(), r.partition(), offset, timestamp, r.key(), r.value(), null, r.bytes(), null);
  }

  private static LogRecord closed(MemoryEvidence log, int round) {
    return log.all(Topic.ROUNDS).stream()
        .filter(r -> event(r) instanceof RoundClosed closed && closed.getRound() == round)
        .findFirst()
        .orElseThrow();
  }

  private static Object event(LogRecord record) {
    return ((LedgerEntry) record.value()).getEvent();
  }

  private static <T> void changeEvents(MemoryEvidence log, Class<T> type, Consumer<T> change) {
    log.all(Topic.ROUNDS).stream()
        .filter(record -> type.isInstance(event(record)))
        .forEach(
            record ->
                log.change(
                    record,
                    LedgerEntry.class,
                    entry -> {
                      change.accept(type.cast(entry.getEvent()));
                      return entry;
                    }));
  }

  private static void aggregateAgain(MemoryEvidence log) {
    for (LogRecord record : log.all(Topic.AGGREGATES)) {
      log.change(record, AggregateShard.class, shard -> sum(log, record, shard));
    }
  }

  private static AggregateShard sum(MemoryEvidence log, LogRecord record, AggregateShard shard) {
    RoundClosed closed = (RoundClosed) event(closed(log, shard.getRound()));
    Map<String, Long> weights =
        closed.getContributors().stream()
            .collect(Collectors.toMap(Contributor::getAgentId, Contributor::getWeight));
    shard.setContributions(
        shard.getContributions().stream()
            .filter(part -> weights.containsKey(part.getAgentId()))
            .toList());
    ShardSum sum = ShardSum.of(shard.getKind(), shard.getValueCount(), TensorEncoding.FLOAT32);
    for (Contribution part : shard.getContributions()) {
      LogRecord update =
          log.all(Topic.UPDATES).stream()
              .filter(r -> r.partition() == record.partition() && r.offset() == part.getOffset())
              .findFirst()
              .orElseThrow();
      sum.add(new ShardValues().read((UpdateShard) update.value()), weights.get(part.getAgentId()));
    }

    shard.setTotalWeight(weights.values().stream().mapToLong(Long::longValue).sum());
    shard.setValues(sum.result(closed, shard.getShard()));
    shard.setDigest(ContentDigest.of(shard));
    return shard;
  }

  private static void writeCheckpointsAgain(MemoryEvidence log) {
    float[] model = run.initialParameters();
    Map<Integer, float[]> models = new HashMap<>(Map.of(0, model.clone()));
    int size = run.definition().getShardValues();
    for (int round = 0; round < ROUNDS; round++) {
      for (LogRecord record : log.all(Topic.AGGREGATES)) {
        AggregateShard shard = (AggregateShard) record.value();
        if (shard.getRound() == round) {
          float[] values = new float[shard.getValueCount()];
          LogTensors.encoding(shard.getEncoding())
              .decode(shard.getValues(), values, 0, values.length);
          for (int i = 0; i < values.length; i++) {
            model[shard.getShard() * size + i] += values[i];
          }
        }
      }
      models.put(round + 1, model.clone());
    }
    for (LogRecord record : log.all(Topic.CHECKPOINTS)) {
      log.change(
          record,
          CheckpointShard.class,
          shard -> {
            shard.setValues(
                Encoding.FLOAT32.encode(
                    models.get(shard.getRound()), shard.getShard() * size, shard.getValueCount()));
            shard.setDigest(ContentDigest.of(shard));
            return shard;
          });
    }
  }

  private static ByteBuffer deltasOf(MemoryEvidence log, int round) {
    return ContentDigest.ofAll(
        log.all(Topic.AGGREGATES).stream()
            .map(record -> (AggregateShard) record.value())
            .filter(shard -> shard.getRound() == round)
            .sorted((a, b) -> a.getShard() - b.getShard())
            .map(AggregateShard::getDigest)
            .toList());
  }

  private static void mendChain(MemoryEvidence log) {
    ByteBuffer previous = NONE;
    ByteBuffer events = NONE;
    int last = -1;
    for (LogRecord record : log.all(Topic.ROUNDS)) {
      LedgerEntry entry =
          SpecificData.get().deepCopy(LedgerEntry.getClassSchema(), (LedgerEntry) record.value());
      log.put(record, entry);
      ByteBuffer deltas = last < 0 ? NONE : deltasOf(log, last);
      switch (entry.getEvent()) {
        case RoundClosed closed -> {
          closed.setPreviousDigest(previous);
          closed.setEventsDigest(events);
          closed.setAggregatesDigest(deltas);
          closed.setDeltasDigest(deltas);
          closed.setDigest(ContentDigest.of(entry.getRunId(), closed));
          previous = closed.getDigest();
          events = NONE;
          last = closed.getRound();
        }
        case RunFinished finished -> {
          finished.setPreviousDigest(previous);
          finished.setEventsDigest(events);
          finished.setAggregatesDigest(deltas);
          finished.setDigest(ContentDigest.of(entry.getRunId(), finished));
        }
        default -> events = ContentDigest.chained(events, entry);
      }
    }
  }
}
