package io.coppice.system;

import static org.assertj.core.api.Assertions.assertThat;

import io.coppice.testing.Await;
import io.coppice.testing.ShownOutput;
import io.coppice.testing.SmallMnist;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.List;
import java.util.Map;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;

/** Two organisations run the paper's PruneFL through a host, as docs/open-runs.md says. */
@Tag("guides")
class OpenRunsGuideTest extends CoalitionStory {

  @Test
  void twoAgentsTrainWithMeasuredCosts() throws IOException {
    try (Guide guide = new Guide("docs/open-runs.md")) {
      operator.type(guide.next("fl.example.org", address)).await("Ctrl-C ends it");
      operator.shell(guide.next("invite"));
      String agent = guide.next("agent");
      List<Machine> members = List.of(hospital("lab", Map.of()), hospital("plant", Map.of()));
      for (Machine member : members) {
        String name = homeOf(member).partner();
        Files.copy(operator.file(name + ".invitation"), member.file(name + ".invitation"));
        SmallMnist.write(member.file("digits"), 300, 20);
        joins.put(member, member.type("exec " + agent.replace("lab", name) + " --http-port 0"));
      }
      for (Machine member : members) {
        joins.get(member).await("The operator and all partners can read its updates");
        Path connected = member.file(homeOf(member).partner() + "-agent/relay.properties");
        Await.until("it has joined", () -> Files.exists(connected), joins.get(member)::output);
      }
      SmallMnist.write(operator.file("test-digits"), 300, 100);

      String printed =
          operator.shell(guide.next("run start") + " --rounds 8 --set pruning.reconfigure-every=4");
      ShownOutput.in("docs/open-runs.md", "is defined").assertPrinted(printed);
      assertThat(command("run show digits-1")).contains("measured");
      assertThat(members.getFirst().shell(guide.next("result"))).contains("is verified");
    }
  }
}
