package io.coppice.aggregator.simulation;

import static org.assertj.core.api.Assertions.assertThat;

import io.coppice.audit.Verification;
import io.coppice.testing.Fuzzing;
import java.util.ArrayList;
import java.util.List;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;

/** Searches for histories that stop the aggregator, stall a run or harm its evidence. */
class SimulationTest {

  private static final int QUICK_HISTORIES = 3;
  private static final int HISTORIES =
      Integer.getInteger("coppice.histories", Math.max(100, 40 * Fuzzing.SCALE));

  /** Replays this history alone. */
  static final Long REPLAYED = Long.getLong("coppice.history");

  @Test
  void someHistories() {
    if (REPLAYED == null) {
      play(0, QUICK_HISTORIES);
    } else {
      play(REPLAYED, 1);
    }
  }

  @Test
  @Tag("slow")
  @Tag("random")
  void manyHistories() {
    List<Verification> audits = play(Fuzzing.SEED * 1_000_000, HISTORIES);

    // The faults must not keep the runs from doing anything.
    assertThat(audits)
        .filteredOn(audit -> audit.earlyEnd().isEmpty())
        .hasSizeGreaterThan(audits.size() * 3 / 4);
    assertThat(audits).anyMatch(audit -> audit.masks() > 0 && audit.rejected() > 0);
    assertThat(audits).anyMatch(audit -> audit.outages().isPresent());
  }

  @Test
  @Tag("slow")
  void theSameSeedGivesTheSameSeals() {
    assertThat(play(100, 5))
        .extracting(Verification::head)
        .isEqualTo(play(100, 5).stream().map(Verification::head).toList());
  }

  private static List<Verification> play(long firstSeed, int histories) {
    List<Verification> audits = new ArrayList<>();
    for (long seed = firstSeed; seed < firstSeed + histories; seed++) {
      Simulation history = new Simulation(seed);
      try {
        audits.addAll(history.play());
      } catch (AssertionError | RuntimeException | InterruptedException e) {
        history.log.print(history.trace);
        throw failure(SimulationTest.class, seed, e);
      }
    }
    return audits;
  }

  static AssertionError failure(Class<?> test, long seed, Throwable cause) {
    return new AssertionError(
        """
        History %d failed: %s
        Replay it, with its faults and its ledger on the screen:
          ./mvnw -pl aggregator-streams -am test -Dtest=%s#someHistories \
        -Dcoppice.history=%1$d -Dmaven.test.redirectTestOutputToFile=false"""
            .formatted(seed, cause.getMessage(), test.getSimpleName()),
        cause);
  }
}
