package io.coppice.system;

import static org.assertj.core.api.Assertions.assertThat;

import io.coppice.protocol.log.LogPosition;
import io.coppice.run.TrainingPlan;
import io.coppice.run.view.OpenRound;
import io.coppice.run.view.RunView;
import io.coppice.schemas.AgentJoined;
import io.coppice.schemas.CloseReason;
import io.coppice.schemas.Participation;
import io.coppice.schemas.Topic;
import io.coppice.schemas.UpdateRejected;
import io.coppice.schemas.UpdateShard;
import io.coppice.system.RunLog.At;
import io.coppice.testing.Await;
import io.coppice.testing.Definitions;
import io.coppice.testing.JavaProcess;
import io.coppice.testing.Partners;
import java.nio.file.Path;
import java.time.Duration;
import java.time.Instant;
import java.util.List;
import org.apache.kafka.common.protocol.ApiKeys;
import org.junit.jupiter.api.AfterAll;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.BeforeAll;
import org.junit.jupiter.api.Order;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.TestInstance;
import org.junit.jupiter.api.extension.AfterTestExecutionCallback;
import org.junit.jupiter.api.extension.RegisterExtension;
import org.junit.jupiter.api.io.TempDir;

/**
 * Real processes fail in the middle of a run. After each fault, the run reaches its last round, no
 * admitted update is lost or counted twice, and the aggregates equal a recomputation from the log.
 * Every test first proves from the log that its fault has happened. The tests share one cluster,
 * whose agents go from run to run.
 */
@TestInstance(TestInstance.Lifecycle.PER_CLASS)
@Tag("crashes")
@Order(2)
class ProcessFaultsTest {

  /** The two agents and that of the test, so that no round closes before the test says so. */
  private static final Participation ALL_THREE =
      new Participation(3, 3, Definitions.NO_DEADLINE, null);

  /** The test's own agent in private runs. */
  private static final String PRIVATE_AGENT = "handmade";

  private static final String VICTIM = "agent-1";

  /** Two agents and that of the test. A round can do without one of them. */
  private static final Participation TWO_OF_THREE = new Participation(3, 2, 5_000L, null);

  /** Long for a round, but short compared with a clock that is an hour wrong. */
  private static final long TWO_MINUTES = 120_000;

  private Path directory;
  private ProcessCluster cluster;

  @RegisterExtension
  final AfterTestExecutionCallback output =
      context -> {
        if (context.getExecutionException().isPresent()) {
          System.err.println(cluster.output());
        }
      };

  @BeforeAll
  void start(@TempDir Path directory) throws Exception {
    this.directory = directory;
    cluster = new ProcessCluster(directory);
  }

  @AfterEach
  void recover() throws Exception {
    cluster.recover();
  }

  @AfterAll
  void stop() throws Exception {
    if (cluster != null) {
      cluster.close();
    }
  }

  private TrainingPlan define(String id, int rounds, Participation participation) throws Exception {
    return cluster.define(TestRuns.tiny(id, rounds, participation).build());
  }

  /**
   * Defines a private run with the two agents and that of the test. All must answer, so no round
   * closes before the test says so.
   */
  private TrainingPlan definePrivate(String id, int rounds, Partners partners) throws Exception {
    return cluster.define(
        cluster.makePrivate(
            TestRuns.tiny(id, rounds, ALL_THREE), partners, "agent-0", "agent-1", PRIVATE_AGENT));
  }

  /**
   * Closes the open round, and holds back the next commit of a party. By then, its transaction is
   * written but invisible.
   */
  private Line.Condition holdCommit(String party, HandmadeAgent agent) {
    agent.awaitOthers();
    Line.Condition line = cluster.brokers().line(party);
    line.hold(ApiKeys.END_TXN);
    agent.answer();
    cluster.await("a commit of " + party + " is held back", line::isHolding);
    return line;
  }

  /** Everybody waits until they are back, and continues. */
  @Test
  void allBrokersAreKilledAndReturn() throws Exception {
    TrainingPlan run = define("no-broker", 3, ALL_THREE);
    List<JavaProcess> brokers = cluster.brokers().processes();
    try (HandmadeAgent agent = new HandmadeAgent(cluster, run, "handmade")) {
      agent.play(1); // the next round is open, and all agents train
      brokers.forEach(JavaProcess::kill);
      Await.pause(Duration.ofSeconds(3)); // long enough for everybody to notice
      brokers.forEach(JavaProcess::start);
      assertThat(agent.finish().closed()).allMatch(closed -> closed.getContributors().size() == 3);
    }
  }

