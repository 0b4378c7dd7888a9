package io.coppice.run.view;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.entry;

import io.coppice.common.model.Mask;
import io.coppice.common.model.Weights;
import io.coppice.learning.export.TrainedModel;
import io.coppice.learning.training.ClassMetrics;
import io.coppice.learning.training.Evaluation;
import io.coppice.learning.training.NumberMetrics;
import io.coppice.planner.Continuation;
import io.coppice.protocol.ledger.RunState;
import io.coppice.protocol.log.LogReader.Entry;
import io.coppice.protocol.privacy.RunKeys;
import io.coppice.pruning.Growth;
import io.coppice.run.EvaluationRecords;
import io.coppice.run.TestRecords;
import io.coppice.run.TrainingPlan;
import io.coppice.run.model.ContinuedModel;
import io.coppice.run.view.ResultChoice.Reason;
import io.coppice.schemas.AbsenceReason;
import io.coppice.schemas.AgentAccepted;
import io.coppice.schemas.AgentPresent;
import io.coppice.schemas.AgentRound;
import io.coppice.schemas.Architecture;
import io.coppice.schemas.CloseReason;
import io.coppice.schemas.ContentDigest;
import io.coppice.schemas.Contributor;
import io.coppice.schemas.ContributorsNamed;
import io.coppice.schemas.DataDefinition;
import io.coppice.schemas.DecisionSchedule;
import io.coppice.schemas.DecisionUpload;
import io.coppice.schemas.EarlierRound;
import io.coppice.schemas.InMemoryRegistry;
import io.coppice.schemas.KeeperAccepted;
import io.coppice.schemas.LedgerEntry;
import io.coppice.schemas.LogSerdes;
import io.coppice.schemas.Loss;
import io.coppice.schemas.MaskPublished;
import io.coppice.schemas.MetricEntry;
import io.coppice.schemas.Privacy;
import io.coppice.schemas.RecordSerde;
import io.coppice.schemas.RoundEvaluated;
import io.coppice.schemas.RoundOpened;
import io.coppice.schemas.RunAccepted;
import io.coppice.schemas.RunStopped;
import io.coppice.schemas.Signatures;
import io.coppice.schemas.StopCause;
import io.coppice.schemas.SumSkipped;
import io.coppice.schemas.TensorEncoding;
import io.coppice.schemas.Topic;
import io.coppice.schemas.TrainingRun;
import io.coppice.schemas.TrustedKey;
import io.coppice.testing.Definitions;
import io.coppice.testing.Partners;
import io.coppice.testing.Submissions;
import java.nio.ByteBuffer;
import java.security.KeyPair;
import java.time.Instant;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.OptionalDouble;
import java.util.Set;
import java.util.TreeMap;
import java.util.function.Consumer;
import java.util.stream.Stream;
import org.apache.avro.specific.SpecificRecord;
import org.junit.jupiter.api.Test;

class RunViewTest {

  private final LogSerdes serdes = new LogSerdes(new InMemoryRegistry());

  @Test
  void namesAgentsThatStayAwayUntilTheyJoin() {
    KeyPair keys = Signatures.newKeyPair();
    ByteBuffer key = Signatures.encode(keys.getPublic());
    TrainingPlan run =
        TrainingPlan.of(
            Definitions.run("run").setTrustedKeys(List.of(Definitions.trusted("a", key))).build(),
            42);
    RunState state = new RunState(run);
    RunView view = new RunView(serdes, run, null, List::of);
    ledger(view, state, new RunAccepted(ContentDigest.of(run.definition()), Instant.EPOCH));
    stayAway(view, run, Signatures.newKeyPair());
    assertThat(RunStatus.of(view).missing())
        .as("somebody else said that it is absent")
        .containsExactly(entry("a", "has not joined"));
    stayAway(view, run, keys);
    String reason =
        "does not take part: the data are not ready; the partner's own terminal shows the details";
    assertThat(RunStatus.of(view).missing()).containsExactly(entry("a", reason));
    assertThat(RunJson.of(view, Optional.empty()).at("/absent/0").asText())
        .isEqualTo("a " + reason);
    assertThat(
            Absence.sentences(
                new TreeMap<>(Map.of("a", reason, "b", "has not joined", "c", reason))))
        .containsExactly("a, c " + reason.replace("does not", "do not"), "b has not joined");
    ledger(view, state, new AgentAccepted("a", key, 100, 100L, Instant.EPOCH));
    assertThat(RunStatus.of(view).missing()).isEmpty();
  }

  @Test
  void aReopenedRoundKeepsItsEarlierSubmissions() {
    TrainingPlan run = TrainingPlan.of(Definitions.run("run").build(), 42);
    RunState state = new RunState(run);
    RunView view = new RunView(serdes, run, null, List::of);
    ledger(view, state, new RunAccepted(run.digestBytes(), Instant.EPOCH));
    for (long time : List.of(1_000L, 500_000L)) {
      ledger(
          view, state, new AgentAccepted("a" + time, Definitions.anyKey(), 1, 1L, Instant.EPOCH));
      ledger(view, state, state.opening(Instant.ofEpochMilli(time)).orElseThrow());
    }
    assertThat(view.openRound().orElseThrow().getParticipants()).hasSize(2);
    assertThat(view.submissionsSince()).isEqualTo(1_000);
  }

