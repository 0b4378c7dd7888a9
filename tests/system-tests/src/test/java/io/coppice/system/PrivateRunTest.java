package io.coppice.system;

import static org.assertj.core.api.Assertions.assertThat;

import io.coppice.agent.AgentIdentity;
import io.coppice.agent.AgentKey;
import io.coppice.agent.AgentRunner;
import io.coppice.audit.Verification;
import io.coppice.protocol.privacy.RunKeys;
import io.coppice.run.TrainingPlan;
import io.coppice.run.view.RunView;
import io.coppice.schemas.DataDefinition;
import io.coppice.schemas.Participation;
import io.coppice.schemas.RejectReason;
import io.coppice.schemas.RoundClosed;
import io.coppice.schemas.RunAction;
import io.coppice.schemas.TrainingRun;
import io.coppice.schemas.UpdateRejected;
import io.coppice.testing.Definitions;
import io.coppice.testing.Partners;
import java.nio.ByteBuffer;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.Base64;
import java.util.List;
import java.util.function.UnaryOperator;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.BeforeAll;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.extension.ExtendWith;
import org.junit.jupiter.api.io.TempDir;

/**
 * Private runs, in which agents blind and keepers unblind. The rest of the cluster is that of open
 * runs. {@link TwelveMonthsTest} has a whole run with probes.
 */
@Tag("slow")
@ExtendWith(SharedCluster.class)
class PrivateRunTest {

  private static LocalCluster cluster;

  private final Partners partners = new Partners("east", "north", "west");
  @TempDir private Path memory;

  @BeforeAll
  static void open(LocalCluster shared) {
    cluster = shared;
  }

  @AfterEach
  void tidyUp() throws InterruptedException {
    cluster.tidyUp();
  }

  /** A definition may leave out all classes but a rare one. The sum would show its few people. */
  @Test
  void agentStaysAwayIfFewOfItsSamplesAreLeft() throws Exception {
    TrainingRun.Builder draft =
        TestRuns.tiny("rare-class", 1, new Participation(3, 3, Definitions.NO_DEADLINE, null));
    draft.getPruning().setPolicy("none");
    draft.setData(
        DataDefinition.newBuilder()
            .setClasses(List.of("0", "b", "c", "d", "e", "f", "g", "h", "i", "j"))
            .setMeans(List.of())
            .setDeviations(List.of())
            .setLeftOut(0.99)
            .build());
    String[] agents = {"agent-0", "agent-1", "agent-2"};
    TrainingPlan run = cluster.define(cluster.makePrivate(draft, partners, agents));
    AgentRunner agent =
        cluster.startAgent(run, "agent-0", AgentKey.inMemory(cluster.keys("agent-0")));
    cluster.await("the agent refuses", () -> agent.fault().isPresent());
    assertThat(agent.fault().orElseThrow())
        .matches("The run can use only \\d samples of different people; .* at least 50.*");
  }

  /** Four runs, each without another partner, would give every partner's own update. */
  @Test
  void comparingRunsNeedsTheOwnersYesOrNoise() throws Exception {
    Partners four = new Partners("a", "b", "c", "d");
    cluster.startKeepers(four, memory);
    List<TrainingPlan> subsets = new ArrayList<>();
    List<AgentRunner> agents = new ArrayList<>();
    for (String missing : four.names()) {
      subsets.add(without(missing, four, "without-" + missing, run -> run));
      agents.addAll(startOwned(subsets.getLast(), four));
    }
    cluster.await(
        "all agents and keepers refuse",
        () ->
            agents.stream().allMatch(AgentRunner::isRefused)
                && cluster.keeperFaults().size() == 12);
    assertThat(cluster.keeperFaults()).allMatch(fault -> fault.contains("you have not agreed"));
    for (TrainingPlan run : subsets) {
      assertThat(cluster.await(run, "its records", _ -> true).joins()).isEmpty();
    }

    TrainingPlan noisy = without("d", four, "noisy", run -> Partners.withNoise(run, 8));
    List<AgentRunner> trained = startOwned(noisy, four);
    cluster.await(noisy, "it ends without a question", RunLog::isComplete);
    assertThat(cluster.audit(noisy).missingNoise()).isEmpty();
    for (AgentRunner agent : trained) {
      agent.join();
    }
    TrainingPlan twin = without("c", four, "twin", run -> Partners.withNoise(run, 8));
    AgentRunner spent = startOwned(twin, four).getFirst();
    cluster.await("the budget is spent", spent::isRefused);
    assertThat(spent.fault().orElseThrow()).contains("your limit for epsilon to 12.3");
  }

  private TrainingPlan without(
      String missing, Partners all, String id, UnaryOperator<TrainingRun> change)
      throws InterruptedException {
    TrainingRun.Builder draft =
        TestRuns.tiny(id, 1, new Participation(3, 3, Definitions.NO_DEADLINE, null));
    draft.getPruning().setPolicy("none");
    TrainingRun run = cluster.makePrivate(draft, all, "of-a", "of-b", "of-c", "of-d");
    run.getTrustedKeys().removeIf(agent -> agent.getPartner().equals(missing));
    run.getPrivacy().getPartners().removeIf(partner -> partner.getName().equals(missing));
    run.getPrivacy()
        .setKeepers(all.names().stream().filter(name -> !name.equals(missing)).toList());
    return cluster.define(change.apply(run));
  }

  /** Starts the agents of a run. Their owners have agreed to all partners together. */
  private List<AgentRunner> startOwned(TrainingPlan run, Partners all) {

    return run.keepers().stream()
        .map(
            partner ->
                new AgentIdentity(
                    "of-" + partner,
                    AgentKey.inMemory(cluster.keys("of-" + partner)),
                    TestCluster.owner(all, partner, memory)))
        .map(identity -> cluster.startAgent(run, identity, cluster.share("agent-1")))
        .toList();
  }

