package io.coppice.common;

import static org.assertj.core.api.Assertions.assertThat;

import java.time.Duration;
import java.util.concurrent.atomic.AtomicLong;
import java.util.stream.Stream;
import org.junit.jupiter.api.Test;

class BackoffTest {

  private final AtomicLong nanos = new AtomicLong();
  private final Backoff backoff = new Backoff(nanos::get);

  @Test
  void pausesDoubleUpToHalfAMinute() {
    assertThat(Stream.generate(backoff::nextPause).limit(7).map(Duration::toSeconds))
        .containsExactly(1L, 2L, 4L, 8L, 16L, 30L, 30L);
  }

  @Test
  void progressOrQuietTimeEndsTheFailures() {
    assertThat(backoff.isFailing()).isFalse();
    backoff.nextPause();
    nanos.addAndGet(Duration.ofSeconds(119).toNanos());
    assertThat(backoff.isFailing()).isTrue();

    nanos.addAndGet(Duration.ofSeconds(1).toNanos());
    assertThat(backoff.isFailing()).isFalse();
    assertThat(backoff.nextPause()).hasSeconds(1);

    backoff.reset();
    assertThat(backoff.isFailing()).isFalse();
    assertThat(backoff.nextPause()).hasSeconds(1);
  }
}
