package io.coppice.audit;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.coppice.audit.records.MemoryEvidence;
import io.coppice.audit.records.SmallRun;
import io.coppice.learning.model.Mask;
import io.coppice.schemas.TrainingRun;
import io.coppice.testing.Definitions;
import org.junit.jupiter.api.Test;

class RunDiffTest {

  private static final String FINISHED = "the run is finished";

  private final MemoryEvidence log = new MemoryEvidence();
  private final MemoryEvidence otherLog = new MemoryEvidence();

  private static float[] values(Mask mask, int round) {
    float[] values = new float[mask.activeParameters()];
    for (int i = 0; i < values.length; i++) {
      values[i] = (i + 1) / (float) (round + 3);
    }
    return values;
  }

  /** Rounds 0 to 2 under the full mask, then rounds under half of it. */
  private static SmallRun write(MemoryEvidence log, TrainingRun definition, int rounds) {
    SmallRun run = SmallRun.define(log, definition);
    run.mask(0, 0, run.full());
    for (int r = 0; r < rounds; r++) {
      if (r == 3) {
        run.mask(1, 3, run.half());
      }
      Mask mask = r < 3 ? run.full() : run.half();
      run.round(r, r < 3 ? 0 : 1, mask, values(mask, r), "a", "b");
    }
    return run;
  }

  private RunDiff.Result diff(SmallRun first, SmallRun second) {
    return RunDiff.compare(log, first.run(), otherLog, second.run(), round -> {});
  }

  @Test
  void runsWithEqualValuesAreEqual() {
    SmallRun first = write(log, Definitions.run("run").setRounds(6).build(), 6);
    SmallRun second = write(otherLog, Definitions.run("run").setRounds(6).build(), 6);
    assertThat(diff(first, second))
        .isEqualTo(new RunDiff.Result(6, null, null, FINISHED, FINISHED));
  }

  @Test
  void longerRunIsEqualUpToTheEndOfTheOther() {
    SmallRun first = write(log, Definitions.run("one").build(), 6);
    SmallRun second = write(otherLog, Definitions.run("two").build(), 4);
    second.close(4, 1, second.half(), "a", "b");
    assertThat(diff(first, second))
        .isEqualTo(
            new RunDiff.Result(4, null, null, null, "the aggregate of round 4 is not complete"));
  }

  /** Zeros of different sign differ, too. */
  @Test
  void namesTheShardOfTheFirstDifference() {
    SmallRun first = write(log, Definitions.run("one").build(), 2);
    SmallRun second = write(otherLog, Definitions.run("two").build(), 2);
    float[] zeros = new float[first.full().activeParameters()];
    first.round(2, 0, first.full(), zeros.clone(), "a");
    zeros[4800] = -0f;
    second.round(2, 0, second.full(), zeros, "a");
    assertThat(diff(first, second).equalRounds()).isEqualTo(2);
    assertThat(diff(first, second).difference())
        .isEqualTo(new RunDiff.Difference(2, "aggregates", 1));
  }

  @Test
  void findsDifferentMasks() {
    SmallRun first = write(log, Definitions.run("one").build(), 4);
    SmallRun second = write(otherLog, Definitions.run("two").build(), 3);
    second.round(3, 0, second.full(), values(second.full(), 3), "a", "b");
    assertThat(diff(first, second).difference())
        .isEqualTo(new RunDiff.Difference(3, "masks", null));
  }

  @Test
  void differentContributorsAreOnlyReported() {
    SmallRun first = write(log, Definitions.run("one").build(), 1);
    SmallRun second = write(otherLog, Definitions.run("two").build(), 1);
    for (int r = 1; r < 3; r++) {
      first.round(r, 0, first.full(), values(first.full(), r), "a", "b");
      second.round(r, 0, second.full(), values(second.full(), r), "a", "c");
    }
    assertThat(diff(first, second).difference()).isNull();
    assertThat(diff(first, second).contributorsFrom()).isEqualTo(1);
  }

  @Test
  void doesNotCompareRunsWithOtherShards() {
    SmallRun first = write(log, Definitions.run("one").build(), 2);
    SmallRun cut = write(otherLog, Definitions.run("cut").setShardValues(5_000).build(), 2);
    assertThatThrownBy(() -> diff(first, cut))
        .hasMessage(
            "The runs cannot be compared: their network, shard-values or initial pruning differ.");
  }
}