  @Test
  void aSlowRoundNamesWhomItWaitsForLongBeforeItsDeadline() {
    TrainingRun.Builder definition = Definitions.run("run");
    definition.getParticipation().setDeadlineMillis(3_600_000L);
    TrainingPlan run = TrainingPlan.of(definition.build(), 42);
    for (int seconds : List.of(0, 60)) {
      RunState state = new RunState(run);
      RunView view = new RunView(serdes, run, null, List::of).withSubmissions();
      ledger(view, state, new RunAccepted(run.digestBytes(), Instant.EPOCH));
      for (String agent : List.of("a", "b")) {
        ledger(view, state, new AgentAccepted(agent, Definitions.anyKey(), 1, 1L, Instant.EPOCH));
      }
      ledger(view, state, state.opening(Instant.now().minusSeconds(seconds)).orElseThrow());
      take(view, Topic.SUBMISSIONS, serdes.submissions, Submissions.of("run", 0, "a"));

      assertThat(RunStatus.of(view).next())
          .matches(
              seconds == 0
                  ? ""
                  : "It waits for b\\. No answer since [-0-9: ]{19} UTC\\. The round .*");
    }
  }

  @Test
  void saysWhenARoundContinuesWithoutSilentAgents() {
    String continues = "The round continues without their updates once it has waited 1:00";
    assertThat(outlook(0, 0, "a", "b")).isEqualTo("The round needs 3 updates, and has 2.");
    assertThat(outlook(0, 0, "a", "b", "c")).isEqualTo(continues + ".");
    assertThat(outlook(4, 0, "a", "b", "c")).contains("cannot continue", "every partner");
    assertThat(outlook(3, 0, "a", "b", "c")).as("round 0 needs all").contains("every partner");
    assertThat(outlook(3, 1, "a", "b"))
        .isEqualTo("The round needs updates from 3 partners, and has 2.");
    assertThat(outlook(3, 1, "a", "b", "c"))
        .isEqualTo(
            continues + ", or later if they usually take longer. It still needs their keepers.");
  }

  /**
   * The outlook of a round of four agents, after some have answered.
   *
   * @param partners the quorum of a private run; 0 for an open run
   */
  private String outlook(int partners, int round, String... answered) {
    TreeMap<String, ByteBuffer> agents = new TreeMap<>();
    List.of("a", "b", "c", "d").forEach(agent -> agents.put(agent, Definitions.anyKey()));
    TrainingRun.Builder definition = Definitions.run("run");
    if (partners > 0) {
      new Partners("east", "north", "south", "west").makePrivate(definition, agents);
      definition.getPrivacy().setQuorum(partners);
    }
    definition.getParticipation().setQuorum(3);
    RunView view = new RunView(serdes, TrainingPlan.of(definition.build(), 42), null, List::of);
    RoundOpened opened = new RoundOpened();
    opened.setRound(round);
    opened.setParticipants(List.copyOf(agents.keySet()));
    opened.setAbsentKeepers(List.of());
    opened.setDeadlineAt(Instant.ofEpochSecond(60));
    var submissions =
        Stream.of(answered).map(agent -> Submissions.of("run", round, agent)).toList();
    return Silence.of(view, OpenRound.of(opened, submissions, Set.of())).outlook();
  }

  @Test
  void keepersAreNotLateBecauseAStragglerWas() {
    Partners partners = new Partners("east", "north", "south", "west");
    TreeMap<String, ByteBuffer> agents = new TreeMap<>();
    List.of("a", "b", "c", "d", "e").forEach(agent -> agents.put(agent, Definitions.anyKey()));
    TrainingRun.Builder definition = partners.makePrivate(Definitions.run("run"), agents);
    definition.getParticipation().setDeadlineMillis(60_000L);
    TrainingPlan run = TrainingPlan.of(definition.build(), 42);
    RunState state = new RunState(run);
    RunView view = new RunView(serdes, run, null, List::of);
    ledger(view, state, new RunAccepted(run.digestBytes(), Instant.EPOCH));
    agents.forEach(
        (id, key) -> ledger(view, state, new AgentAccepted(id, key, 100, 100L, Instant.EPOCH)));
    for (String keeper : run.keepers()) {
      var keys = RunKeys.create().publish(run, keeper, partners.key(keeper).getPrivate());
      ledger(view, state, new KeeperAccepted(keeper, keys, Instant.EPOCH));
    }
    ledger(view, state, state.opening(Instant.EPOCH).orElseThrow());
    assertThat(view.dueAt()).contains(Instant.ofEpochSecond(60));

    List<Contributor> four =
        agents.headMap("e").keySet().stream()
            .map(id -> new Contributor(id, 100L, ByteBuffer.allocate(32)))
            .toList();
    ledger(
        view,
        state,
        new ContributorsNamed(0, CloseReason.DEADLINE, four, Instant.ofEpochSecond(70)));
    assertThat(view.dueAt()).contains(Instant.ofEpochSecond(130));
  }

