package io.coppice.ring;

import static org.assertj.core.api.Assertions.assertThat;

import io.coppice.learning.data.Dataset;
import io.coppice.learning.data.Split;
import io.coppice.run.RunDefinition;
import io.coppice.schemas.Participation;
import io.coppice.testing.Definitions;
import io.coppice.testing.JavaProcess;
import java.nio.file.Path;
import java.util.List;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

/** One of three brokers fails, and the others take over. Only the brokers are processes. */
@Tag("slow")
class BrokerFaultsTest {

  @Test
  void leaderIsKilledAndTheNextOneIsRestarted(@TempDir Path directory) throws Exception {
    Dataset train = SharedRing.first(300, Split.TRAIN);
    Dataset test = SharedRing.first(20, Split.TEST);
    try (Brokers brokers = new Brokers(directory, 3, List.of());
        LocalRing ring =
            new LocalRing(train, test, directory.resolve("streams"), brokers.start())) {
      Participation all = new Participation(3, 3, Definitions.NO_DEADLINE, null);
      RunDefinition run = ring.define(TestRuns.tiny("replicated", 5, all).build());
      ring.startAgent(run, "agent-0");
      ring.startAgent(run, "agent-1");
      try (HandmadeAgent agent = new HandmadeAgent(ring, run, "handmade")) {
        agent.play(1);
        agent.awaitOthers();
        JavaProcess killed = brokers.leaderOf(run);
        killed.kill();
        agent.play(2);
        assertThat(brokers.leaderOf(run)).isNotSameAs(killed);

        killed.start();
        brokers.awaitInStep();
        agent.awaitOthers();
        JavaProcess upgraded = brokers.leaderOf(run);
        upgraded.terminate();
        upgraded.start();

        assertThat(agent.finish().closed())
            .allMatch(closed -> closed.getContributors().size() == 3);
      }
    }
  }
}
