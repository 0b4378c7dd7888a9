package io.coppice.experiments.federation;

import static org.assertj.core.api.Assertions.assertThat;

import io.coppice.common.Diagnostic;
import io.coppice.planner.Overrides;
import io.coppice.schemas.TrainingRun;
import java.nio.file.Path;
import org.junit.jupiter.api.Test;

class DiskSpaceTest {

  private static TrainingRun run(String... settings) {
    Overrides draft = new Overrides().set("model.network=conv2").set("rounds=100");
    for (String setting : settings) {
      draft.set(setting);
    }
    return draft.complete().build();
  }

  @Test
  void tenAgentsAndTheAggregateWriteTheModelInEveryRound() {
    double model = 4.0 * 6_603_710;
    assertThat(DiskSpace.mostBytes(run("pruning.policy=none", "encoding.delta=float32")))
        .isBetween(100 * 11 * model, 1.2 * 100 * 11 * model);
  }

  @Test
  void smallerEncodingsAndFewerParticipantsWriteLess() {
    double usual = DiskSpace.mostBytes(run());
    assertThat(usual).isLessThan(0.6 * DiskSpace.mostBytes(run("encoding.delta=float32")));
    assertThat(DiskSpace.mostBytes(run("agents.participants=4"))).isLessThan(0.5 * usual);
  }

  @Test
  void onlyAFullDiskIsWorthASentence() {
    assertThat(DiskSpace.warning("--dir", Path.of("log"), 2e9, 2e9)).isEmpty();
    assertThat(DiskSpace.warning("--dir", Path.of("log"), 29e9, 2e9))
        .map(Diagnostic::toString)
        .hasValue(
            "Warning: This may write up to 29.0 GB, but the disk of log has only 2.00 GB free: use another"
                + " disk (--dir), or fewer --rounds or --agents.");
  }
}