  private TrainingPlan small(String id, int rounds, int quorum, String... agents) throws Exception {
    Participation participation =
        new Participation(agents.length, quorum, Definitions.NO_DEADLINE, null);
    TrainingRun.Builder run = TestRuns.tiny(id, rounds, participation);
    run.getPruning().setPolicy("none");
    return cluster.define(cluster.makePrivate(run, partners, agents));
  }

  @Test
  void restoredKeeperDoesNotUnblindASecondSum() throws Exception {
    TrainingPlan run = small("keeper-restored", 4, 3, "agent-0", "agent-1", "agent-2");
    cluster.startKeepers(partners, memory);
    cluster.startAgent(run, "agent-0");
    cluster.startAgent(run, "agent-1");
    try (PrivateAgent agent = new PrivateAgent(cluster, run, "agent-2")) {
      agent.answer(0);
      cluster.await(run, "round 0 is closed", log -> log.hasClosed(0));
      Path file = memory.resolve("west").resolve(run.id() + ".keys");
      byte[] old = Files.readAllBytes(file);
      agent.answer(1);
      cluster.await(run, "round 1 is closed", log -> log.hasClosed(1));
      cluster.stopKeeper("west");
      Files.write(file, old);
      cluster.startKeeper(partners, "west", memory);
      cluster.await("the keeper notices", () -> !cluster.keeperFaults().isEmpty());
      assertThat(cluster.keeperFaults())
          .containsExactly(
              "The memory of keeper west is older than run keeper-restored: it is from a backup, or"
                  + " another process has answered for it; start a new run.");
    }
    // Nobody can unblind the open round any more, but the run can still finish without it.
    cluster.kafka().command(run.id(), RunAction.FINISH, "no keeper", "");
    cluster.await(run, "the end of the run", RunLog::isComplete);
    cluster.awaitAgents(run);
    cluster.await("the keepers leave", () -> cluster.keeperFaults().isEmpty());
    Verification verification = cluster.verify(run);
    assertThat(verification.violation()).isEmpty();
    assertThat(verification.earlyEnd()).isPresent();
  }

  @Test
  void garbageEndsTheRunAfterThreeRounds() throws Exception {
    TrainingPlan run = small("garbage", 9, 4, "agent-0", "agent-1", "agent-2", "agent-3");
    cluster.startKeepers(partners, memory);
    for (String agent : List.of("agent-0", "agent-1", "agent-2")) {
      cluster.startAgent(run, agent);
    }
    try (PrivateAgent agent = new PrivateAgent(cluster, run, "agent-3")) {
      agent.answer(0);
      for (int round = 1; round <= 4; round++) {
        agent.spoil(round);
      }
      RunLog log = cluster.await(run, "round 4 is closed", l -> l.hasClosed(4));
      assertThat(log.closed()).extracting(RoundClosed::getVoided).containsExactly(0, 0, 5, 5, 5);
      assertThat(cluster.verify(run).violation()).isEmpty();
      assertThat(RunView.of(cluster.kafka(), run).standing()).isEqualTo(RunView.Standing.VOID);
    }
  }

  /** The keeper's private keys do not match the log, so it subtracts the wrong random numbers. */
  @Test
  void garbageOfAKeeperDoesNotChangeTheModel() throws Exception {
    TrainingPlan run = small("keeper-garbage", 9, 3, "agent-0", "agent-1", "agent-2");
    cluster.startKeepers(partners, memory);
    cluster.startAgent(run, "agent-0");
    cluster.startAgent(run, "agent-1");
    try (PrivateAgent agent = new PrivateAgent(cluster, run, "agent-2")) {
      agent.answer(0);
      cluster.await(run, "round 0 is closed", log -> log.hasClosed(0));
      cluster.stopKeeper("west");
      Path file = memory.resolve("west").resolve(run.id() + ".keys");
      List<String> lines = new ArrayList<>(Files.readAllLines(file));
      String[] words = lines.getFirst().split(" ");
      words[1] =
          Base64.getEncoder().encodeToString(RunKeys.create().x25519().getPrivate().getEncoded());
      lines.set(0, String.join(" ", words));
      Files.write(file, lines);
      cluster.startKeeper(partners, "west", memory);
      for (int round = 1; round <= 2; round++) {
        agent.answer(round);
      }
      RunLog log = cluster.await(run, "round 2 is closed", l -> l.hasClosed(2));
      // Each closed round reports on the previous one.
      assertThat(log.closed())
          .extracting(closed -> closed.getVoided() > 0)
          .containsExactly(false, false, true);
      assertThat(cluster.verify(run).violation()).isEmpty();
    }
  }

  @Test
  void updateFromAnotherStartModelDoesNotBlockTheRound() throws Exception {
    TrainingPlan run = small("other-start", 2, 3, "agent-0", "agent-1", "agent-2", "agent-3");
    cluster.startKeepers(partners, memory);
    for (String agent : List.of("agent-0", "agent-1", "agent-2")) {
      cluster.startAgent(run, agent);
    }
    try (PrivateAgent agent = new PrivateAgent(cluster, run, "agent-3")) {
      agent.answerFrom(ByteBuffer.allocate(32), 0);
      agent.answer(1);
      RunLog log = cluster.finish(run);
      assertThat(log.rejectionsOf("agent-3"))
          .extracting(UpdateRejected::getReason)
          .containsExactly(RejectReason.OTHER_START);
      assertThat(log.roundsOf("agent-3")).containsExactly(1);
    }
  }
}
