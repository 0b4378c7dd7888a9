package io.coppice.system;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.within;

import io.coppice.console.CommandRun;
import io.coppice.embedded.EmbeddedCluster;
import io.coppice.protocol.log.EventLog;
import io.coppice.run.TrainingPlan;
import io.coppice.run.plans.TrainingPlans;
import io.coppice.run.view.RoundProgress;
import io.coppice.run.view.RunView;
import io.coppice.schemas.WarmStartEffort;
import io.coppice.testing.JavaProcess;
import io.coppice.testing.SmallMnist;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
import java.util.Optional;
import java.util.Random;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

/** Kills the process of a comparison, which is then resumed and extended. */
@Tag("learning")
class CompareProcessTest {

  private static final int ROUNDS = 8;

  @TempDir private Path temporary;

  @Test
  void killedComparisonResumesWithFurtherPolicies() throws Exception {
    Path data = SmallMnist.write(temporary.resolve("data"), 200, 50);
    Path out = temporary.resolve("comparison");

    JavaProcess killed = Programs.coppice(temporary, options(data, out, "none,prunefl")).start();
    killed.awaitLine("prunefl (2 of 2)");
    killed.awaitLine("round 2 (37 %): ");
    killed.kill();
    assertThat(out.resolve("none.csv")).exists();
    assertThat(out.resolve("prunefl.csv")).doesNotExist();

    CommandRun resumed = run(options(data, out, "none,prunefl,probe"));
    assertThat(resumed.exitCode()).as(resumed.toString()).isZero();
    for (String policy : List.of("none", "prunefl", "probe")) {
      assertThat(Files.readAllLines(out.resolve(policy + ".csv"))).hasSize(1 + ROUNDS);
    }
    assertThat(out.resolve("comparison.csv")).content().contains("\nprobe,end,7,");
    assertThat(resumed.out().lines()).anyMatch(line -> line.startsWith("Until accuracy"));

    List<String> changed = options(data, out, "none");
    changed.addAll(List.of("--learning-rate", "0.3"));
    CommandRun refused = run(changed);
    assertThat(refused.exitCode()).as(refused.toString()).isEqualTo(2);
    assertThat(refused.err())
        .contains("holds run comparison-none with training.learning-rate 0.1, not 0.3");
    everyRunHolds(out, 3);
  }

  @Test
  void fedAvgGetsTheSameWarmStart() throws Exception {
    Path data = SmallMnist.write(temporary.resolve("data"), 200, 50);
    Path out = temporary.resolve("warm");
    List<String> options = options(data, out, "prunefl");
    options.addAll(List.of("--warm-decide-every", "1"));
    CommandRun compared = run(options);
    assertThat(compared.exitCode()).as(compared.toString()).isZero();
    assertThat(compared.out()).contains("Comparing prunefl, none, none-warm");

    try (EmbeddedCluster cluster = EmbeddedCluster.startProtected(out, EmbeddedCluster.SMALL);
        RunView pruned = view(cluster, "prunefl");
        RunView warm = view(cluster, "none-warm");
        RunView cold = view(cluster, "none")) {
      WarmStartEffort start = pruned.run().warmStart().orElseThrow();
      WarmStartEffort same = warm.run().warmStart().orElseThrow();
      assertThat(same.getLocalRounds()).isEqualTo(start.getLocalRounds()).isLessThan(200);
      assertThat(same.getSamples()).isEqualTo(start.getSamples());
      assertThat(same.getEstimatedSeconds()).isGreaterThan(start.getEstimatedSeconds());
      assertThat(pruned.warmStart().orElseThrow().mask().density()).isLessThan(1);
      assertThat(warm.mask().orElseThrow().density()).isOne();
      assertThat(cold.warmStart()).isEmpty();
      double seconds =
          start.getSeconds() + pruned.rounds().stream().mapToDouble(RoundProgress::seconds).sum();
      String[] end = Files.readAllLines(out.resolve("comparison.csv")).get(1).split(",");
      assertThat(Double.parseDouble(end[7])).as("the time counts").isCloseTo(seconds, within(1e-6));
      assertThat(cold.round(0).orElseThrow().bytesDown())
          .as("nobody downloads initial weights")
          .isLessThan((long) Float.BYTES * cold.run().layout().size());
    }
    assertThat(run(options).out())
        .as("resumed")
        .contains("none-warm")
        .doesNotContain("Warm start:");
    everyRunHolds(out, 3);
  }

  private static RunView view(EmbeddedCluster cluster, String rival) {
    EventLog log = EventLog.of(cluster.config());
    return new RunView(
            log, TrainingPlans.find(log, Optional.of("comparison-" + rival)).orElseThrow())
        .readHistory();
  }

  @Test
  void aComparisonWithNoiseCollectsHistogramsOnce() throws Exception {
    Path table = temporary.resolve("table.csv");
    Random random = new Random(1);
    List<String> rows = new ArrayList<>(List.of("x,y,label"));
    for (int i = 0; i < 3000; i++) {
      rows.add(random.nextGaussian(i % 2, 1) + "," + random.nextGaussian() + "," + i % 2);
    }
    Files.write(table, rows);
    List<String> options =
        new ArrayList<>(List.of("compare", "--policies", "none", "--data", table.toString()));
    options.addAll(List.of("--out", temporary.resolve("noisy").toString()));
    options.addAll(List.of("--agents", "3", "--rounds", "3", "--epsilon", "8"));

    CommandRun first = run(options);
    CommandRun resumed = run(options);

    assertThat(first.exitCode()).as(first.toString()).isZero();
    assertThat(first.out()).contains("Collecting statistics");
    assertThat(resumed.exitCode()).as(resumed.toString()).isZero();
    assertThat(resumed.out()).doesNotContain("Collecting statistics");
  }

  private static void everyRunHolds(Path directory, int runs) {
    try (EmbeddedCluster cluster =
        EmbeddedCluster.startProtected(directory, EmbeddedCluster.SMALL)) {
      EventLog kafka = EventLog.of(cluster.config());
      List<TrainingPlan> found = TrainingPlans.all(kafka);
      assertThat(found).hasSize(runs);
      for (TrainingPlan run : found) {
        // What suits a hundred images per agent. Otherwise, comparisons take the papers' five.
        assertThat(run.definition().getTraining().getLocalSteps()).isEqualTo(20);
        try (RunLog log = new RunLog(kafka, run, "read_committed")) {
          log.readOn();
          Proof.holdsFor(log);
        }
      }
      assertThat(TrainingPlans.find(kafka, Optional.of("comparison-prunefl"))).isPresent();
    }
  }

  private static List<String> options(Path data, Path out, String policies) {
    List<String> options =
        new ArrayList<>(List.of("compare", "--policies", policies, "--out", out.toString()));
    options.addAll(List.of("--data", data.toString()));
    options.addAll(List.of("--rounds", String.valueOf(ROUNDS), "--agents", "2"));
    options.addAll(List.of("--link", "1mbit")); // slow enough to kill it in time
    options.addAll(List.of("--model", "logistic", "--batch", "5", "--partition", "iid"));
    options.addAll(List.of("--set", "evaluation.every=2", "--set", "pruning.reconfigure-every=4"));
    return options;
  }

  private static CommandRun run(List<String> call) {
    return CommandRun.of(call.toArray(String[]::new));
  }
}
