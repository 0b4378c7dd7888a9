package io.coppice.aggregator.simulation;

import static io.coppice.aggregator.simulation.SimulationTest.REPLAYED;
import static org.assertj.core.api.Assertions.assertThat;

import io.coppice.schemas.CloseReason;
import io.coppice.schemas.DroppedSum;
import io.coppice.schemas.RoundClosed;
import io.coppice.testing.Fuzzing;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
import java.util.Objects;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

/** Searches for histories in which real agents, keepers or the pruning service hang or do harm. */
class WorkerSimulationTest {

  private static final int HISTORIES =
      Integer.getInteger("coppice.histories", Math.max(54, 24 * Fuzzing.SCALE));

  @TempDir private Path disks;

  private final List<RoundClosed> closed = new ArrayList<>();

  @Test
  @Tag("slow")
  void someHistories() throws IOException {
    // Neighbouring seeds are open, private and noisy.
    for (long seed : REPLAYED == null ? List.of(9L, 10L, 11L) : List.of(REPLAYED)) {
      assertThat(play(seed)).as("the events of seed %d, played twice", seed).isEqualTo(play(seed));
    }
  }

  @Test
  @Tag("slow")
  @Tag("random")
  void manyHistories() throws IOException {
    List<String> events = new ArrayList<>();
    for (int history = 0; history < HISTORIES; history++) {
      events.addAll(play(Fuzzing.SEED * 1_000_000 + history));
    }

    // The faults must reach the paths that they are meant for.
    assertThat(events)
        .anyMatch(event -> event.contains("unblinded before with other contributors"));
    assertThat(closed).anyMatch(round -> round.getReason() == CloseReason.DEADLINE);
    assertThat(closed).anyMatch(round -> round.getDropped() != null);
    assertThat(closed)
        .as("an outage without noise")
        .anyMatch(
            round -> round.getUnblindings().size() == 2 && round.getContributors().size() == 3);
  }

  @Test
  @Tag("slow")
  void onlyTheKeeperThatDiesBeforeItsReceiptCountsAsSilent() throws InterruptedException {
    String lost = SimulatedRun.PARTNERS.getFirst();
    try (WorkerSimulation noisy = new WorkerSimulation(11, disks)) {
      noisy.playLosing(lost);

      assertThat(
              noisy
                  .events(RoundClosed.class)
                  .map(RoundClosed::getDropped)
                  .filter(Objects::nonNull)
                  .map(DroppedSum::getSilentKeepers))
          .containsExactly(List.of(lost));
    }
  }

  private List<String> play(long seed) throws IOException {
    WorkerSimulation history = new WorkerSimulation(seed, Files.createTempDirectory(disks, "disk"));
    try (history) {
      history.play();
      history.events(RoundClosed.class).forEach(closed::add);
      return history.trace;
    } catch (AssertionError | RuntimeException | InterruptedException e) {
      history.log.print(history.trace);
      throw SimulationTest.failure(WorkerSimulationTest.class, seed, e);
    }
  }
}
