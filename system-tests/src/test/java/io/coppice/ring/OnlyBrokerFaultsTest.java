package io.coppice.ring;

import static org.assertj.core.api.Assertions.assertThat;

import io.coppice.embedded.EmbeddedBroker;
import io.coppice.embedded.EmbeddedRegistry;
import io.coppice.learning.data.Split;
import io.coppice.run.RunDefinition;
import io.coppice.schemas.ClusterConfig;
import io.coppice.schemas.Participation;
import io.coppice.schemas.TopicCatalogue;
import io.coppice.testing.Await;
import io.coppice.testing.Definitions;
import io.coppice.testing.FreePorts;
import io.coppice.testing.JavaProcess;
import java.nio.file.Path;
import java.time.Duration;
import java.util.List;
import java.util.Map;
import org.apache.kafka.clients.admin.Admin;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

/**
 * Kills the only broker in the middle of a run, again and again. Everybody waits until it is back,
 * and continues.
 */
@Tag("slow")
class OnlyBrokerFaultsTest {

  private static final int KILLS = 2;

  @TempDir private Path directory;

  @Test
  void onlyBrokerIsKilledAndReturns() throws Exception {
    String port = String.valueOf(new FreePorts().next());
    try (JavaProcess broker = new JavaProcess("broker", EmbeddedBroker.class, directory)) {
      broker
          .arguments(List.of(directory.resolve("log").toString(), port))
          .start()
          .awaitLine("bootstrap=");
      String bootstrap = "127.0.0.1:" + port;
      try (Admin admin = Admin.create(Map.of("bootstrap.servers", bootstrap))) {
        new TopicCatalogue(ClusterConfig.DEFAULT_TOPIC_PREFIX).ensure(admin, Ring.SIZING);
      }
      try (EmbeddedRegistry registry = EmbeddedRegistry.start(bootstrap, 0);
          LocalRing ring =
              new LocalRing(
                  SharedRing.first(300, Split.TRAIN),
                  SharedRing.first(50, Split.TEST),
                  directory.resolve("streams"),
                  new ClusterConfig(bootstrap, registry.url()))) {
        killAndStart(broker, ring);
      }
    }
  }

  private static void killAndStart(JavaProcess broker, LocalRing ring) throws Exception {
    Participation everybody = new Participation(3, 3, Definitions.NO_DEADLINE, null);
    RunDefinition run = ring.define(TestRuns.tiny("only-broker", 2 * KILLS + 2, everybody).build());
    for (String agent : List.of("agent-0", "agent-1")) {
      ring.startAgent(run, agent);
    }
    try (HandmadeAgent agent = new HandmadeAgent(ring, run, "handmade")) {
      for (int kill = 0; kill < KILLS; kill++) {
        agent.play(2); // the next round is open, and all agents train
        broker.kill();
        Await.pause(Duration.ofSeconds(3)); // long enough for everybody to notice
        broker.start();
      }
      RunLog log = agent.finish();
      assertThat(log.closed()).allMatch(closed -> closed.getContributors().size() == 3);
    }
  }
}
