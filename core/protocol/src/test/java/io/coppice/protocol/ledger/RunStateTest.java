package io.coppice.protocol.ledger;

import static io.coppice.protocol.ledger.Phase.DEFINED;
import static io.coppice.protocol.ledger.Phase.FINISHED;
import static io.coppice.protocol.ledger.Phase.FINISHING;
import static io.coppice.protocol.ledger.Phase.ROUND_OPEN;
import static io.coppice.protocol.ledger.Phase.STARTING;
import static io.coppice.protocol.ledger.Phase.UNBLINDING;
import static io.coppice.protocol.ledger.Phase.WAITING_FOR_MASK;
import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.coppice.protocol.RunDefinition;
import io.coppice.protocol.UpdateShape;
import io.coppice.protocol.privacy.RunKeys;
import io.coppice.schemas.AgentAccepted;
import io.coppice.schemas.AgentExcluded;
import io.coppice.schemas.CloseReason;
import io.coppice.schemas.ContentDigest;
import io.coppice.schemas.Contributor;
import io.coppice.schemas.ContributorsNamed;
import io.coppice.schemas.KeeperAccepted;
import io.coppice.schemas.KeeperKeys;
import io.coppice.schemas.LedgerEntry;
import io.coppice.schemas.Participation;
import io.coppice.schemas.RejectReason;
import io.coppice.schemas.RoundClosed;
import io.coppice.schemas.RoundOpened;
import io.coppice.schemas.RunAccepted;
import io.coppice.schemas.RunAction;
import io.coppice.schemas.RunFinished;
import io.coppice.schemas.RunResumed;
import io.coppice.schemas.RunStopped;
import io.coppice.schemas.Signatures;
import io.coppice.schemas.StopCause;
import io.coppice.schemas.TrainingRun;
import io.coppice.schemas.UpdateRejected;
import io.coppice.testing.Definitions;
import io.coppice.testing.Partners;
import java.nio.ByteBuffer;
import java.time.Instant;
import java.util.HashMap;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.TreeMap;
import java.util.stream.Stream;
import org.assertj.core.api.ThrowableAssert.ThrowingCallable;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;

/**
 * The specification of a run. First come the arrows of the diagram in {@link RunState}, then the
 * rules that it mentions. Runs have two rounds, which need two of the agents a, b and c.
 */
class RunStateTest {

  private static final ByteBuffer NONE = ByteBuffer.allocate(0);
  private static final Instant OPENED = Instant.EPOCH;
  private static final Instant DEADLINE = OPENED.plusSeconds(60);

  private final Partners partners = new Partners("east", "north", "west");
  private final Map<String, ByteBuffer> keys = new HashMap<>();
  private RunState run = new RunState(RunDefinition.stated(definition().build(), 0));

  // The arrows

  @Test
  void acceptedLeadsFromDefinedToStarting() {
    assertThat(run.phase()).isEqualTo(DEFINED);
    accept();
    assertThat(run.phase()).isEqualTo(STARTING);
  }

  @Test
  void openedLeadsFromStartingToRoundOpen() {
    accept();
    join("a", "b");
    open();
    assertThat(run.phase()).isEqualTo(ROUND_OPEN);
    assertThat(run.round()).isZero();
    assertThat(run.participants()).containsOnlyKeys("a", "b");
  }

  @Test
  void openedAsksMoreAgentsWhileARoundIsOpen() {
    start("a", "b");
    join("c");
    open();
    assertThat(run.phase()).isEqualTo(ROUND_OPEN);
    assertThat(run.round()).isZero();
    assertThat(run.participants()).containsOnlyKeys("a", "b", "c");
  }

  @Test
  void closedLeadsFromRoundOpenToWaitingForMask() {
    start("a", "b");
    close("a", "b");
    assertThat(run.phase()).isEqualTo(WAITING_FOR_MASK);
    assertThat(run.round()).isZero();
  }