  @Test
  void nobodyMissesTheAgentOfASpareKey() {
    ByteBuffer key = Signatures.encode(Signatures.newKeyPair().getPublic());
    ByteBuffer spare = Signatures.encode(Signatures.newKeyPair().getPublic());
    TrainingRun.Builder definition =
        Definitions.run("run")
            .setTrustedKeys(
                List.of(Definitions.trusted("a", key), Definitions.trusted("b", spare)));
    definition.getParticipation().setExpectedAgents(1);
    definition.getParticipation().setQuorum(1);
    TrainingPlan overdue = TrainingPlan.of(definition.setCreatedAt(Instant.EPOCH).build(), 42);
    assertThat(RunStatus.of(new RunView(serdes, overdue, null, List::of)).missing())
        .containsOnlyKeys("a", "b");

    TrainingPlan run = TrainingPlan.of(definition.setCreatedAt(Instant.now()).build(), 42);
    RunState state = new RunState(run);
    RunView view = new RunView(serdes, run, null, List::of);
    ledger(view, state, new RunAccepted(ContentDigest.of(run.definition()), Instant.EPOCH));
    assertThat(RunStatus.of(view)).hasToString("The run waits for agents: 0 of 1 have joined");
    ledger(view, state, new AgentAccepted("a", key, 100, 100L, Instant.EPOCH));
    assertThat(RunStatus.of(view).missing()).isEmpty();
    assertThat(RunStatus.of(view).toString())
        .contains("waits for the pruning service's first mask");
  }

  @Test
  void suggestsAnEarlyStartOnlyWithEnoughPartners() {
    List<TrustedKey> keys = new ArrayList<>();
    for (String agent : List.of("a1", "a2", "b1", "b2", "c1", "c2")) {
      keys.add(Definitions.trusted(agent, Definitions.anyKey()));
      keys.getLast().setPartner(agent.substring(0, 1));
    }
    TrainingRun.Builder definition =
        Definitions.run("run")
            .setCreatedAt(Instant.now())
            .setTrustedKeys(keys)
            .setPrivacy(
                new Privacy(List.of(), List.of(), 3, 1.0, null, null, false, null, 0, 0, null));
    definition.getParticipation().setExpectedAgents(5);
    definition.getParticipation().setQuorum(3);
    TrainingPlan run = TrainingPlan.of(definition.build(), 42);
    RunState state = new RunState(run);
    RunView view = new RunView(serdes, run, null, List::of);
    ledger(view, state, new RunAccepted(ContentDigest.of(run.definition()), Instant.EPOCH));
    Consumer<TrustedKey> join =
        key ->
            ledger(
                view,
                state,
                new AgentAccepted(key.getAgentId(), key.getPublicKey(), 1, 1L, Instant.EPOCH));

    keys.subList(0, 3).forEach(join);
    assertThat(RunStatus.of(view).next()).isEmpty();
    join.accept(keys.getLast());
    assertThat(RunStatus.of(view).next()).contains("run resume");
  }

  @Test
  void progressNamesMissingAgentsOnlyAfterAMinute() {
    assertThat(RunStatus.progress(waitingSince(Instant.now()))).endsWith("have joined");
    assertThat(RunStatus.progress(waitingSince(Instant.now().minusSeconds(61))))
        .endsWith("; a has not joined");
  }

  @Test
  void namesAMissingPartnerOnce() {
    TreeMap<String, ByteBuffer> agents = new TreeMap<>();
    List.of("e", "n", "w").forEach(id -> agents.put(id, Definitions.anyKey()));
    TrainingRun.Builder definition =
        new Partners("east", "north", "west").makePrivate(Definitions.run("run"), agents);
    definition.getParticipation().setExpectedAgents(3);
    TrainingPlan run = TrainingPlan.of(definition.build(), 42);
    RunState state = new RunState(run);
    RunView view = new RunView(serdes, run, null, List::of);
    ledger(view, state, new RunAccepted(ContentDigest.of(run.definition()), Instant.EPOCH));
    ledger(view, state, new AgentAccepted("e", agents.get("e"), 1, 1L, Instant.EPOCH));

    assertThat(RunStatus.of(view).missing())
        .containsExactly(
            entry("east", "has not joined as a keeper"),
            entry("north", "has not joined"),
            entry("west", "has not joined"));
    assertThat(RunStatus.of(view).toString())
        .endsWith("; east has not joined as a keeper; north, west have not joined");
  }

  @Test
  void saysThatSilentAgentsMayBeTooOld() {
    assertThat(RunStatus.of(waitingSince(Instant.now())).next()).isEmpty();
    RunView view = waitingSince(Instant.now().minusSeconds(61));
    assertThat(RunStatus.of(view).next()).contains("too old for this run");
    take(view, Topic.METRICS, serdes.metrics, new MetricEntry("run", new AgentPresent("a", "1.0")));
    assertThat(RunStatus.of(view).next()).isEmpty();
  }

