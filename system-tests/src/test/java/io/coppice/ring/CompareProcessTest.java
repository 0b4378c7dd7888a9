package io.coppice.ring;

import static org.assertj.core.api.Assertions.assertThat;

import io.coppice.embedded.EmbeddedCluster;
import io.coppice.run.RunDefinition;
import io.coppice.run.log.Log;
import io.coppice.testing.JavaProcess;
import io.coppice.testing.SmallMnist;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
import java.util.Optional;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

/** Runs comparisons as processes, which are killed, resumed and extended. */
@Tag("slow")
class CompareProcessTest {

  /** Enough rounds to kill a comparison in the middle of a run. Each takes a tenth of a second. */
  private static final int ROUNDS = 12;

  @TempDir private Path temporary;

  @Test
  void killedComparisonResumesWithFurtherPolicies() throws Exception {
    Path data = SmallMnist.write(temporary.resolve("data"), 200, 50);
    Path out = temporary.resolve("comparison");

    JavaProcess killed = start(options(data, out, "none,prunefl"));
    killed.awaitLine("prunefl (2 of 2)");
    killed.awaitLine("round 2 of 11: ");
    killed.kill();
    assertThat(out.resolve("none.csv")).exists();
    assertThat(out.resolve("prunefl.csv")).doesNotExist();

    JavaProcess resumed = start(options(data, out, "none,prunefl,reinit"));
    assertThat(resumed.awaitExit()).as(resumed.output()).isZero();
    List<String> output = resumed.output().lines().toList();
    for (String policy : List.of("none", "prunefl", "reinit")) {
      assertThat(Files.readAllLines(out.resolve(policy + ".csv"))).hasSize(1 + ROUNDS);
    }
    assertThat(out.resolve("comparison.csv")).content().contains("\nreinit,end,11,");
    assertThat(output).anyMatch(line -> line.startsWith("Until accuracy"));

    List<String> changed = options(data, out, "none");
    changed.addAll(List.of("--learning-rate", "0.3"));
    JavaProcess refused = start(changed);
    assertThat(refused.awaitExit()).as(refused.output()).isEqualTo(2);
    List<String> refusal = refused.output().lines().toList();
    assertThat(refusal)
        .anyMatch(
            line ->
                line.contains(
                    "holds run comparison-none with training.learning-rate 0.1, not 0.3"));
    everyRunHolds(out, 3);
  }

  private static void everyRunHolds(Path directory, int runs) {
    try (EmbeddedCluster cluster = EmbeddedCluster.start(directory, 0)) {
      Log kafka = Log.of(cluster.config());
      List<RunDefinition> found = kafka.runs();
      assertThat(found).hasSize(runs);
      for (RunDefinition run : found) {
        // What suits a hundred pictures per agent. Otherwise, comparisons take the papers' five.
        assertThat(run.definition().getTraining().getLocalSteps()).isEqualTo(20);
        try (RunLog log = new RunLog(kafka, run, "read_committed")) {
          log.readOn();
          Proof.holdsFor(log);
        }
      }
      assertThat(kafka.find(Optional.of("comparison-prunefl"))).isPresent();
    }
  }

  private static List<String> options(Path data, Path out, String policies) {
    List<String> options =
        new ArrayList<>(List.of("compare", "--policies", policies, "--out", out.toString()));
    options.addAll(List.of("--data", data.toString(), "--set", "pruning.initial=false"));
    options.addAll(List.of("--rounds", String.valueOf(ROUNDS), "--agents", "2"));
    options.addAll(List.of("--batch", "5", "--partition", "iid"));
    options.addAll(List.of("--set", "evaluation.every=2", "--set", "pruning.reconfigure-every=4"));
    return options;
  }

  private JavaProcess start(List<String> call) {
    return Programs.coppice(temporary, call).start();
  }
}
