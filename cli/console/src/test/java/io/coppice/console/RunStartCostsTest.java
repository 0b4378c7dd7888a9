package io.coppice.console;

import static org.assertj.core.api.Assertions.assertThat;

import io.coppice.service.HostReport;
import java.nio.file.Path;
import java.util.List;
import java.util.Optional;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

/** In these runs, ten agents and the aggregator each write 6.6 million bytes in 100 rounds. */
class RunStartCostsTest {

  @TempDir private Path coalition;

  private void hostHas(double heap, double disk) {
    new HostReport(coalition)
        .write(new HostReport.Capacity((long) heap, Optional.of((long) disk)), List.of());
  }

  private CommandRun start(String options) {
    return CommandRun.of(
        "run start --dry-run --no-privacy --model conv2 --rounds 100 --command-config %s %s"
            .formatted(coalition.resolve("cluster.properties"), options)
            .split(" "));
  }

  private String accepted(String options) {
    CommandRun run = start(options);
    assertThat(run.exitCode()).as(run.toString()).isZero();
    return run.out().replaceAll("\\s+", " ");
  }

  @Test
  void aRunThatFitsOnlyStatesItsCosts() {
    hostHas(1e9, 9e9);
    assertThat(accepted("--pruning none"))
        .containsPattern("uploads 6.. MB, and downloads 6.. MB.* needs 7... GB of disk")
        .doesNotContain("yourself", "Warning");
    assertThat(accepted("--pruning none --set agents.participants=4"))
        .containsPattern("uploads 2.. MB, and downloads 6.. MB.* needs 3... GB of disk");
  }

  @Test
  void aRunThatCannotFitIsRefusedWithAdvice() {
    hostHas(5e7, 5e9);
    CommandRun run = start("--pruning none --set agents.quorum=10");

    assertThat(run.exitCode()).isOne();
    assertThat(run.err()).contains("only 5.00 GB free", "-Xmx1g", "fewer --rounds");
  }

  @Test
  void aRunThatMayFitIsOnlyWarnedOf() {
    hostHas(3e8, 5e9);
    for (String hope :
        List.of(
            "--pruning units",
            "--pruning none --set agents.quorum=10 --set evaluation.patience=10",
            "--pruning none --set agents.quorum=2")) {
      assertThat(accepted(hope)).contains("only 5.00 GB free", "may use only 300 MB");
    }
  }

  @Test
  void theLimitsOfThisHostSayNothingAboutAnotherCluster() {
    hostHas(1, 1);
    assertThat(accepted("--pruning none --bootstrap elsewhere:9092"))
        .contains("Check the host's disk and memory yourself");
  }
}
