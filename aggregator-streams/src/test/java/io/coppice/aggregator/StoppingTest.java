package io.coppice.aggregator;

import static io.coppice.aggregator.AggregatorDriver.DEADLINE;
import static io.coppice.aggregator.AggregatorDriver.RUN;
import static io.coppice.aggregator.AggregatorDriver.mask;
import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.tuple;

import io.coppice.schemas.AgentAccepted;
import io.coppice.schemas.AgentExcluded;
import io.coppice.schemas.CloseReason;
import io.coppice.schemas.Contributor;
import io.coppice.schemas.DecisionSchedule;
import io.coppice.schemas.DecisionUpload;
import io.coppice.schemas.LedgerEntry;
import io.coppice.schemas.RejectReason;
import io.coppice.schemas.RoundClosed;
import io.coppice.schemas.RoundOpened;
import io.coppice.schemas.RunAction;
import io.coppice.schemas.RunCommand;
import io.coppice.schemas.RunCommands;
import io.coppice.schemas.RunFinished;
import io.coppice.schemas.RunResumed;
import io.coppice.schemas.RunStopped;
import io.coppice.schemas.StopCause;
import io.coppice.schemas.Topic;
import io.coppice.schemas.TrainingRun;
import io.micrometer.core.instrument.Gauge;
import java.util.List;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.extension.RegisterExtension;

/** What a run still does while it is stopped. */
class StoppingTest {

  @RegisterExtension private final AggregatorDriver driver = new AggregatorDriver();

  // In the ledger

  @Test
  void ledgerNamesIssuerReasonAndTime() {
    driver.start(AggregatorDriver.run(RUN));
    driver.ledger();
    driver.passSilently(50);
    driver.command(
        new RunCommand(
            RUN,
            RunAction.STOP,
            "the lab moves",
            "ann@desk",
            AggregatorDriver.START,
            "",
            StopCause.OPERATOR));
    driver.passSilently(50);
    driver.command(
        new RunCommand(
            RUN, RunAction.RESUME, "", "bob@desk", AggregatorDriver.START, "", StopCause.OPERATOR));
    assertThat(driver.ledger())
        .containsExactly(
            new LedgerEntry(
                RUN,
                new RunStopped(
                    0,
                    "the lab moves",
                    "ann@desk",
                    AggregatorDriver.START.plusMillis(50),
                    false,
                    StopCause.OPERATOR)),
            new LedgerEntry(
                RUN, new RunResumed(0, "", "bob@desk", AggregatorDriver.START.plusMillis(100))));
    assertThat(driver.rejects()).isEmpty();
  }

  @Test
  void anExcludedAgentIsAskedNoMore() {
    driver.start(AggregatorDriver.run(RUN));
    driver.ledger();
    for (String agent : List.of("c", "b")) {
      driver.command(
          new RunCommand(
              RUN,
              RunAction.EXCLUDE,
              "why",
              "who",
              AggregatorDriver.START,
              agent,
              StopCause.OPERATOR));
    }
    driver.submit(0, "a", "b", "c");
    assertThat(driver.ledger())
        .extracting(LedgerEntry::getEvent)
        .contains(new AgentExcluded(0, "c", false, "why", "who", AggregatorDriver.START))
        .filteredOn(RoundOpened.class::isInstance)
        .extracting(event -> ((RoundOpened) event).getParticipants())
        .containsExactly(List.of("a", "b"));
    assertThat(driver.rejects()).as("b cannot be spared").hasSize(1);
  }

  @Test
  void stopsOnlyTheNamedRun() {
    driver.start(AggregatorDriver.run(RUN));
    driver.start(AggregatorDriver.run("run-b"));
    stop();
    for (String agent : List.of("a", "b", "c")) {
      driver.submit(driver.update("run-b", agent, 0, 20, AggregatorDriver.values(agent)));
    }
    driver.submit(0, "a", "b", "c");
    assertThat(driver.ledger())
        .filteredOn(e -> e.getEvent() instanceof RoundOpened o && o.getRound() == 1)
        .extracting(LedgerEntry::getRunId)
        .containsExactly("run-b");
  }

