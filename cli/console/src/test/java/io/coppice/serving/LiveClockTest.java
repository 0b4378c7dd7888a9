package io.coppice.serving;

import static org.assertj.core.api.Assertions.assertThat;

import java.util.ArrayList;
import java.util.List;
import java.util.function.LongUnaryOperator;
import org.junit.jupiter.api.Test;

/** A minute of video at 25 frames per second, in simulated time. */
class LiveClockTest {

  private final LiveClock clock = new LiveClock(0, 3000);
  private final List<Long> skipped = new ArrayList<>();
  private long now;

  private void play(LongUnaryOperator arrival, long workMillis) {
    for (long stamp = 0; stamp <= 60_000; stamp += 40) {
      long idleSince = now;
      now = Math.max(now, arrival.applyAsLong(stamp));
      clock.next(stamp, idleSince, now);
      assertThat(clock.timeOfDay()).isLessThanOrEqualTo(now);
      if (clock.isBehind()) {
        skipped.add(stamp);
      } else {
        now += workMillis;
      }
    }
  }

  @Test
  void burstsLoseNoFrameAndKeepTheirTimes() {
    play(stamp -> stamp - stamp % 10_000, 30);

    assertThat(skipped).isEmpty();
    assertThat(clock.millis()).isEqualTo(60_000);
    assertThat(clock.isStarved()).isFalse();
  }

  @Test
  void oneStallDoesNotShiftTheTimesForever() {
    play(stamp -> stamp < 1000 ? stamp : stamp + 3000, 10);

    assertThat(now - clock.timeOfDay()).isLessThan(1500);
    assertThat(clock.isStarved()).isFalse();
  }

  @Test
  void aSlowMachineSkipsEvenlyAndStaysSecondsBehind() {
    play(stamp -> stamp, 80);

    assertThat(skipped).startsWith(3040L, 3120L, 3200L);
    assertThat(now).isLessThan(63_200);
    assertThat(clock.timeOfDay()).isEqualTo(60_000);
  }

  @Test
  void timestampsThatAreTooSlowFollowTheTimeOfDay() {
    play(stamp -> 5 * stamp, 80);

    assertThat(skipped).isEmpty();
    assertThat(List.of(clock.millis(), clock.timeOfDay())).allMatch(time -> now - time < 2000);
    assertThat(clock.isStarved()).isTrue();
  }
}
