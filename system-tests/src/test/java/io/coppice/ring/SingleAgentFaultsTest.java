package io.coppice.ring;

import static org.assertj.core.api.Assertions.assertThat;

import io.coppice.page.live.LiveLog;
import io.coppice.ring.RunLog.At;
import io.coppice.run.RunDefinition;
import io.coppice.run.log.LogPosition;
import io.coppice.schemas.AgentJoined;
import io.coppice.schemas.CloseReason;
import io.coppice.schemas.Participation;
import io.coppice.schemas.RejectReason;
import io.coppice.schemas.RejectedRecord;
import io.coppice.schemas.RoundOpened;
import io.coppice.schemas.Topic;
import io.coppice.schemas.UpdateRejected;
import io.coppice.schemas.UpdateShard;
import io.coppice.testing.Await;
import io.coppice.testing.JavaProcess;
import io.coppice.testing.Partners;
import java.nio.ByteBuffer;
import java.time.Duration;
import java.time.Instant;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.stream.Collectors;
import java.util.stream.IntStream;
import java.util.stream.Stream;
import org.apache.kafka.common.protocol.ApiKeys;
import org.junit.jupiter.api.Test;

/**
 * Faults of one agent, of its connection, and of the only broker. More services would make no
 * difference to them.
 */
class SingleAgentFaultsTest extends FaultScenarios {

  private static final String VICTIM = "agent-1";

  /** Two agents and that of the test. A round can do without one of them. */
  private static final Participation TWO_OF_THREE = new Participation(3, 2, 5_000L, null);

  /** Long for a round, but short compared with a clock that is an hour wrong. */
  private static final long TWO_MINUTES = 120_000;

  SingleAgentFaultsTest() {
    super(1, 1, 1, ProcessRing.VICTIM);
  }

  /** Everybody waits until it is back, and continues. */
  @Test
  void onlyBrokerIsKilledAndReturns() throws Exception {
    RunDefinition run = define("only-broker", 3, ALL_THREE);
    JavaProcess broker = ring.brokers().node(1);
    try (HandmadeAgent agent = new HandmadeAgent(ring, run, "handmade")) {
      agent.play(1); // the next round is open, and all agents train
      broker.kill();
      Await.pause(Duration.ofSeconds(3)); // long enough for everybody to notice
      broker.start();
      assertThat(agent.finish().closed()).allMatch(closed -> closed.getContributors().size() == 3);
    }
  }

  @Test
  void agentOfAPrivateRunIsKilledAroundItsTransaction() throws Exception {
    Partners partners = new Partners("east", "north", "west");
    ring.startKeepers(partners, directory.resolve("keepers"));
    RunDefinition run = definePrivate("private-agent-killed", 4, partners);
    Line.Condition line = ring.brokers().line(ProcessRing.VICTIM);
    try (PrivateAgent agent = new PrivateAgent(ring, run, PRIVATE_AGENT)) {
      awaitVictim(run, 0);
      line.hold(ApiKeys.PRODUCE);
      agent.answer(0);
      ring.await("the victim's next record is held back", line::isHolding);
      assertThat(writtenByVictim(run, 1)).isEmpty();
      restartVictim(line);

      awaitVictim(run, 1);
      line.hold(ApiKeys.END_TXN);
      agent.answer(1);
      ring.await("the victim's commit is held back", line::isHolding);
      List<UpdateShard> lost = writtenByVictim(run, 2);
      assertThat(lost).isNotEmpty();
      restartVictim(line);

      awaitVictim(run, 2);
      restartVictim(line);
      agent.answer(2);
      agent.answer(3);
      RunLog log = ring.finish(run);
      assertThat(log.closed())
          .allMatch(closed -> closed.getContributors().size() == 3 && closed.getVoided() == 0);
      assertThat(log.updates())
          .extracting(UpdateShard::getSubmission)
          .doesNotContain(lost.getFirst().getSubmission());
      assertThat(log.joins()).filteredOn(j -> j.getAgentId().equals(VICTIM)).hasSize(4);
    }
  }

  private void awaitVictim(RunDefinition run, int round) {
    ring.await(run, "the victim has answered round " + round, l -> l.hasSubmitted(VICTIM, round));
  }

  private void restartVictim(Line.Condition line) {
    ring.victim().kill();
    line.mendAndLose();
    ring.victim().start();
  }

  /** The victim's records of a round, committed or not. */
  private List<UpdateShard> writtenByVictim(RunDefinition run, int round) {
    try (RunLog written = ring.uncommitted(run)) {
      written.readOn();
      return written.updates().stream()
          .filter(u -> u.getAgentId().equals(VICTIM) && u.getRound() == round)
          .toList();
    }
  }

  @Test
  void agentIsDisconnectedBeyondTheDeadline() throws Exception {
    Line.Condition line = ring.brokers().line(ProcessRing.VICTIM);
    theRunGoesOnWithoutTheVictim("agent-cut-off", line::cut, line::mend);
  }

  @Test
  void agentIsPausedBeyondTheDeadline() throws Exception {
    theRunGoesOnWithoutTheVictim(
        "agent-frozen", () -> ring.victim().freeze(), () -> ring.victim().thaw());
  }