  // While a round is open

  @Test
  void openRoundClosesAndTheNextWaitsForTheResumption() {
    driver.start(AggregatorDriver.run(RUN));
    driver.submit(0, "a");
    stop();
    driver.ledger();
    driver.submit(0, "b", "c");
    assertThat(driver.events(Object.class))
        .singleElement()
        .isInstanceOfSatisfying(
            RoundClosed.class,
            closed ->
                assertThat(closed.getContributors())
                    .extracting(Contributor::getAgentId)
                    .containsExactly("a", "b", "c"));
    assertThat(driver.aggregates()).as("admitted updates are aggregated").hasSize(3);
    driver.pass(3 * DEADLINE);
    assertThat(driver.ledger()).isEmpty();
    resume();
    List<Object> events = driver.events(Object.class);
    assertThat(events).hasSize(2);
    assertThat(events.getFirst())
        .isInstanceOfSatisfying(RunResumed.class, r -> assertThat(r.getRound()).isZero());
    assertThat(events.getLast())
        .isInstanceOfSatisfying(
            RoundOpened.class,
            opened -> {
              assertThat(opened.getRound()).isEqualTo(1);
              assertThat(opened.getParticipants()).containsExactly("a", "b", "c");
            });
    driver.submit(1, "a", "b", "c");
    driver.submit(2, "a", "b", "c");
    assertThat(driver.events(RunFinished.class)).hasSize(1);
  }

  @Test
  void stoppedRoundWithAQuorumClosesAtItsDeadline() {
    driver.start(AggregatorDriver.run(RUN));
    driver.submit(0, "a", "c");
    stop();
    driver.ledger();
    driver.pass(DEADLINE);
    assertThat(driver.events(Object.class))
        .singleElement()
        .isInstanceOfSatisfying(
            RoundClosed.class,
            closed -> assertThat(closed.getReason()).isEqualTo(CloseReason.DEADLINE));
    driver.passSilently(1);
    resume();
    assertThat(driver.events(RoundOpened.class))
        .singleElement()
        .satisfies(opened -> assertThat(opened.getParticipants()).containsExactly("a", "c"));
  }

  @Test
  void stoppedRoundAsksNoFurtherAgents() {
    TrainingRun run = AggregatorDriver.run(RUN);
    run.getParticipation().setParticipants(2);
    driver.start(run);
    List<String> asked = driver.events(RoundOpened.class).getFirst().getParticipants();
    assertThat(asked).hasSize(2);
    driver.submit(0, asked.getFirst());
    stop();
    driver.ledger();
    driver.pass(3 * DEADLINE);
    assertThat(driver.ledger()).isEmpty();
    resume();
    assertThat(driver.events(RoundOpened.class))
        .singleElement()
        .satisfies(
            opened -> {
              assertThat(opened.getRound()).isZero();
              assertThat(opened.getParticipants()).containsExactly("a", "b", "c");
            });
  }

  // Early ends

  /** The round may be below quorum for good, because its agents are gone. */
  @Test
  void earlyEndAbandonsTheOpenRound() {
    driver.start(AggregatorDriver.run(RUN));
    driver.submit(0, "a", "b", "c");
    driver.submit(1, "a");
    assertThat(openRounds()).isPositive();
    stop();
    driver.ledger();
    finish();
    assertThat(driver.events(Object.class))
        .satisfiesExactly(
            stopped ->
                assertThat(stopped)
                    .isEqualTo(
                        new RunStopped(
                            1, "enough", "ann", AggregatorDriver.START, true, StopCause.OPERATOR)),
            end ->
                assertThat(end)
                    .isInstanceOfSatisfying(
                        RunFinished.class, f -> assertThat(f.getRounds()).isEqualTo(1)));
    assertThat(openRounds()).as("nobody needs the sums of an abandoned round").isZero();
    driver.submit(1, "b");
    assertThat(driver.rejections()).containsExactly(RejectReason.LATE);
    assertThat(openRounds()).isZero();
    driver.pass(3 * DEADLINE);
    assertThat(driver.ledger()).isEmpty();
  }

