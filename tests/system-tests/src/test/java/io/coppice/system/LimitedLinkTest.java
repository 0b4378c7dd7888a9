package io.coppice.system;

import static org.assertj.core.api.Assertions.assertThat;

import io.coppice.agent.DeviceLink;
import io.coppice.run.TrainingPlan;
import io.coppice.run.view.RoundProgress;
import io.coppice.run.view.RunView;
import io.coppice.schemas.Participation;
import io.coppice.testing.Definitions;
import java.util.List;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.extension.ExtendWith;

@Tag("variants")
@ExtendWith(SharedCluster.class)
class LimitedLinkTest {

  private static final double BYTES_PER_SECOND = 125_000;

  /**
   * The brokers' clocks measure the rounds. They may run a little slower than the agents' timers.
   */
  private static final double CLOCK_DRIFT = 0.99;

  @Test
  void roundTakesAtLeastItsTimeOnTheLink(LocalCluster cluster) throws Exception {
    Participation two = new Participation(2, 2, Definitions.NO_DEADLINE, null);
    TrainingPlan run = cluster.define(TestRuns.tiny("limited-link", 4, two).build());
    cluster.startAgent(run, "agent-0", DeviceLink.limited("1mbit"));
    cluster.startAgent(run, "agent-1", DeviceLink.limited("1mbit"));
    cluster.finish(run);
    try (RunView view = new RunView(cluster.kafka(), run).readHistory()) {
      List<RoundProgress> rounds = view.rounds();
      assertThat(rounds).hasSize(4);
      for (RoundProgress round : rounds.subList(1, 4)) { // agents read the first model before it
        double bytesOfAnAgent = (round.bytesUp() + round.bytesDown()) / 2.0;
        assertThat(round.seconds()).isGreaterThan(CLOCK_DRIFT * bytesOfAnAgent / BYTES_PER_SECOND);
      }
    }
  }
}
