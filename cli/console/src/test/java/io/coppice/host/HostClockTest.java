package io.coppice.host;

import static org.assertj.core.api.Assertions.assertThat;

import java.time.Instant;
import org.junit.jupiter.api.Test;

class HostClockTest {

  @Test
  void warnsUntilTheClockHasCaughtUp() {
    HostClock clock = new HostClock();
    Instant noon = Instant.parse("2027-01-04T12:00:00Z");
    assertThat(clock.check(noon)).isEmpty();
    assertThat(clock.check(noon.minusSeconds(5))).isEmpty();
    assertThat(clock.check(noon.minusSeconds(600)).orElseThrow().text())
        .contains("went back from 2027-01-04T12:00:00Z");
    assertThat(clock.check(noon.minusSeconds(599))).isPresent();
    assertThat(clock.check(noon)).isEmpty();
  }

  @Test
  void namesTheClockWhenKafkaRefusesATimestamp() {
    assertThat(HostClock.explain("The timestamp should be within [0, 1]")).contains("clock");
    assertThat(HostClock.explain("Out of memory.")).isEqualTo("Out of memory.");
  }
}