  @Test
  void leadingBrokerIsKilledAndTheNextOneIsRestarted() throws Exception {
    Brokers brokers = cluster.brokers();
    TrainingPlan run = define("replicated", 5, ALL_THREE);
    try (HandmadeAgent agent = new HandmadeAgent(cluster, run, "handmade")) {
      agent.play(1);
      agent.awaitOthers();
      JavaProcess killed = brokers.leaderOf(run);
      killed.kill();
      agent.play(2);
      assertThat(brokers.leaderOf(run)).isNotSameAs(killed);

      killed.start();
      brokers.awaitInStep();
      agent.awaitOthers();
      restart(brokers.leaderOf(run));

      assertThat(agent.finish().closed()).allMatch(closed -> closed.getContributors().size() == 3);
    }
  }

  @Test
  void agentOfAPrivateRunIsKilledAroundItsTransaction() throws Exception {
    Partners partners = new Partners("east", "north", "west");
    cluster.startKeepers(partners, directory.resolve("keepers"));
    TrainingPlan run = definePrivate("private-agent-killed", 4, partners);
    Line.Condition line = cluster.brokers().line(ProcessCluster.VICTIM);
    try (PrivateAgent agent = new PrivateAgent(cluster, run, PRIVATE_AGENT)) {
      awaitVictim(run, 0);
      line.hold(ApiKeys.PRODUCE);
      agent.answer(0);
      cluster.await("the victim's next record is held back", line::isHolding);
      assertThat(writtenByVictim(run, 1)).isEmpty();
      restartVictim(line);

      awaitVictim(run, 1);
      line.hold(ApiKeys.END_TXN);
      agent.answer(1);
      cluster.await("the victim's commit is held back", line::isHolding);
      List<UpdateShard> lost = writtenByVictim(run, 2);
      assertThat(lost).isNotEmpty();
      restartVictim(line);

      awaitVictim(run, 2);
      restartVictim(line);
      agent.answer(2);
      agent.answer(3);
      RunLog log = cluster.finish(run);
      assertThat(log.closed())
          .allMatch(closed -> closed.getContributors().size() == 3 && closed.getVoided() == 0);
      assertThat(log.updates())
          .extracting(UpdateShard::getSubmission)
          .doesNotContain(lost.getFirst().getSubmission());
      assertThat(log.joins()).filteredOn(j -> j.getAgentId().equals(VICTIM)).hasSize(4);
    }
  }

  private void awaitVictim(TrainingPlan run, int round) {
    cluster.await(
        run, "the victim has answered round " + round, l -> l.hasSubmitted(VICTIM, round));
  }

  private void restartVictim(Line.Condition line) {
    cluster.victim().kill();
    line.mendAndLose();
    cluster.victim().start();
  }

  /** The victim's records of a round, committed or not. */
  private List<UpdateShard> writtenByVictim(TrainingPlan run, int round) {
    try (RunLog written = cluster.uncommitted(run)) {
      written.readOn();
      return written.updates().stream()
          .filter(u -> u.getAgentId().equals(VICTIM) && u.getRound() == round)
          .toList();
    }
  }

  @Test
  void agentIsDisconnectedAndPausedBeyondTheDeadline() throws Exception {
    Line.Condition line = cluster.brokers().line(ProcessCluster.VICTIM);
    TrainingPlan run = define("agent-away", 9, TWO_OF_THREE);
    try (HandmadeAgent agent = new HandmadeAgent(cluster, run, "handmade")) {
      agent.play(1); // the first round may take longer than its deadline
      theRunGoesOnWithoutTheVictim(run, agent, line::cut, line::mend);
      theRunGoesOnWithoutTheVictim(run, agent, cluster.victim()::freeze, cluster.victim()::thaw);
      agent.finish();
    }
  }

  /** After the fault, a round closes without the victim. After the cure, it takes part again. */
  private void theRunGoesOnWithoutTheVictim(
      TrainingPlan run, HandmadeAgent agent, Runnable fault, Runnable cure) {
    agent.awaitOthers();
    fault.run();
    agent.play(2);
    RunLog log = cluster.log(run);
    int missed = log.lastClosed();
    assertThat(log.closed().getLast().getReason()).isEqualTo(CloseReason.DEADLINE);
    assertThat(log.roundsOf(VICTIM)).isNotEmpty().doesNotContain(missed);

    cure.run();
    cluster.await(run, "the victim has submitted again", l -> l.hasSubmitted(VICTIM, missed + 1));
    agent.play(1);
    assertThat(log.roundsOf(VICTIM)).contains(missed + 1);
  }

