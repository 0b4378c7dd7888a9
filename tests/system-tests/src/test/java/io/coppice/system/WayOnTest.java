package io.coppice.system;

import static org.assertj.core.api.Assertions.assertThat;

import java.io.IOException;
import java.nio.file.Files;
import java.util.ArrayList;
import java.util.List;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;

/** A partner disappears in the middle of a run, and the operator does what the status says. */
@Tag("crashes")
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
    start("--run first --rounds 40 --pruning probe --set agents.deadline=2s --data " + PATIENTS);
    List<Machine.Command> remaining = new ArrayList<>(joins.values());
    remaining.getLast().await("Joining run first,");
    awaitRound("first", 1);
    remaining.removeLast().kill();

    awaitStatus("first", "It waits for west;");
    assertThat(command("run status first")).contains("'coppice invite --withdraw west'");
    int closed = status("first").get("closedRounds").asInt();
    assertThat(operator.run("invite", "--withdraw", "west"))
        .contains("Continues from run first, after round " + (closed - 1) + ".")
        .contains("may show the rows of west");
    assertThat(status("first-2").get("rounds").asInt()).isEqualTo(40 - closed);
    for (Machine.Command join : remaining) {
      join.await("that may show most of their rows");
      join.answer("yes");
    }
    awaitEnd("first-2");
    assertThat(command("audit verify first-2")).containsPattern("The link to round .* is verified");
    assertThat(status("first-2").get("density").asDouble()).isLessThan(0.5);
    command("model export first-2 --round=-1 --out", operator.file("start.onnx"));
    assertThat(operator.file("start.onnx.card.html"))
        .content()
        .contains("Trained by<dd>east, north, south, west, in the earlier run first\n");
    assertThat(operator.start("invite", "--withdraw", "west").exitCode()).isNotZero();
  }
}
