package io.coppice.partner.models;

import static org.assertj.core.api.Assertions.assertThat;

import io.coppice.consent.PartnerHome;
import io.coppice.partner.models.ScoreWaits.Provisional;
import java.nio.file.Path;
import java.time.Duration;
import java.util.Optional;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

class ScoreWaitsTest {

  @TempDir private Path directory;
  private Duration uptime = Duration.ofDays(3);

  private ScoreWaits start() {
    return new ScoreWaits(new PartnerHome("a", directory), () -> uptime.toNanos());
  }

  @Test
  void aWaitBeginsAtTheFirstLookAndContinuesAfterARestart() {
    ScoreWaits waits = start();
    assertThat(waits.waited("one")).isZero();
    uptime = uptime.plusMinutes(10);
    assertThat(waits.waited("one")).hasMinutes(10);
    assertThat(waits.waited("two")).isZero();

    uptime = Duration.ZERO;
    waits = start();
    assertThat(waits.waited("one")).hasMinutes(10);
    uptime = Duration.ofMinutes(5);
    assertThat(waits.waited("one")).hasMinutes(15);

    waits.end("one");
    assertThat(start().waited("one")).isZero();
  }

  @Test
  void aLaterRunOfTheSeriesMakesAChoiceFinal() {
    Provisional first = new Provisional("one", 3, Optional.of(0));
    start().choose("series", Optional.of(first));
    start().choose("other", Optional.empty());
    assertThat(start().provisional("one")).contains(first);

    start().choose("series", Optional.empty());
    assertThat(start().provisional("one")).isEmpty();
  }
}