  @Test
  void openedLeadsFromWaitingForMaskToTheNextRound() {
    start("a", "b");
    close("a", "b");
    open();
    assertThat(run.phase()).isEqualTo(ROUND_OPEN);
    assertThat(run.round()).isEqualTo(1);
  }

  @Test
  void closedLeadsFromTheLastRoundToFinishing() {
    start("a", "b");
    close("a", "b");
    open();
    close("a", "b");
    assertThat(run.phase()).isEqualTo(FINISHING);
  }

  @Test
  void finishedLeadsFromFinishingToFinished() {
    reach(FINISHING);
    finish();
    assertThat(run.phase()).isEqualTo(FINISHED);
  }

  @Test
  void namedLeadsFromRoundOpenToUnblinding() {
    startPrivate();
    name("a", "b", "c");
    assertThat(run.phase()).isEqualTo(UNBLINDING);
    assertThat(run.participants()).containsOnlyKeys("east", "north", "west");
    assertThat(run.lastClosedRound()).isEqualTo(-1);
  }

  @Test
  void closedLeadsFromUnblindingToWaitingForMask() {
    startPrivate();
    name("a", "b", "c");
    close("a", "b", "c");
    assertThat(run.phase()).isEqualTo(WAITING_FOR_MASK);
  }

  @Test
  void anEarlyEndAbandonsTheOpenRound() {
    start("a", "b");

    close("a", "b");
    open();
    endEarly();
    assertThat(run.phase()).isEqualTo(FINISHING);
    assertThat(run.lastRound()).isZero();
    assertThat(run.participants()).isEmpty();
    RunFinished late = run.finishing(OPENED, NONE);
    late.setRounds(2);
    refuses(() -> apply(late), "rounds");
    finish();
    assertThat(run.phase()).isEqualTo(FINISHED);
  }

  @Test
  void anEarlyEndAlsoAbandonsARoundThatItsKeepersUnblind() {
    startPrivate();
    name("a", "b", "c");
    close("a", "b", "c");
    open();
    name("a", "b", "c");
    endEarly();
    assertThat(run.phase()).isEqualTo(FINISHING);
    assertThat(run.named()).isEmpty();
    finish();
  }

  @ParameterizedTest
  @CsvSource({
    "DEFINED,          accepted",
    "STARTING,         joined rejected stopped ended resumed opened",
    "ROUND_OPEN,       joined rejected stopped ended opened closed",
    "WAITING_FOR_MASK, joined rejected stopped ended opened",
    "FINISHING,        joined rejected finished",
    "FINISHED,         joined rejected"
  })
  void noOtherEventsMayCome(Phase phase, String allowed) {
    Map<String, Runnable> events = new LinkedHashMap<>();
    events.put("accepted", this::accept);
    events.put("joined", () -> join("c"));
    events.put("rejected", () -> reject("a"));
    events.put("stopped", this::stop);
    events.put("ended", this::endEarly);
    events.put("resumed", this::resume);
    events.put("opened", () -> open("a", "b"));
    events.put("closed", () -> close("a", "b"));
    events.put("named", () -> name("a", "b"));
    events.put("finished", this::finish);
    assertThat(events.keySet().stream().filter(event -> isTaken(phase, events.get(event))))
        .containsExactly(allowed.split(" "));
  }

  private boolean isTaken(Phase phase, Runnable event) {
    reach(phase);
    try {
      event.run();
      return true;
    } catch (OutOfOrderException e) {
      return false;
    }
  }

  // Joining

  @Test
  void aRoundThatHasAskedEverybodySearchesAgainOnlyAfterAnEntry() {
    var agents =
        new TreeMap<String, Agent>() {
          int scans;

          @Override
          public Set<Map.Entry<String, Agent>> entrySet() {
            scans++;
            return super.entrySet();
          }
        };
    run = new RunState(run.run(), RunState.initial(), agents, new TreeMap<>(), null);
    start("a", "b");
    assertThat(run.opening(DEADLINE)).isEmpty();
    int scans = agents.scans;

    assertThat(run.opening(DEADLINE)).isEmpty();
    assertThat(agents.scans).isPositive().isEqualTo(scans);

    join("c");
    assertThat(run.opening(DEADLINE).orElseThrow().getParticipants()).contains("c");
  }