  private double openRounds() {
    return driver.figures.find("coppice.shard.rounds.open").gauges().stream()
        .mapToDouble(Gauge::value)
        .sum();
  }

  @Test
  void runWithoutAClosedRoundFinishesWithoutAModel() {
    driver.start(AggregatorDriver.run(RUN));
    finish();
    assertThat(driver.events(RunFinished.class))
        .extracting(RunFinished::getRounds)
        .containsExactly(0);
  }

  // While the run waits for a mask

  @Test
  void stoppedRunAcceptsItsNextMask() {
    driver.start(withMaskAfterRoundZero());
    driver.submit(0, "a", "b", "c");
    stop();
    driver.ledger();
    driver.publish(mask(RUN, 1, 1, 5));
    assertThat(driver.rejects()).isEmpty();
    assertThat(driver.ledger()).isEmpty();
    resume();
    assertThat(driver.events(RoundOpened.class))
        .extracting(RoundOpened::getRound, RoundOpened::getMaskVersion)
        .containsExactly(tuple(1, 1));
  }

  @Test
  void resumedRunStillWaitsForItsMask() {
    driver.start(withMaskAfterRoundZero());
    driver.submit(0, "a", "b", "c");
    stop();
    resume();
    driver.pass(DEADLINE);
    assertThat(driver.events(RoundOpened.class)).hasSize(1);
    driver.publish(mask(RUN, 1, 1, 5));
    assertThat(driver.events(RoundOpened.class))
        .extracting(RoundOpened::getRound, RoundOpened::getMaskVersion)
        .containsExactly(tuple(1, 1));
  }

  private static TrainingRun withMaskAfterRoundZero() {
    TrainingRun run = AggregatorDriver.run(RUN);
    run.getPruning().setDecisions(new DecisionSchedule(0, 2, 2, DecisionUpload.NOTHING));
    return run;
  }

  // While the run starts

  @Test
  void runStoppedBeforeItsStartAcceptsAgents() {
    driver.define(AggregatorDriver.run(RUN));
    driver.publish(mask(RUN, 0, 0, 8));
    stop();
    driver.join(RUN, "a", "b", "c");
    driver.pass(2 * DEADLINE);
    List<LedgerEntry> before = driver.ledger();
    assertThat(before).extracting(LedgerEntry::getEvent).noneMatch(RoundOpened.class::isInstance);
    assertThat(before)
        .extracting(LedgerEntry::getEvent)
        .filteredOn(AgentAccepted.class::isInstance)
        .hasSize(3);
    assertThat(before)
        .extracting(LedgerEntry::getEvent)
        .filteredOn(RunStopped.class::isInstance)
        .singleElement()
        .isEqualTo(
            new RunStopped(-1, "why", "who", AggregatorDriver.START, false, StopCause.OPERATOR));
    resume();
    assertThat(driver.events(RoundOpened.class))
        .extracting(RoundOpened::getRound)
        .containsExactly(0);
  }

  @Test
  void secondResumeStartsWithTheAgentsThatAreThere() {
    driver.define(AggregatorDriver.run(RUN));
    driver.publish(mask(RUN, 0, 0, 8));
    driver.join(RUN, "a", "b");
    stop();
    resume();
    assertThat(driver.events(RoundOpened.class)).isEmpty();
    resume();
    assertThat(driver.events(RoundOpened.class))
        .singleElement()
        .satisfies(opened -> assertThat(opened.getParticipants()).containsExactly("a", "b"));
  }

  // Refused commands

