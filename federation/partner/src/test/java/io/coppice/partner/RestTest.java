package io.coppice.partner;

import static org.assertj.core.api.Assertions.assertThat;

import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.concurrent.atomic.AtomicInteger;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

@Timeout(60)
class RestTest {

  private static final Duration AWAKE = Duration.ofMillis(50);
  private static final Duration NEVER = Duration.ofDays(1);

  @TempDir private Path directory;

  /** Starts a check once the partner rests, and returns when it sleeps. */
  private static Thread sleepingCheck(Rest rest, AtomicInteger checks) throws InterruptedException {
    while (!rest.isResting()) {
      Thread.sleep(5);
    }
    Thread check = Thread.ofPlatform().start(rest.before(checks::incrementAndGet));
    while (check.isAlive() && check.getState() != Thread.State.TIMED_WAITING) {
      Thread.sleep(5);
    }
    return check;
  }

  @ParameterizedTest
  @ValueSource(strings = {"withdrawn", "readings/answer.json"})
  void checksSleepUntilTheOwnerChangesAFile(String name) throws Exception {
    Files.createDirectory(directory.resolve("readings"));
    AtomicInteger checks = new AtomicInteger();
    try (Rest rest = new Rest(directory, AWAKE, NEVER)) {
      Thread check = sleepingCheck(rest, checks);
      assertThat(checks).hasValue(0);

      Files.createFile(directory.resolve(name));
      check.join();
    }
    assertThat(checks).hasValue(1);
  }

  @Test
  void newsEndTheSleepAndAnInterruptSkipsTheCheck() throws Exception {
    AtomicInteger checks = new AtomicInteger();
    try (Rest rest = new Rest(directory, AWAKE, NEVER)) {
      Thread woken = sleepingCheck(rest, checks);
      rest.wake();
      woken.join();
      Thread stopped = sleepingCheck(rest, checks);
      stopped.interrupt();
      stopped.join();
    }
    assertThat(checks).hasValue(1);
  }

  @Test
  void checksStillRunNowAndThenWithoutAnyEvent() throws Exception {
    AtomicInteger checks = new AtomicInteger();
    try (Rest rest = new Rest(directory, AWAKE, AWAKE)) {
      sleepingCheck(rest, checks).join();
    }
    assertThat(checks).hasValue(1);
  }

  @Test
  void nothingSleepsIfTheDirectoryCannotBeWatched() {
    AtomicInteger checks = new AtomicInteger();
    try (Rest rest = new Rest(directory.resolve("absent"), Duration.ZERO, NEVER)) {
      rest.before(checks::incrementAndGet).run();
    }
    assertThat(checks).hasValue(1);
  }
}
