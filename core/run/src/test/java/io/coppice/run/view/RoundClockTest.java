package io.coppice.run.view;

import static org.assertj.core.api.Assertions.assertThat;

import io.coppice.protocol.ledger.LedgerEvent;
import io.coppice.schemas.AgentAccepted;
import io.coppice.schemas.CloseReason;
import io.coppice.schemas.Contributor;
import io.coppice.schemas.LedgerEntry;
import io.coppice.schemas.RoundClosed;
import io.coppice.schemas.RoundOpened;
import io.coppice.schemas.RunResumed;
import io.coppice.schemas.TensorEncoding;
import java.nio.ByteBuffer;
import java.time.Instant;
import java.util.List;
import java.util.stream.Stream;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;

/** Which time belongs to a round, and which does not. */
class RoundClockTest {

  private static final ByteBuffer NONE = ByteBuffer.allocate(0);

  private final RoundClock clock = new RoundClock();

  @BeforeEach
  void twoAgentsJoinAndCloseARound() {
    join("a", 0);
    join("b", 1);
    take(new RoundOpened(0, 0, false, List.of("a", "b"), at(10), at(99), List.of(), null));
    close(0, 13, "a", "b");
  }

  private void take(Object event) {
    clock.take(LedgerEvent.of(new LedgerEntry("run", event)));
  }

  private static Instant at(long second) {
    return Instant.ofEpochSecond(second);
  }

  private void join(String agent, long second) {
    take(new AgentAccepted(agent, NONE, 1, 1L, at(second)));
  }

  private void close(int round, long second, String... agents) {
    take(
        new RoundClosed(
            round,
            0,
            false,
            CloseReason.ALL_REPORTED,
            Stream.of(agents).map(agent -> new Contributor(agent, 1L, NONE)).toList(),
            1,
            0,
            TensorEncoding.FLOAT32,
            at(second),
            NONE,
            NONE,
            NONE,
            NONE,
            NONE,
            List.of(),
            0.0,
            0,
            ByteBuffer.allocate(0),
            null,
            null,
            0));
  }

  @Test
  void laterRoundsStartWhenThePreviousOneCloses() {
    take(new RoundOpened(1, 0, false, List.of("a", "b"), at(14), at(99), List.of(), null));
    close(1, 18, "a", "b");
    assertThat(clock.seconds(0)).isEqualTo(3);
    assertThat(clock.seconds(1)).isEqualTo(5);
  }

  @Test
  void timeWithoutAgentsDoesNotCount() {
    join("a", 1000);
    join("b", 1003);
    close(1, 1007, "a", "b");
    assertThat(clock.seconds(1)).isEqualTo(7);
  }

  @Test
  void returningAgentDoesNotShortenTheRound() {
    join("a", 20);
    close(1, 23, "a", "b");
    assertThat(clock.seconds(1)).isEqualTo(10);
  }

  @Test
  void stoppedTimeDoesNotCount() {
    take(new RunResumed(0, "", "", at(500)));
    close(1, 502, "a", "b");
    assertThat(clock.seconds(1)).isEqualTo(2);
  }
}