  @Test
  void theFirstKeyOfAnAgentCounts() {
    accept();
    apply(accepted("a", key("a"), 100));
    assertThat(run.refusal("a", key("a"))).isEmpty();
    assertThat(run.refusal("a", key("thief"))).isPresent();
    assertThat(run.refusal("a", NONE)).isPresent();
    refuses(() -> apply(accepted("a", key("thief"), 100)), "publicKey");
  }

  @Test
  void nobodyJoinsWithoutAKey() {
    accept();
    assertThat(run.refusal("a", key("a"))).isEmpty();
    assertThat(run.refusal("a", NONE)).isPresent();
    refuses(() -> apply(accepted("a", NONE, 100)), "publicKey");
  }

  @Test
  void onlyTrustedAgentsJoinIfTheRunNamesThem() {
    define(definition().setTrustedKeys(List.of(Definitions.trusted("a", key("a")))));
    assertThat(run.refusal("a", key("a"))).isEmpty();
    assertThat(run.refusal("a", key("thief"))).isPresent();
    assertThat(run.refusal("a", NONE)).isPresent();
    assertThat(run.refusal("b", key("b"))).isPresent();
  }

  /** Coordinator and audit hold an update against the same limit. */
  @Test
  void aSmallerWeightCountsFromTheNextRoundOn() {
    start("a", "b");
    apply(accepted("a", key("a"), 10));
    assertThat(run.agents().get("a").getMaxWeight()).isEqualTo(100);
    close("a", "b");
    assertThat(run.agents().get("a").getMaxWeight()).isEqualTo(10);
  }

  // Rounds

  @Test
  void aRoundClosesWithItsQuorum() {
    start("a", "b", "c");
    refuses(() -> closeAt(DEADLINE, "a"), "contributors");
    closeAt(DEADLINE, "a", "c");
  }

  @Test
  void aRoundWaitsForEveryoneUntilItsDeadline() {
    start("a", "b", "c");
    refuses(() -> close("a", "b"), "contributors");
    refuses(() -> closeAt(DEADLINE.minusMillis(1), "a", "b"), "reason");
    reject("c");
    close("a", "b");
  }

  @Test
  void aRoundNamesTheDigestOfTheOneBefore() {
    start("a", "b");
    RoundClosed first = closed(CloseReason.ALL_REPORTED, OPENED, 0, "a", "b");
    apply(first);
    open();
    RoundClosed second = closed(CloseReason.ALL_REPORTED, OPENED, 0, "a", "b");
    assertThat(second.getPreviousDigest()).isEqualTo(first.getDigest());
    second.setPreviousDigest(NONE);
    refuses(() -> apply(second), "previousDigest");
  }

  @Test
  void aSilentAgentIsNotAskedUntilItSendsSomething() {
    start("a", "b", "c");
    closeAt(DEADLINE, "a", "b");
    assertThat(run.silent()).containsExactly("c");
    open();
    assertThat(run.silent()).isEmpty();
    assertThat(run.participants()).containsOnlyKeys("a", "b");
    join("c");
    open();
    assertThat(run.participants()).containsOnlyKeys("a", "b", "c");
  }

  // Stopping

  @Test
  void aStoppedRunClosesItsRoundButOpensNoOther() {
    start("a", "b");
    stop();
    close("a", "b");
    assertThat(run.opening(OPENED)).isEmpty();
    resume();
    assertThat(run.opening(OPENED)).isPresent();
  }

  @Test
  void stoppedAndResumedAlternate() {
    start("a", "b");
    refuses(this::resume, "event");
    stop();
    refuses(this::stop, "event");
    resume();
    stop();
  }

  // Excluding agents