  @Test
  void estimatesNoTimeFromTheFirstRounds() {
    TrainingPlan run = TrainingPlan.of(Definitions.run("run").setRounds(10).build(), 42);
    RunState state = new RunState(run);
    RunView view = new RunView(serdes, run, null, List::of);
    ledger(view, state, new RunAccepted(ContentDigest.of(run.definition()), Instant.EPOCH));
    for (String agent : List.of("a", "b")) {
      ledger(view, state, new AgentAccepted(agent, Definitions.anyKey(), 100, 100L, Instant.EPOCH));
    }
    MaskPublished mask = publish(view, 0, Mask.full(run.layout()));
    for (int round = 0; round < 5; round++) {
      assertThat(TimeLeft.seconds(view, Instant.EPOCH.plusSeconds(round))).isEmpty();
      ledger(view, state, state.opening(Instant.EPOCH.plusSeconds(round)).orElseThrow());
      close(view, run, state, mask, round);
    }

    assertThat(TimeLeft.seconds(view, Instant.EPOCH.plusSeconds(5))).hasValue(5);
  }

  private RunView waitingSince(Instant defined) {
    ByteBuffer key = Signatures.encode(Signatures.newKeyPair().getPublic());
    TrainingRun.Builder definition =
        Definitions.run("run").setTrustedKeys(List.of(Definitions.trusted("a", key)));
    TrainingPlan run = TrainingPlan.of(definition.setCreatedAt(defined).build(), 42);
    RunView view = new RunView(serdes, run, null, List::of);
    ledger(view, new RunState(run), new RunAccepted(ContentDigest.of(run.definition()), defined));
    return view;
  }

  @Test
  void namesSlowAgentsUntilTheyKeepUp() {
    TrainingRun.Builder definition =
        Definitions.run("run").setTraining(Definitions.training(25, 10, 0.1, 1.0));
    TrainingPlan run = TrainingPlan.of(definition.build(), 42);
    RunState state = new RunState(run);
    RunView view = new RunView(serdes, run, null, List::of);
    ledger(view, state, new RunAccepted(ContentDigest.of(run.definition()), Instant.EPOCH));
    // All updates weigh 100. That is all that a, b and c have declared, but less than d has.
    for (String agent : List.of("a", "b", "c", "d")) {
      long most = agent.equals("d") ? 250 : 100;
      ledger(view, state, new AgentAccepted(agent, Definitions.anyKey(), 1, most, Instant.EPOCH));
    }
    MaskPublished mask = TestRecords.published(0, 0, Mask.full(run.layout()));
    answer(view, "d", 0, 45_000); // metrics may be read before the ledger
    ledger(view, state, state.opening(Instant.EPOCH).orElseThrow());
    answer(view, "a", 0, 400);
    answer(view, "b", 0, 500);
    answer(view, "c", 0, 2_000);
    answer(view, "stranger", 0, 99_000);
    close(view, run, state, mask, 0);
    String text =
        "took 0:45 for round 0, 90 times as long as the median agent; it trained only 40 % of the steps of round 0";
    assertThat(RunStatus.of(view).slow()).containsExactly(entry("d", text));
    assertThat(StatusLine.of(view)).contains(new StatusLine("slow", "d " + text));
    assertThat(RunJson.of(view).at("/slow/d").asText()).isEqualTo(text);

    ledger(view, state, new AgentAccepted("d", Definitions.anyKey(), 1, 100L, Instant.EPOCH));
    ledger(view, state, state.opening(Instant.EPOCH.plusSeconds(60)).orElseThrow());
    answer(view, "d", 1, 60_600);
    close(view, run, state, mask, 1);
    assertThat(RunStatus.of(view).slow()).isEmpty();
    assertThat(view.presence().shortenedUpdates()).isOne();
  }

  private void answer(RunView view, String agent, int round, long at) {
    MetricEntry metric = new MetricEntry("run", new AgentRound(round, agent, 0.0, 1L, 1L));
    view.take(
        new Entry(Topic.METRICS, 0, 0, at, "run", serdes.metrics.serialize("metrics", metric)));
  }

  private void stayAway(RunView view, TrainingPlan run, KeyPair keys) {
    take(
        view,
        Topic.METRICS,
        serdes.metrics,
        new MetricEntry("run", Absence.of(run.id(), "a", AbsenceReason.DATA, keys.getPrivate())));
  }