  /** After the fault, rounds close without the victim. After the cure, it takes part again. */
  private void theRunGoesOnWithoutTheVictim(String id, Runnable fault, Runnable cure)
      throws Exception {
    RunDefinition run = define(id, 7, TWO_OF_THREE);
    try (HandmadeAgent agent = new HandmadeAgent(ring, run, "handmade")) {
      agent.play(1);
      agent.awaitOthers();
      fault.run();
      agent.play(2);
      RunLog log = ring.log(run);
      assertThat(log.closed().getLast().getReason()).isEqualTo(CloseReason.DEADLINE);
      int last = log.roundsOf(VICTIM).getLast();
      assertThat(last).isLessThan(log.lastClosed());
      cure.run();
      ring.await(
          run,
          "the victim has submitted again",
          l ->
              l.submissions().stream()
                  .anyMatch(s -> s.getAgentId().equals(VICTIM) && s.getRound() > last));
      agent.finish();
      assertThat(log.roundsOf(VICTIM)).anyMatch(round -> round > last);
    }
  }

  @Test
  void pageNamesKilledAndRejectedAgents() throws Exception {
    // Without the victim, no round closes before the test answers.
    RunDefinition run = define("page", 5, TWO_OF_THREE);
    try (LiveLog page = new LiveLog(ring.kafka());
        HandmadeAgent agent = new HandmadeAgent(ring, run, "handmade")) {
      agent.answer();
      ring.victim().kill();
      agent.answer(); // the victim may have been faster
      int played = agent.answer();
      RoundOpened open =
          ring.await(
                  run,
                  "the next round is open",
                  log -> log.open().filter(o -> o.getRound() > played).isPresent())
              .open()
              .orElseThrow();
      agent.send(agent.sign(agent.update(open).with(0, Float.NaN)));
      ring.await(
          "the page names its invalid values",
          () -> trouble(page, run, "handmade").contains("NON_FINITE"));
      ring.await(
          "the page names the silence of the victim",
          () -> trouble(page, run, VICTIM).contains("has been silent"));
      ring.victim().start();
      agent.finish();
    }
  }

  /** The trouble that the page shows for an agent; empty if there is none. */
  private static String trouble(LiveLog page, RunDefinition run, String agent) {
    return page.changes(Set.of(run.id()), "")
        .path("runs")
        .valueStream()
        .filter(found -> found.get("run").asText().equals(run.id()))
        .map(found -> found.path("missing").path(agent).asText())
        .findFirst()
        .orElse("");
  }

  @Test
  void agentsClockIsAnHourWrong() throws Exception {
    RunDefinition run = define("clock-skewed", 3, new Participation(4, 3, TWO_MINUTES, null));
    ring.startGuest(run, 2, SkewedClock.argument(directory, Duration.ofHours(1)));
    ring.startGuest(run, 3, SkewedClock.argument(directory, Duration.ofHours(-1)));

    RunLog log = ring.finish(run);
    assertThat(errorOfClock(log, "agent-0").abs()).isLessThan(Duration.ofMinutes(5));
    assertThat(errorOfClock(log, "agent-2"))
        .isBetween(Duration.ofMinutes(55), Duration.ofMinutes(65));
    assertThat(errorOfClock(log, "agent-3"))
        .isBetween(Duration.ofMinutes(-65), Duration.ofMinutes(-55));
    assertThat(log.closed())
        .allMatch(closed -> closed.getReason() == CloseReason.ALL_REPORTED)
        .allMatch(closed -> closed.getContributors().size() == 4);
    assertThat(log.events(UpdateRejected.class)).isEmpty();
  }

  /** How far an agent's clock was ahead of the broker's when it joined. */
  private static Duration errorOfClock(RunLog log, String agent) {
    return log.records(Topic.AGENTS).stream()
        .filter(at -> ((AgentJoined) at.value()).getAgentId().equals(agent))
        .map(
            at ->
                Duration.between(
                    Instant.ofEpochMilli(at.timestamp()), ((AgentJoined) at.value()).getJoinedAt()))
        .findFirst()
        .orElseThrow();
  }

  @Test
  void someUpdatesAreInvalid() throws Exception {
    // Even pruned, an update must have four shards to spoil.
    RunDefinition run =
        ring.define(TestRuns.tiny("bad-updates", 8, ALL_THREE).setShardValues(600).build());
    try (Saboteur saboteur = new Saboteur(ring, run)) {
      ring.await(
          run,
          "the end of the run, which the saboteur delays",
          log -> {
            saboteur.answer(log);
            return log.isComplete();
          });
      RunLog log = ring.finish(run);

      assertThat(saboteur.isDone()).isTrue();
      assertThat(100 * saboteur.invalid().size()).isGreaterThan(log.submissions().size());
      Map<ByteBuffer, RejectReason> rejected =
          log.rejectionsOf(Saboteur.ID).stream()
              .collect(
                  Collectors.toMap(UpdateRejected::getSubmissionDigest, UpdateRejected::getReason));
      saboteur
          .invalid()
          .forEach((digest, reasons) -> assertThat(rejected.get(digest)).isIn(reasons));
      // It had another try each time, and used it.
      assertThat(log.roundsOf(Saboteur.ID))
          .containsExactlyElementsOf(
              IntStream.rangeClosed(run.firstRound(), run.lastRound()).boxed().toList());
      assertThat(log.unreadable())
          .extracting(At::place)
          .containsExactlyInAnyOrderElementsOf(saboteur.undecodable());
      assertThat(log.records(Topic.REJECTS))
          .extracting(at -> placeOf((RejectedRecord) at.value()))
          .containsAll(saboteur.undecodable());
    }
  }

  private LogPosition placeOf(RejectedRecord rejected) {
    Topic topic =
        Stream.of(Topic.UPDATES, Topic.SUBMISSIONS)
            .filter(t -> ring.cluster().name(t).equals(rejected.getTopic()))
            .findFirst()
            .orElseThrow();
    return new LogPosition(topic, rejected.getPartition(), rejected.getOffset());
  }
}