  @Test
  void rejectsCommandsWithoutEffect() {
    driver.start(AggregatorDriver.run(RUN));
    resume();
    assertRefused(RejectReason.DUPLICATE, "Run run-a is not stopped.");
    stop();
    stop();
    assertRefused(RejectReason.DUPLICATE, "Run run-a is already stopped.");
    assertThat(driver.events(RunStopped.class)).hasSize(1);
  }

  @Test
  void rejectsCommandsToFinishedRuns() {
    driver.start(AggregatorDriver.run(RUN));
    for (int round = 0; round < 3; round++) {
      driver.submit(round, "a", "b", "c");
    }
    driver.ledger();
    stop();
    assertRefused(RejectReason.LATE, "Run run-a is over: its last round is closed.");
    resume();
    assertRefused(RejectReason.LATE, "Run run-a is over: its last round is closed.");
    assertThat(driver.ledger()).isEmpty();
  }

  @Test
  void rejectsCommandsToUnknownRuns() {
    stop();
    assertRefused(RejectReason.UNKNOWN_RUN, "There is no run run-a.");
    driver.start(AggregatorDriver.run(RUN));
    assertThat(driver.events(RoundOpened.class)).hasSize(1);
  }

  @Test
  void rejectsOversizedCommands() {
    driver.start(AggregatorDriver.run(RUN));
    driver.ledger();
    String reason = "x".repeat(RunCommands.MAX_REASON_CHARS + 1);
    driver.command(
        new RunCommand(
            RUN, RunAction.STOP, reason, "", AggregatorDriver.START, "", StopCause.OPERATOR));
    assertRefused(
        RejectReason.MALFORMED,
        "The reason of a command may have at most 500 characters, not 501.");
    String issuer = "x".repeat(RunCommands.MAX_ISSUER_CHARS + 1);
    driver.command(
        new RunCommand(
            RUN, RunAction.STOP, "", issuer, AggregatorDriver.START, "", StopCause.OPERATOR));
    assertRefused(
        RejectReason.MALFORMED,
        "The issuer of a command may have at most 200 characters, not 201.");
    assertThat(driver.ledger()).isEmpty();
  }

  @Test
  void onlyAStopOrAFinishHasACause() {
    driver.start(AggregatorDriver.run(RUN));
    driver.ledger();
    StopCause cause = StopCause.WITHDRAWAL;

    driver.command(new RunCommand(RUN, RunAction.STOP, "", "", AggregatorDriver.START, "", cause));
    driver.command(
        new RunCommand(RUN, RunAction.RESUME, "", "", AggregatorDriver.START, "", cause));
    driver.command(
        new RunCommand(RUN, RunAction.FINISH, "", "", AggregatorDriver.START, "", cause));

    assertRefused(RejectReason.MALFORMED, "RESUME does not stop a run; cause must be OPERATOR.");
    assertThat(driver.events(RunStopped.class))
        .map(RunStopped::getCause)
        .containsExactly(cause, cause);
  }

  private void assertRefused(RejectReason reason, String detail) {
    assertThat(driver.rejects())
        .singleElement()
        .satisfies(
            rejected -> {
              assertThat(rejected.getTopic()).isEqualTo(AggregatorDriver.name(Topic.COMMANDS));
              assertThat(rejected.getReason()).isEqualTo(reason);
              assertThat(rejected.getDetail()).isEqualTo(detail);
            });
  }

  // Helpers

  private void stop() {
    driver.command(
        new RunCommand(
            RUN, RunAction.STOP, "why", "who", AggregatorDriver.START, "", StopCause.OPERATOR));
  }

  private void finish() {
    driver.command(
        new RunCommand(
            RUN,
            RunAction.FINISH,
            "enough",
            "ann",
            AggregatorDriver.START,
            "",
            StopCause.OPERATOR));
  }

  private void resume() {
    driver.command(
        new RunCommand(
            RUN, RunAction.RESUME, "", "", AggregatorDriver.START, "", StopCause.OPERATOR));
  }
}