  @Test
  void agentsClockIsAnHourWrong() throws Exception {
    TrainingPlan run = define("clock-skewed", 3, new Participation(4, 3, TWO_MINUTES, null));
    cluster.startGuest(run, 2, SkewedClock.argument(directory, Duration.ofHours(1)));
    cluster.startGuest(run, 3, SkewedClock.argument(directory, Duration.ofHours(-1)));

    RunLog log = cluster.finish(run);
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
  void keeperAndAggregatorAreKilled() throws Exception {
    Partners partners = new Partners("east", "north", "west");
    Path memory = directory.resolve("keepers");
    cluster.startKeeper(partners, "east", memory);
    cluster.startKeeper(partners, "north", memory);
    JavaProcess keeper = cluster.startKeeperProcess(partners, "west", memory);
    TrainingPlan run = definePrivate("keeper-killed", 3, partners);
    try (PrivateAgent agent = new PrivateAgent(cluster, run, PRIVATE_AGENT)) {
      agent.answer(0);
      cluster.await(run, "the keeper has committed its receipt", log -> log.hasReceipt("west", 0));
      Line.Condition line = cluster.brokers().line(ProcessCluster.KEEPER);
      line.hold(ApiKeys.END_TXN);
      agent.answer(1);
      cluster.await("the keeper's answer is held back", line::isHolding);
      keeper.kill(); // the keeper remembers its answer, but the log does not have it
      line.mendAndLose();
      cluster.await(
          run,
          "the others have answered",
          log -> log.hasSubmitted("east", 1) && log.hasSubmitted("north", 1));
      JavaProcess aggregator = cluster.coordinatorOf(run);
      aggregator.kill();
      cluster.awaitAggregators(1);
      assertThat(cluster.coordinatorOf(run)).isNotSameAs(aggregator);
      assertThat(
              OpenRound.read(cluster.kafka(), RunView.of(cluster.kafka(), run))
                  .orElseThrow()
                  .missing())
          .containsExactly("west");

      keeper.start();
      cluster.await(run, "round 1 is closed", log -> log.hasClosed(1));
      aggregator.start();
      agent.answer(2);
      assertThat(cluster.finish(run).closed())
          .hasSize(3)
          .allMatch(closed -> closed.getContributors().size() == 3 && closed.getVoided() == 0);
    }
  }

  @Test
  void pruningServiceIsKilledDuringADecision() throws Exception {
    TrainingPlan run =
        cluster.define(
            TestRuns.tiny("pruning-killed", 5, ALL_THREE)
                .setCheckpointEvery(100) // so the service writes nothing but decisions
                .build());
    try (HandmadeAgent agent = new HandmadeAgent(cluster, run, "handmade")) {
      agent.play(TestRuns.RECONFIGURE_EVERY);
      Line.Condition line = holdCommit(ProcessCluster.PRUNING, agent);
      JavaProcess killed = cluster.pruningServiceOf(run);
      LogPosition aborted;
      try (RunLog written = cluster.uncommitted(run)) {
        written.readOn();
        assertThat(written.masks()).hasSize(2);
        aborted = written.records(Topic.MASKS).getLast().place();
      }
      killed.kill();
      line.mendAndLose();
      JavaProcess other = cluster.pruning().get(killed == cluster.pruning().getFirst() ? 1 : 0);
      agent.play(1);
      killed.start();

      assertThat(agent.finish().records(Topic.MASKS)).extracting(At::place).doesNotContain(aborted);
      assertThat(other.output()).contains("run pruning-killed round 2: mask");
      assertThat(killed.output()).doesNotContain("run pruning-killed round 2: mask");
    }
  }

  /** As in an upgrade. The restarts hit the instances that work for the run. */
  @Test
  void servicesAreRestartedOneByOne() throws Exception {
    TrainingPlan run = define("rolling", 3, ALL_THREE);
    try (HandmadeAgent agent = new HandmadeAgent(cluster, run, "handmade")) {
      agent.play(1);
      agent.awaitOthers();
      restart(cluster.coordinatorOf(run));
      restart(cluster.pruningServiceOf(run));
      restart(cluster.victim());

      assertThat(agent.finish().closed()).allMatch(closed -> closed.getContributors().size() == 3);
    }
  }

  private static void restart(JavaProcess process) {
    long pid = process.pid();
    process.terminate();
    process.start();
    assertThat(process.pid()).isNotEqualTo(pid);
  }
}