  @Test
  void laterRoundsDoNotAskAnExcludedAgentUntilItIsReadmitted() {
    start("a", "b", "c");
    exclude("a", false);
    assertThat(run.participants()).as("the open round").containsKey("a");
    close("a", "b", "c");
    join("a");
    assertThat(run.opening(OPENED).orElseThrow().getParticipants()).containsExactly("b", "c");
    exclude("a", true);
    assertThat(run.opening(OPENED).orElseThrow().getParticipants()).containsExactly("a", "b", "c");
  }

  @Test
  void onlyAgentsThatARunCanSpareMayBeExcluded() {
    start("a", "b", "c");
    refuses(() -> exclude("stranger", false), "agentId");
    refuses(() -> exclude("a", true), "agentId");
    exclude("a", false);
    refuses(() -> exclude("a", false), "agentId");
    assertThat(run.refusal(RunAction.EXCLUDE, "b").orElseThrow().detail())
        .isEqualTo("Without agent b, run run has too few agents that answer: 1; its quorum is 2.");
  }

  private void exclude(String agent, boolean readmitted) {
    apply(new AgentExcluded(run.round(), agent, readmitted, "why", "who", OPENED));
  }

  /** The coordinator then opens the first round. */
  @Test
  void resumedStartsARunWithoutSomeOfItsAgents() {
    accept();
    assertThat(run.progress().getDue()).isFalse();
    resume();
    assertThat(run.progress().getDue()).isTrue();
    refuses(this::resume, "event");
    stop();
    resume();
    assertThat(run.progress().getDue()).as("it waits again").isFalse();
  }

  // Private runs

  @Test
  void theFirstRoundWaitsForAllKeepers() {
    definePrivate();
    joinKeepers("east", "north");
    assertThat(run.opening(OPENED)).isEmpty();
    joinKeepers("west");
    assertThat(run.opening(OPENED)).isPresent();
  }

  @Test
  void aKeeperJoinsOnceWithKeysThatItsPartnerHasSigned() {
    definePrivate();
    assertThat(run.refusal("south", keys("east", "east")).orElseThrow().detail())
        .endsWith("has no keeper south.");
    assertThat(run.refusal("east", keys("east", "west")).orElseThrow().reason())
        .isEqualTo(RejectReason.BAD_SIGNATURE);
    joinKeepers("east");
    assertThat(run.refusal("east", keys("east", "east")).orElseThrow().reason())
        .isEqualTo(RejectReason.DUPLICATE);
  }

  @Test
  void keepersUnblindBeforeAPrivateRoundCloses() {
    startPrivate();
    name("a", "b", "c");
    assertThat(run.opening(OPENED)).isEmpty();
    refuses(() -> close("a", "b"), "contributors");
    RoundClosed closed = closed(CloseReason.ALL_REPORTED, OPENED, 0, "a", "b", "c");
    startPrivate();
    refuses(() -> apply(closed), "round");
  }

  @Test
  void aSumNeedsUpdatesOfEnoughPartners() {
    startPrivate();
    reject("c");
    refuses(() -> name("a", "b"), "contributors");
  }

  @Test
  void threeVoidRoundsInARowEndTheRun() {
    startPrivate();
    for (int voided : new int[] {7, 0, 7, 7, 7}) {
      assertThat(run.isVoid()).isFalse();
      name("a", "b", "c");
      apply(closed(CloseReason.ALL_REPORTED, OPENED, voided, "a", "b", "c"));
      run.opening(OPENED).ifPresent(this::apply);
    }
    assertThat(run.isVoid()).isTrue();
    assertThat(run.phase()).isEqualTo(WAITING_FOR_MASK);
  }

  // What happens in a run

  private void apply(Object event) {
    run.apply(new LedgerEntry(run.run().id(), event));
  }

  private void accept() {
    apply(new RunAccepted(ContentDigest.of(run.run().definition()), OPENED));
  }

  private void join(String... agents) {
    for (String agent : agents) {
      apply(accepted(agent, key(agent), 100));
    }
  }

  private void joinKeepers(String... keepers) {
    for (String keeper : keepers) {
      apply(new KeeperAccepted(keeper, keys(keeper, keeper), OPENED));
    }
  }

