package io.coppice.system;

import static org.assertj.core.api.Assertions.assertThat;

import java.io.IOException;
import java.nio.file.Files;
import java.util.ArrayList;
import java.util.List;
import org.junit.jupiter.api.Test;

/** A partner disappears in the middle of a run, and the operator does what the status says. */
class WayOnTest extends CoalitionStory {

  @Test
  void theOperatorContinuesWithoutAPartner() throws IOException {
    List<String> lines = Files.readAllLines(PATIENTS);
    startHost();
    found(
        lines.getFirst(),
        h -> lines.subList(1 + 100 * h, 101 + 100 * h),
        "north",
        "east",
        "south",
        "west");
    start("--run first --rounds 1000 --model logistic --set agents.deadline=2s --data " + PATIENTS);
    List<Machine.Command> remaining = new ArrayList<>(joins.values());
    remaining.getLast().await("first uses your data");
    awaitStatus("first", "a round  ");
    remaining.removeLast().kill();

    awaitStatus("first", "It waits for west;");
    assertThat(command("run status first"))
        .contains(
            "'coppice run finish first'", "'coppice invite --withdraw west'", "'--from first'");
    command("run finish first");
    operator.run("invite", "--withdraw", "west");
    start("--run second --rounds 1 --from first");
    for (Machine.Command join : remaining) {
      join.await("The other partners wait for you: run second");
      join.answer("yes");
    }
    awaitEnd("second");
  }
}