  /** The loss of predicted numbers need not agree with R², and R² may be below 0. */
  @Test
  void theBestRoundOfPredictedNumbersHasTheHighestR2() {
    TrainingRun.Builder prices =
        Definitions.run("run")
            .setLoss(Loss.SQUARED_ERROR)
            .setArchitecture(new Architecture("mlp", List.of(1, 4, 4), 1, null, null, null, false))
            .setData(
                DataDefinition.newBuilder()
                    .setClasses(List.of())
                    .setMeans(List.of())
                    .setDeviations(List.of())
                    .setTargetMean(280_000.0)
                    .setTargetDeviation(118_000.0)
                    .build());
    TrainingPlan run = TrainingPlan.of(prices.build(), 42);
    RunState state = new RunState(run);
    RunView view = new RunView(serdes, run, null, List::of);
    ledger(view, state, new RunAccepted(ContentDigest.of(run.definition()), Instant.EPOCH));
    for (String agent : List.of("a", "b")) {
      ledger(view, state, new AgentAccepted(agent, Definitions.anyKey(), 100, 100L, Instant.EPOCH));
    }
    MaskPublished mask = TestRecords.published(0, 0, Mask.full(run.layout()));
    mask.setDigest(ContentDigest.of(mask));
    take(view, Topic.MASKS, serdes.masks, mask);
    double[] squaredErrors = {30_000, 11_000, 12_000};
    for (int round = 0; round < squaredErrors.length; round++) {
      ledger(view, state, state.opening(Instant.EPOCH.plusSeconds(round)).orElseThrow());
      close(view, run, state, mask, round);
      Evaluation evaluation =
          new Evaluation(new NumberMetrics(90, 80, squaredErrors[round], 0, 10_000), 1, 10);
      take(
          view,
          Topic.METRICS,
          serdes.metrics,
          new MetricEntry(
              "run", EvaluationRecords.toLog(run, round, "evaluator", evaluation, 1, 0)));
    }
    assertThat(ResultChoice.of(view).best()).map(RoundProgress::round).contains(1);
  }

  /** On 100 samples of each of two classes. */
  private static Evaluation right(int first, int second, double loss) {
    List<Integer> said = List.of(first + 100 - second, second + 100 - first);
    return new Evaluation(
        new ClassMetrics(List.of(100, 100), said, List.of(first, second), OptionalDouble.empty()),
        loss,
        200);
  }

  /** A finished run. If it continues another one, the first evaluation is that before round 0. */
  private RunView finished(String id, RunView earlier, Evaluation... evaluations) {
    int classes = ((ClassMetrics) evaluations[0].metrics()).samples().size();
    int first = earlier == null ? 0 : -1;
    TrainingRun.Builder definition =
        Definitions.run(id)
            .setArchitecture(
                new Architecture("mlp", List.of(1, 4, 4), classes, null, null, null, false))
            .setRounds(evaluations.length + first);
    if (earlier != null) {
      EarlierRound from = new EarlierRound(earlier.run().id(), 0, ByteBuffer.allocate(32));
      definition.setModel(
          ContinuedModel.toLog(
              earlier.run(),
              from,
              classes,
              false,
              layout ->
                  Growth.withClasses(
                      Weights.full(earlier.run().layout(), earlier.run().initialParameters()),
                      layout)));
    }
    return play(TrainingPlan.of(definition.build(), 42), earlier, evaluations);
  }

  private RunView play(TrainingPlan run, RunView earlier, Evaluation... evaluations) {
    RunState state = new RunState(run);
    RunView view = unfinished(run, state, earlier, evaluations);
    if (!state.isOver()) {
      ledger(
          view,
          state,
          new RunStopped(state.round(), "", "", Instant.EPOCH, true, StopCause.OPERATOR));
    }
    ledger(view, state, state.finishing(Instant.EPOCH.plusSeconds(99), ByteBuffer.allocate(0)));
    return view;
  }

  private RunView unfinished(
      TrainingPlan run, RunState state, RunView earlier, Evaluation... evaluations) {
    int first = earlier == null ? 0 : -1;
    RunView view = new RunView(serdes, run, null, () -> List.of(earlier.run(), run));
    ledger(view, state, new RunAccepted(ContentDigest.of(run.definition()), Instant.EPOCH));
    for (String agent : List.of("a", "b")) {
      ledger(view, state, new AgentAccepted(agent, Definitions.anyKey(), 100, 100L, Instant.EPOCH));
    }
    MaskPublished mask = publish(view, 0, Mask.full(run.layout()));
    for (int round = first; round < first + evaluations.length; round++) {
      if (round >= 0) {
        ledger(view, state, state.opening(Instant.EPOCH.plusSeconds(round)).orElseThrow());
        close(view, run, state, mask, round);
      }
      RoundEvaluated event =
          EvaluationRecords.toLog(
              run, round, "evaluator", evaluations[round - first], mask.getDensity(), 0);
      take(view, Topic.METRICS, serdes.metrics, new MetricEntry(run.id(), event));
      if (run.decisions().contains(round)) {
        mask = publish(view, round + 1, TestRecords.firstUnits(run, 10));
      }
    }
    return view;
  }

  @Test
  void aBadMonthIsNamedAndSkipped() {
    RunView good = finished("good", null, right(83, 83, 0.41));
    RunView bad = finished("bad", good, right(83, 83, 0.41), right(80, 80, 0.51));
    List<RunView> all = List.of(good, bad);

    assertThat(ResultChoice.of(bad).best()).map(RoundProgress::round).contains(-1);
    assertThat(RunJson.of(bad).get("warning").asText())
        .startsWith("The run made the model worse: accuracy from 0.8300 to 0.8000");
    assertThat(Continuation.find("last", all, Optional.of("good"))).as("settings").isSameAs(bad);
    assertThat(Continuation.source("last", all, bad)).isSameAs(good);
    assertThat(Continuation.source("bad", all, bad)).isSameAs(bad);
    assertThat(Continuation.needed(all)).containsExactly("good");
  }