  private void open() {
    apply(run.opening(OPENED).orElseThrow());
  }

  private void open(String... agents) {
    int round = run.phase() == ROUND_OPEN ? run.round() : run.round() + 1;
    apply(new RoundOpened(round, 0, false, List.of(agents), OPENED, DEADLINE, List.of(), null));
  }

  private void reject(String agent) {
    apply(new UpdateRejected(run.round(), agent, NONE, RejectReason.NON_FINITE, "NaN"));
  }

  private void name(String... agents) {
    apply(
        new ContributorsNamed(run.round(), CloseReason.ALL_REPORTED, contributors(agents), OPENED));
  }

  /** Everybody has sent something. */
  private void close(String... contributors) {
    apply(closed(CloseReason.ALL_REPORTED, OPENED, 0, contributors));
  }

  private void closeAt(Instant deadline, String... contributors) {
    apply(closed(CloseReason.DEADLINE, deadline, 0, contributors));
  }

  private void stop() {
    apply(new RunStopped(run.round(), "", "", OPENED, false, StopCause.OPERATOR));
  }

  private void endEarly() {
    apply(new RunStopped(run.round(), "", "", OPENED, true, StopCause.OPERATOR));
  }

  private void resume() {
    apply(new RunResumed(run.round(), "", "", OPENED));
  }

  private void finish() {
    apply(run.finishing(OPENED, NONE));
  }

  private static void refuses(ThrowingCallable event, String field) {
    assertThatThrownBy(event)
        .isInstanceOfSatisfying(
            OutOfOrderException.class, e -> assertThat(e.field()).isEqualTo(field));
  }

  // How far a run is

  private void define(TrainingRun.Builder definition) {
    run = new RunState(RunDefinition.stated(definition.build(), 0));
    accept();
  }

  /** Opens the first round. */
  private void start(String... agents) {
    accept();
    join(agents);
    open();
  }

  private void definePrivate() {
    define(
        partners.makePrivate(
            definition().setRounds(10),
            new TreeMap<>(Map.of("a", key("a"), "b", key("b"), "c", key("c")))));
    join("a", "b", "c");
  }

  private void startPrivate() {
    definePrivate();
    joinKeepers("east", "north", "west");
    open();
  }

  private void reach(Phase phase) {
    run = new RunState(RunDefinition.stated(definition().build(), 0));
    List<Runnable> steps =
        List.of(
            () -> {
              accept();
              join("a", "b");
            },
            this::open,
            () -> close("a", "b"),
            () -> {
              open();
              close("a", "b");
            },
            this::finish);
    steps.stream().takeWhile(step -> run.phase() != phase).forEach(Runnable::run);
  }

  // Records

  private static TrainingRun.Builder definition() {
    TrainingRun.Builder definition =
        Definitions.run("run")
            .setRounds(2)
            .setParticipation(new Participation(2, 2, DEADLINE.toEpochMilli(), null));
    definition.getPruning().setPolicy(RunDefinition.NO_PRUNING);
    return definition;
  }

  private static AgentAccepted accepted(String agent, ByteBuffer key, long maxWeight) {
    return new AgentAccepted(agent, key, 100, maxWeight, OPENED);
  }

  private RoundClosed closed(CloseReason reason, Instant at, int voided, String... contributors) {
    UpdateShape shape = new UpdateShape(run.run().shards(), run.run().layout().size(), 0);
    return run.closing(reason, contributors(contributors), shape, at, NONE, NONE, NONE, voided);
  }

  private static List<Contributor> contributors(String... agents) {
    return Stream.of(agents).map(agent -> new Contributor(agent, 100L, NONE)).toList();
  }

  private ByteBuffer key(String agent) {
    return keys.computeIfAbsent(agent, a -> Signatures.encode(Signatures.newKeyPair().getPublic()));
  }

  private KeeperKeys keys(String keeper, String signer) {
    return RunKeys.create().publish(run.run(), keeper, partners.key(signer).getPrivate());
  }
}
