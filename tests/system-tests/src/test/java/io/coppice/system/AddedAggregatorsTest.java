package io.coppice.system;

import static org.assertj.core.api.Assertions.assertThat;

import io.coppice.system.Machine.Command;
import io.coppice.testing.Await;
import io.coppice.testing.ShownOutput;
import java.nio.file.Files;
import java.time.Duration;
import java.util.List;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;

/** The operator adds aggregators to {@code coppice host}, as in docs/operations.md#scale. */
@Tag("crashes")
class AddedAggregatorsTest extends CoalitionStory {

  @Test
  void theyShareTheWorkAndSurviveACrashOfTheHost() throws Exception {
    List<String> lines = Files.readAllLines(PATIENTS);
    Command host = startHostProcess();
    Command first = operator.start("aggregator");
    found(
        lines.getFirst(), h -> lines.subList(1 + 100 * h, 101 + 100 * h), "north", "east", "west");
    start("--run first --rounds 40 --pruning none --set shard-values=500 --data " + PATIENTS);
    awaitRound("first", 1);
    awaitShares(2);

    host.kill();
    first.await("The host does not answer");
    Command second = operator.start("aggregator");
    Command impatient = operator.start("aggregator");
    second.await("Waiting ...");
    impatient.await("Waiting ...");
    impatient.signal("TERM");
    impatient.exitCode();
    startHostProcess();

    // The partitions and the coordinator may go to any of them.
    ShownOutput.in("docs/operations.md", "127.0.0.1/")
        .varying(
            "35a9c9da   2                 -",
            "a72082ef   0,3               -",
            "1                 0")
        .assertPrinted(awaitShares(3));
    second.kill();
    awaitEnd("first");

    assertThat(first.output()).doesNotContain("InterruptedException", "has not stopped");
    assertThat(impatient.output()).doesNotContain("ERROR");
    assertThat(operator.file("state")).as("state that a restore would outdate").doesNotExist();
  }

  /** Waits until so many aggregators have a share of the updates, and returns the workload. */
  private String awaitShares(int aggregators) {
    String[] table = {""};
    Await.until(
        aggregators + " aggregators share the work",
        () -> {
          Await.pause(Duration.ofSeconds(1));
          table[0] = attempt("workload").out();
          return !table[0].contains("unassigned")
              && table[0].lines().filter(row -> row.matches(".* [1-9]\\d* %.*")).count()
                  == aggregators;
        },
        () -> table[0] + operator.output());
    return table[0];
  }
}
