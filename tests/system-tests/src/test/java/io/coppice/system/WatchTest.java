package io.coppice.system;

import static org.assertj.core.api.Assertions.assertThat;

import io.coppice.system.Machine.Command;
import java.io.IOException;
import java.nio.file.Files;
import java.util.List;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;

/** The operator watches a run while a partner and the host fail. */
@Tag("crashes")
class WatchTest extends CoalitionStory {

  @Test
  void theWatchNamesADeadPartnerAndSurvivesARestartOfTheHost() throws IOException {
    List<String> lines = Files.readAllLines(PATIENTS);
    Command host = startHostProcess();
    joinOptions.add("--threads=64");
    found(
        lines.getFirst(), h -> lines.subList(1 + 100 * h, 101 + 100 * h), "north", "east", "west");
    Machine west = List.copyOf(joins.keySet()).getLast();
    Command watch =
        operator.type(
            "coppice run start --run first --rounds 40 --set agents.deadline=1h --watch --data "
                + PATIENTS);
    watch.await("Run first is defined");
    awaitRound("first", 1);
    joins.get(west).kill();

    watch.await("The run waits for west");
    assertThat(command("run status first")).contains("until every partner has answered");

    host.kill();
    watch.await("The host does not answer");
    startHostProcess();
    reboot(west);

    assertThat(watch.succeed()).containsOnlyOnce("round 0 (").contains("Run first is finished");
    assertThat(homeOf(west).threads()).contains(64);
  }
}
