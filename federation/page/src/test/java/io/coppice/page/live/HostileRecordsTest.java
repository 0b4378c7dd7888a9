package io.coppice.page.live;

import static java.nio.charset.StandardCharsets.UTF_8;
import static org.assertj.core.api.Assertions.assertThat;

import io.coppice.common.model.Mask;
import io.coppice.protocol.LogTensors;
import io.coppice.protocol.ledger.RunState;
import io.coppice.protocol.log.LogReader.Entry;
import io.coppice.protocol.log.RunRecords;
import io.coppice.run.TrainingPlan;
import io.coppice.run.plans.TrainingPlans;
import io.coppice.run.view.Absence;
import io.coppice.run.view.RunView;
import io.coppice.schemas.AbsenceReason;
import io.coppice.schemas.AgentAccepted;
import io.coppice.schemas.AgentPresent;
import io.coppice.schemas.AgentRound;
import io.coppice.schemas.ClassAnswers;
import io.coppice.schemas.CloseReason;
import io.coppice.schemas.ContentDigest;
import io.coppice.schemas.Contributor;
import io.coppice.schemas.InMemoryRegistry;
import io.coppice.schemas.LedgerEntry;
import io.coppice.schemas.LogSerdes;
import io.coppice.schemas.MaskOrigin;
import io.coppice.schemas.MaskPublished;
import io.coppice.schemas.MetricEntry;
import io.coppice.schemas.RecordMutator;
import io.coppice.schemas.RecordMutator.Kind;
import io.coppice.schemas.RecordMutator.Mutant;
import io.coppice.schemas.RecordMutator.Raw;
import io.coppice.schemas.RecordSerde;
import io.coppice.schemas.RejectReason;
import io.coppice.schemas.RoundEvaluated;
import io.coppice.schemas.RoundValidated;
import io.coppice.schemas.RunAccepted;
import io.coppice.schemas.Signatures;
import io.coppice.schemas.SumSkipped;
import io.coppice.schemas.Topic;
import io.coppice.schemas.TrainingRun;
import io.coppice.schemas.UpdateRejected;
import io.coppice.testing.Definitions;
import io.coppice.testing.Fuzzing;
import io.coppice.testing.Partners;
import io.coppice.testing.Submissions;
import java.nio.ByteBuffer;
import java.time.Instant;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.SortedMap;
import java.util.TreeMap;
import org.apache.avro.specific.SpecificRecord;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;

/** The page shows all runs with one reader, so no record of one run may make it fail. */
@Tag("random")
@Tag("slow")
class HostileRecordsTest {

  private static final int MUTANTS = 200 * Fuzzing.SCALE;
  private static final ByteBuffer NONE = ByteBuffer.allocate(0);

  private final LogSerdes serdes = new LogSerdes(new InMemoryRegistry());
  private final RecordMutator mutator =
      new RecordMutator(serdes, 1, List.of("run", "a", "evaluator"), Map.of(), Fuzzing.SEED);
  private final TrainingPlan run = TrainingPlan.of(open(), 0);
  private final RunState state = new RunState(run);
  private final List<Raw> log = new ArrayList<>();

  /** The first change that caused each failure. */
  private final Map<String, String> failures = new TreeMap<>();

  private static TrainingRun open() {
    return Definitions.run("run").setRounds(3).build();
  }

  @Test
  void noRecordOfARunMakesThePageFail() {
    writeRun();
    show(run, log, "the genuine log");
    for (int i = 0; i < MUTANTS; i++) {
      int at = i % log.size();
      Mutant mutant = mutator.mutate(log.get(at));
      List<Raw> changed = new ArrayList<>(log.subList(0, i % 2 == 0 ? log.size() : at));
      changed.add(at, mutant.raw());
      show(run, changed, mutant.raw().topic() + " " + mutant.change());
    }

    assertThat(failures).isEmpty();
  }

  @Test
  void noDefinitionMakesThePageFail() {
    SortedMap<String, ByteBuffer> agents = new TreeMap<>();
    for (String agent : List.of("a", "b", "c")) {
      agents.put(agent, Signatures.encode(Signatures.newKeyPair().getPublic()));
    }
    TrainingRun secret =
        new Partners("east", "north", "west").makePrivate(Definitions.run("run"), agents).build();
    List<Raw> genuine = List.of(raw(Topic.RUNS, open()), raw(Topic.RUNS, secret));
    for (int i = 0; i < MUTANTS; i++) {
      Mutant mutant = mutator.mutate(genuine.get(i % 2), Kind.FIELD);
      RunRecords.definition(entry(mutant.raw()), serdes, 1, _ -> {})
          .flatMap(TrainingPlans::of)
          .ifPresent(defined -> show(defined, List.of(), mutant.change()));
    }

    assertThat(failures).isEmpty();
  }