  @Test
  void aFallByChanceKeepsTheFirstModelWithoutAWarning() {
    RunView good = finished("good", null, right(83, 83, 0.41));
    RunView next = finished("next", good, right(83, 83, 0.41), right(80, 80, 0.42));

    assertThat(ResultChoice.of(next).best()).map(RoundProgress::round).contains(-1);
    assertThat(ResultChoice.of(next).reason()).isEqualTo(Reason.INITIAL_MODEL);
    assertThat(ResultChoice.of(good).reason()).isEqualTo(Reason.HIGHEST_SCORE);
    assertThat(Assessment.of(next).level()).isEqualTo(Assessment.Level.NO_GAIN);
    assertThat(Continuation.source("last", List.of(good, next), next)).isSameAs(next);
  }

  /** The test data have no sample of the third class. */
  private static Evaluation rightOfThree(int each, double loss) {
    List<Integer> samples = List.of(100, 100, 0);
    return new Evaluation(
        new ClassMetrics(samples, samples, List.of(each, each, 0), OptionalDouble.empty()),
        loss,
        200);
  }

  @Test
  void aNewClassIsWorthAFallByChanceButNoMore() {
    RunView good = finished("good", null, right(83, 83, 0.41));
    RunView next = finished("next", good, rightOfThree(83, 0.41), rightOfThree(80, 0.42));
    RunView bad = finished("bad", good, rightOfThree(83, 0.41), rightOfThree(70, 0.6));

    assertThat(ResultChoice.of(next).best()).map(RoundProgress::round).contains(0);
    assertThat(ResultChoice.of(bad).best()).map(RoundProgress::round).contains(-1);
  }

  @Test
  void oneSkippedSumIsANoteAndSeveralAreAWarning() {
    RunView view = finished("run", null, right(90, 90, 0.3), right(90, 90, 0.3));
    for (int round : List.of(1, 1, 7)) {
      take(view, Topic.METRICS, serdes.metrics, new MetricEntry("run", new SumSkipped(round)));
    }
    assertThat(Assessment.of(view).diagnostic().orElseThrow().toString())
        .startsWith("Round 1 was skipped");

    take(view, Topic.METRICS, serdes.metrics, new MetricEntry("run", new SumSkipped(0)));
    assertThat(Assessment.of(view).diagnostic().orElseThrow().toString())
        .startsWith("Warning: Rounds 0, 1 were skipped");
  }

  @Test
  void aSeriesThatHasLearnedNothingYetContinues() {
    RunView first = finished("first", null, right(50, 50, 0.7));
    RunView next = finished("next", first, right(50, 50, 0.7), right(51, 51, 0.69));

    assertThat(Continuation.source("last", List.of(first, next), next)).isSameAs(next);
  }

  private String level(Evaluation... evaluations) {
    return Assessment.of(finished("run", null, evaluations)).level().name();
  }

  @Test
  void aRunThatStillGuessesAfterAFifthOfItsRoundsSaysSo() {
    Evaluation guess = right(50, 50, 0.7);
    Evaluation good = right(90, 90, 0.3);

    assertThat(ofTenRounds(guess, guess).diagnostic().orElseThrow().toString())
        .startsWith("Warning: After 2 rounds, the model is still no better than guessing")
        .contains("docs/improve.md");
    assertThat(
            List.of(ofTenRounds(guess), ofTenRounds(guess, guess, good), ofTenRounds(good, guess)))
        .noneMatch(Assessment::isWarning);
  }

  private Assessment ofTenRounds(Evaluation... soFar) {
    Architecture network = new Architecture("mlp", List.of(1, 4, 4), 2, null, null, null, false);
    TrainingPlan run =
        TrainingPlan.of(Definitions.run("run").setArchitecture(network).setRounds(10).build(), 42);
    return Assessment.of(unfinished(run, new RunState(run), null, soFar));
  }

  @Test
  void theEndOfARunIsComparedWithGuessing() {
    assertThat(level(right(100, 0, 0.7))).isEqualTo("USELESS");
    assertThat(level(right(55, 55, 0.7))).as("luck").isEqualTo("USELESS");
    assertThat(level(right(50, 50, 0.7), right(62, 62, 0.7))).isEqualTo("FINE");
    assertThat(level(right(90, 90, 0.3), right(50, 50, 0.7))).isEqualTo("WORSE");
    assertThat(level(right(70, 70, 30))).isEqualTo("WORSE");
  }

  @Test
  void aRoundWithProbesIsTheResultOnlyIfTheRunEndsEarly() {
    TrainingRun.Builder definition =
        Definitions.run("run")
            .setArchitecture(new Architecture("mlp", List.of(1, 4, 4), 2, null, null, null, false))
            .setRounds(4);
    definition.getPruning().setStartDensity(0.1);
    definition.getPruning().setDecisions(new DecisionSchedule(0, 1, 2, DecisionUpload.NOTHING));
    TrainingPlan run = TrainingPlan.of(definition.build(), 42);
    Evaluation best = right(95, 95, 0.2);

    assertThat(ResultChoice.of(play(run, null, best, best, best, right(80, 80, 0.4))))
        .extracting(ResultChoice::round, ResultChoice::reason)
        .containsExactly(3, Reason.FINAL_MASK);
    assertThat(Assessment.of(play(run, null, best, best)).text()).contains("still has probes");

    definition.getPruning().setTargetDensity(0.5);
    RunView stunted = play(TrainingPlan.of(definition.build(), 42), null, best, best, best, best);
    assertThat(Assessment.of(stunted).text()).contains("grew only to", "instead of 0.5");
  }

