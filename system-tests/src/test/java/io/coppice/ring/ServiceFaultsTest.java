package io.coppice.ring;

import static org.assertj.core.api.Assertions.assertThat;

import io.coppice.ring.RunLog.At;
import io.coppice.run.RunDefinition;
import io.coppice.run.log.LogPosition;
import io.coppice.run.view.OpenRound;
import io.coppice.run.view.RunView;
import io.coppice.schemas.Topic;
import io.coppice.testing.JavaProcess;
import io.coppice.testing.Partners;
import java.nio.file.Path;
import java.util.List;
import org.apache.kafka.common.protocol.ApiKeys;
import org.junit.jupiter.api.Test;

/**
 * Services and brokers fail, and others take over. There are three brokers, two aggregators and two
 * pruning services.
 */
class ServiceFaultsTest extends FaultScenarios {

  ServiceFaultsTest() {
    super(3, 2, 2, ProcessRing.PRUNING, ProcessRing.KEEPER);
  }

  @Test
  void keeperAndAggregatorAreKilled() throws Exception {
    Partners partners = new Partners("east", "north", "west");
    Path memory = directory.resolve("keepers");
    ring.startKeeper(partners, "east", memory);
    ring.startKeeper(partners, "north", memory);
    JavaProcess keeper = ring.startKeeperProcess(partners, "west", memory);
    RunDefinition run = definePrivate("keeper-killed", 3, partners);
    try (PrivateAgent agent = new PrivateAgent(ring, run, PRIVATE_AGENT)) {
      agent.answer(0);
      ring.await(run, "round 0 is closed", log -> log.hasClosed(0));
      Line.Condition line = ring.brokers().line(ProcessRing.KEEPER);
      line.hold(ApiKeys.END_TXN);
      agent.answer(1);
      ring.await("the keeper's answer is held back", line::isHolding);
      keeper.kill(); // the keeper remembers its answer, but the log does not have it
      line.mendAndLose();
      ring.await(
          run,
          "the others have answered",
          log -> log.hasSubmitted("east", 1) && log.hasSubmitted("north", 1));
      JavaProcess aggregator = ring.coordinatorOf(run);
      aggregator.kill();
      ring.awaitAggregators(1);
      assertThat(ring.coordinatorOf(run)).isNotSameAs(aggregator);
      assertThat(
              OpenRound.read(ring.kafka(), RunView.of(ring.kafka(), List.of(run)).getFirst())
                  .orElseThrow()
                  .missing())
          .containsExactly("west");

      keeper.start();
      ring.await(run, "round 1 is closed", log -> log.hasClosed(1));
      aggregator.start();
      agent.answer(2);
      assertThat(ring.finish(run).closed())
          .hasSize(3)
          .allMatch(closed -> closed.getContributors().size() == 3 && closed.getVoided() == 0);
    }
  }

  @Test
  void pruningServiceIsKilledDuringADecision() throws Exception {
    RunDefinition run =
        ring.define(
            TestRuns.tiny("pruning-killed", 5, ALL_THREE)
                .setCheckpointEvery(100) // so the service writes nothing but decisions
                .build());
    try (HandmadeAgent agent = new HandmadeAgent(ring, run, "handmade")) {
      agent.play(TestRuns.RECONFIGURE_EVERY);
      Line.Condition line = holdCommit(ProcessRing.PRUNING, agent);
      JavaProcess killed = ring.keeperOf(run);
      LogPosition aborted;
      try (RunLog written = ring.uncommitted(run)) {
        written.readOn();
        assertThat(written.masks()).hasSize(2);
        aborted = written.records(Topic.MASKS).getLast().place();
      }
      killed.kill();
      line.mendAndLose();
      JavaProcess other = ring.pruning().get(killed == ring.pruning().getFirst() ? 1 : 0);
      agent.play(1);
      killed.start();

      assertThat(agent.finish().records(Topic.MASKS)).extracting(At::place).doesNotContain(aborted);
      assertThat(other.output()).contains("run pruning-killed round 2: mask");
      assertThat(killed.output()).doesNotContain("run pruning-killed round 2: mask");
    }
  }

  /** The restarts are those of an upgrade. They hit the instances that work for the run. */
  @Test
  void brokerIsKilledAndServicesAreRestartedOneByOne() throws Exception {
    RunDefinition run = define("rolling", 5, ALL_THREE);
    try (HandmadeAgent agent = new HandmadeAgent(ring, run, "handmade")) {
      agent.play(1);
      agent.awaitOthers();
      int leader = ring.leaderOf(run);
      JavaProcess killed = ring.brokers().node(leader);
      killed.kill();
      agent.play(2);
      assertThat(ring.leaderOf(run)).isNotEqualTo(leader);
      killed.start();
      ring.awaitBrokersInStep();

      agent.awaitOthers();
      restart(ring.coordinatorOf(run));
      restart(ring.keeperOf(run));
      restart(ring.victim());
      restart(ring.brokers().node(ring.leaderOf(run)));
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