  @Test
  void reportsOfRoundsThatTheRunDoesNotHaveAreNotKept() {
    LiveRuns runs = new LiveRuns(new MaskStore(null));
    runs.add(new RunView(serdes, run, null, List::of));
    for (int round : List.of(-2, 3, Integer.MAX_VALUE)) {
      metric(new AgentRound(round, "a", 1.0, 1L, 1L));
    }

    runs.take(log.stream().map(HostileRecordsTest::entry).toList());

    assertThat(runs.changes(Set.of("run"), "").at("/details/run/rounds")).isEmpty();
  }

  @Test
  void aRepeatedEvaluationChangesNothing() {
    writeRun();
    RunView view = new RunView(serdes, run, null, List::of);
    log.forEach(raw -> view.take(entry(raw)));
    RoundEvaluated once = view.newestVerdict().orElseThrow().evaluated();

    log.forEach(raw -> view.take(entry(raw)));

    assertThat(view.newestVerdict().orElseThrow().evaluated()).isEqualTo(once);
  }

  private void show(TrainingPlan shown, List<Raw> records, String change) {
    try {
      LiveRuns runs = new LiveRuns(new MaskStore(null));
      runs.add(new RunView(serdes, shown, null, List::of));
      runs.take(records.stream().map(HostileRecordsTest::entry).toList());
      assertThat(runs.changes(Set.of("run"), "").toString()).contains("\"run\"");
    } catch (RuntimeException e) {
      List<StackTraceElement> top = List.of(e.getStackTrace()).stream().limit(6).toList();
      failures.putIfAbsent(e.getClass().getSimpleName() + " at " + top, change);
    }
  }

  private void writeRun() {
    ledger(new RunAccepted(run.digestBytes(), Instant.EPOCH));
    metric(new AgentPresent("a", "1.0"));
    metric(Absence.of(run.id(), "b", AbsenceReason.DATA, Signatures.newKeyPair().getPrivate()));
    ledger(new AgentAccepted("a", Definitions.anyKey(), 100, 100L, Instant.EPOCH));
    MaskPublished mask = fullMask();
    log.add(raw(Topic.MASKS, mask));
    List<Contributor> contributors = List.of(new Contributor("a", 100L, ByteBuffer.allocate(32)));
    for (int round = 0; round <= run.lastRound(); round++) {
      ledger(state.opening(Instant.EPOCH).orElseThrow());
      log.add(raw(Topic.SUBMISSIONS, Submissions.of("run", round, "a")));
      metric(new AgentRound(round, "a", 0.5, 100L, 10L));
      ledger(new UpdateRejected(round, "b", NONE, RejectReason.NOT_A_PARTICIPANT, "Unknown."));
      ledger(
          state.closing(
              CloseReason.ALL_REPORTED,
              contributors,
              run.shape(round, mask),
              Instant.EPOCH,
              NONE,
              NONE,
              NONE,
              0));
      List<Integer> each = List.of(10, 10, 10);
      ClassAnswers answers = new ClassAnswers(each, each, List.of(9, 8, round), null);
      metric(new RoundEvaluated(round, "evaluator", 30, 0.6, 0.5, 1.0, 0.1, answers));
    }
    metric(new SumSkipped(1));
    metric(RoundValidated.newBuilder().setRound(2).setError(0.5).setStandardError(0.1).build());
    ledger(state.finishing(Instant.EPOCH, ByteBuffer.allocate(32)));
  }

  private MaskPublished fullMask() {
    Mask full = Mask.full(run.layout());
    MaskPublished mask =
        MaskPublished.newBuilder()
            .setRunId("run")
            .setVersion(0)
            .setEffectiveRound(0)
            .setOrigin(MaskOrigin.INITIAL)
            .setLayers(LogTensors.toLog(full))
            .setActiveParameters(full.activeParameters())
            .setDensity(1)
            .setDigest(NONE)
            .build();
    mask.setDigest(ContentDigest.of(mask));
    return mask;
  }

  private void ledger(Object event) {
    LedgerEntry entry = new LedgerEntry("run", event);
    state.apply(entry);
    log.add(raw(Topic.ROUNDS, entry));
  }

  private void metric(Object event) {
    log.add(raw(Topic.METRICS, new MetricEntry("run", event)));
  }

  @SuppressWarnings("unchecked") // the record has the topic's type
  private Raw raw(Topic topic, SpecificRecord record) {
    var serde = (RecordSerde<SpecificRecord>) serdes.of(topic);
    return new Raw(topic, 0, "run".getBytes(UTF_8), serde.serialize(topic.suffix(), record));
  }

  private static Entry entry(Raw raw) {
    String key = raw.key() == null ? null : new String(raw.key(), UTF_8);
    return new Entry(raw.topic(), raw.partition(), 0, 0, key, raw.value());
  }
}