  /** A finished run whose network of 300 and 100 neurons keeps 10 and 10 after round 1. */
  private RunView cut(Evaluation... evaluations) {
    return cutTo(null, evaluations.length, evaluations);
  }

  private RunView cutTo(Long maxMacs, int rounds, Evaluation... evaluations) {
    TrainingRun.Builder definition =
        Definitions.run("run")
            .setArchitecture(new Architecture("mlp", List.of(1, 4, 4), 2, null, null, null, false))
            .setRounds(rounds);
    definition.getPruning().setPolicy("units");
    definition.setMaxMacs(maxMacs).getPruning().setTargetCost(maxMacs == null ? 0.25 : null);
    definition.getPruning().setDecisions(new DecisionSchedule(1, 1, 1, DecisionUpload.NOTHING));
    definition.getEncoding().setDelta(TensorEncoding.BFLOAT16);
    return play(TrainingPlan.of(definition.build(), 42), null, evaluations);
  }

  @Test
  void aScoreKeepsTheDensityOfItsTest() {
    RunView view = cutTo(null, 4, right(92, 92, 0.3), right(92, 92, 0.2));

    assertThat(view.mask().orElseThrow().density()).isLessThan(1);
    assertThat(StatusLine.of(view))
        .anyMatch(line -> line.text().startsWith("after round 1, at density 1.0000: accuracy"));
    assertThat(RunJson.of(view).get("evaluatedDensity").asDouble()).isOne();
  }

  @Test
  void aSmallModelWinsUnlessALargerOneIsClearlyBetter() {
    RunView close =
        cut(right(92, 92, 0.3), right(92, 92, 0.2), right(90, 90, 0.3), right(89, 89, 0.3));
    assertThat(ResultChoice.of(close).best())
        .as("round 1 was cut after its test")
        .map(RoundProgress::round)
        .contains(2);
    assertThat(Assessment.of(close).diagnostic()).isEmpty();
    assertThat(ResultChoice.of(close).whyNotHighest())
        .contains("Round 1 had accuracy 0.9200, but its model was pruned right after that test.");
    assertThat(
            ResultChoice.of(cut(right(92, 92, 0.3), right(90, 90, 0.3), right(90, 90, 0.3)))
                .whyNotHighest())
        .contains(
            "Round 0 had accuracy 0.9200, but its model was larger (density 1.0000), and not clearly better.");
    assertThat(
            ResultChoice.of(cut(right(90, 90, 0.3), right(90, 90, 0.3), right(92, 92, 0.3)))
                .whyNotHighest())
        .isEmpty();
    assertThat(ResultChoice.of(close).reason()).isEqualTo(Reason.PRUNED_AFTER_TEST);
    assertThat(ResultChoice.of(close).isChosenByScore(2)).isTrue();
    assertThat(ResultChoice.of(close).isChosenByScore(3)).isFalse();

    RunView harmed = cut(right(92, 92, 0.3), right(93, 93, 0.3), right(80, 80, 0.5));
    assertThat(ResultChoice.of(harmed).best()).map(RoundProgress::round).contains(0);
    assertThat(ResultChoice.of(harmed).reason()).isEqualTo(Reason.PRUNED_AFTER_TEST);
    assertThat(Assessment.of(harmed).diagnostic().orElseThrow().toString())
        .startsWith(
            "Warning: The model has not recovered from pruning: accuracy from 0.9300 to 0.8000")
        .contains("the larger one after round 0", "a larger model with --max-size");
  }

  @Test
  void aSizeLimitRulesOutLargerModelsHoweverGoodTheyAre() {
    RunView harmed = cutTo(280L, 3, right(92, 92, 0.3), right(93, 93, 0.3), right(80, 80, 0.5));

    assertThat(ResultChoice.of(harmed).round()).isEqualTo(2);
    assertThat(ResultChoice.of(harmed).reason()).isEqualTo(Reason.PRUNED_AFTER_TEST);
    assertThat(Assessment.of(harmed).text())
        .contains("from 0.9300 to 0.8000", "a larger size limit");
  }

  @Test
  void anEndBeforeTheModelFitsIsNamed() {
    Evaluation good = right(92, 92, 0.3);

    assertThat(Assessment.of(cutTo(280L, 8, good)).diagnostic().orElseThrow().toString())
        .startsWith("Warning: The run ended before its model fitted --max-macs 280");
    assertThat(Assessment.of(cutTo(280L, 8, good, good, good)).diagnostic()).isEmpty();
  }

