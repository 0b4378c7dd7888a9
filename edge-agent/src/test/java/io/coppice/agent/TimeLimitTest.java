package io.coppice.agent;

import static org.assertj.core.api.Assertions.assertThat;

import io.coppice.schemas.RoundOpened;
import java.time.Instant;
import java.util.List;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.atomic.AtomicLong;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;

class TimeLimitTest {

  @ParameterizedTest
  @CsvSource({"0, 0, 45", "10, 0, 35", "10, 8, 27", "100, 0, 15", "0, 100, 15"})
  void leavesTimeForTheUploadBeforeADeadlineOfAMinute(int waited, int upload, int expected) {
    AtomicLong seconds = new AtomicLong(1234);
    TimeLimit limit = new TimeLimit(() -> TimeUnit.SECONDS.toNanos(seconds.get()));
    limit.uploaded(upload);
    limit.opened(
        new RoundOpened(
            0, 0, false, List.of("a"), Instant.EPOCH, Instant.ofEpochSecond(60), List.of(), null));
    long start = seconds.addAndGet(waited);
    while (limit.allows(seconds.get() - start)) {
      seconds.incrementAndGet();
    }
    assertThat(seconds.get() - start).isEqualTo(expected);
  }
}