  @Test
  void aClassThatLosesItsRecallIsNamed() {
    assertThat(
            Assessment.of(cut(right(50, 50, 0.7), right(75, 75, 0.5), right(100, 44, 0.5))).text())
        .contains("low recall for 1 (44 %)", "--max-size");
    assertThat(
            Assessment.of(cut(right(100, 0, 0.7), right(100, 0, 0.7), right(100, 18, 0.6))).text())
        .as("no larger model has found the class")
        .isEmpty();
    assertThat(
            Assessment.of(cut(right(100, 0, 0.7), right(100, 0, 0.7), right(70, 90, 0.4))).text())
        .as("the first model gave only one answer")
        .isEmpty();
    assertThat(
            Assessment.of(cut(right(100, 0, 0.7), right(100, 18, 0.6), right(100, 18, 0.6))).text())
        .as("the larger model missed the class, too")
        .isEmpty();
  }

  /** On 8,900 and 1,100 samples. */
  private static Evaluation ranked(double auc, int first, int second) {
    List<Integer> said = List.of(first + 1100 - second, second + 8900 - first);
    return new Evaluation(
        new ClassMetrics(List.of(8900, 1100), said, List.of(first, second), OptionalDouble.of(auc)),
        0.35,
        10_000);
  }

  @Test
  void twoClassesAreJudgedByTheAuc() {
    RunView view =
        cut(
            ranked(0.58, 6000, 500),
            ranked(0.56, 8900, 0),
            ranked(0.65, 8890, 0),
            ranked(0.64, 8900, 0));
    assertThat(ResultChoice.of(view).round()).isEqualTo(2);
    assertThat(view.newestVerdict().orElseThrow().scoreName()).isEqualTo("AUC");
    assertThat(Assessment.of(view).text()).as("pruning is not to blame").isEmpty();
  }

  @Test
  void aGoodRankingDoesNotExcuseWrongAnswers() {
    Evaluation good = ranked(0.98, 8800, 1000);
    Evaluation shifted = ranked(0.99, 3000, 1100);
    assertThat(ResultChoice.of(finished("run", null, shifted, good)))
        .extracting(ResultChoice::round, ResultChoice::reason)
        .containsExactly(1, Reason.ACCURACY);
    assertThat(Assessment.of(cut(good, good, shifted)).text())
        .contains("accuracy from 0.9800 to 0.4100");
  }

  @Test
  void savingsDoNotCountQuantisation() {
    RunView view = cut(right(90, 90, 0.3), right(90, 90, 0.3), right(90, 90, 0.3));
    TrainingPlan run = view.run();
    TrainedModel model =
        new TrainedModel(
            "run",
            2,
            1,
            run.architecture(),
            run.loss(),
            run.dataSpec(),
            Weights.ofDense(TestRecords.firstUnits(run, 10), run.initialParameters()),
            "",
            List.of());
    int all = 16 * 300 + 300 * 100 + 100 * 2;
    int left = 16 * 10 + 10 * 10 + 10 * 2;
    int biases = 402;

    List<PruningSavings.Row> rows = PruningSavings.of(view, Optional.of(model)).rows();

    // Two agents send two bytes per value.
    assertThat(rows.get(0).pruned()).isEqualTo(4 * (2 * all + left + 3 * biases));
    assertThat(rows.get(0).unpruned()).isEqualTo(4 * 3 * (all + biases));
    assertThat(rows.get(2).texts()).containsExactly("280", "35,000", "0.01");
    assertThat(rows.get(3).pruned()).isBetween((long) left, 4_000L);
    assertThat(rows.get(3).unpruned()).isBetween((long) all, 2L * all);
    assertThat(
            PruningSavings.of(finished("run", null, right(90, 90, 0.3)), Optional.empty()).rows())
        .isEmpty();
  }

  private void close(
      RunView view, TrainingPlan run, RunState state, MaskPublished mask, int round) {
    List<Contributor> contributors =
        state.participants().keySet().stream()
            .map(id -> new Contributor(id, 100L, ByteBuffer.allocate(ContentDigest.BYTES)))
            .toList();
    ledger(
        view,
        state,
        state.closing(
            CloseReason.ALL_REPORTED,
            contributors,
            run.shape(state.round(), mask),
            Instant.EPOCH.plusSeconds(round + 1),
            ByteBuffer.allocate(0),
            ByteBuffer.allocate(0),
            ByteBuffer.allocate(0),
            0));
  }

  private MaskPublished publish(RunView view, int round, Mask active) {
    MaskPublished mask = TestRecords.published(view.run().maskVersionIn(round), round, active);
    mask.setRunId(view.run().id());
    mask.setDigest(ContentDigest.of(mask));
    take(view, Topic.MASKS, serdes.masks, mask);
    return mask;
  }

  private void ledger(RunView view, RunState state, Object event) {
    LedgerEntry entry = new LedgerEntry(view.run().id(), event);
    state.apply(entry);
    take(view, Topic.ROUNDS, serdes.rounds, entry);
  }

  private <T extends SpecificRecord> void take(
      RunView view, Topic topic, RecordSerde<T> serde, T record) {
    view.take(new Entry(topic, 0, 0, 0, view.run().id(), serde.serialize(topic.suffix(), record)));
  }
}
