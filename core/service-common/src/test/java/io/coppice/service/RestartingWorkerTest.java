package io.coppice.service;

import static org.assertj.core.api.Assertions.assertThat;

import io.coppice.schemas.RunContext;
import io.micrometer.core.instrument.Counter;
import io.micrometer.core.instrument.simple.SimpleMeterRegistry;
import java.util.List;
import java.util.concurrent.CopyOnWriteArrayList;
import java.util.concurrent.CountDownLatch;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.locks.LockSupport;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;
import org.slf4j.MDC;

@Timeout(value = 1, unit = TimeUnit.MINUTES)
class RestartingWorkerTest {

  private final Counter failures = new SimpleMeterRegistry().counter("failures");
  private final List<Attempt> attempts = new CopyOnWriteArrayList<>();

  /** Fails at first; the second one works until it is stopped. */
  private final class Attempt extends RestartingWorker.Work {
    private final boolean fails = attempts.isEmpty();
    private final CountDownLatch begun = new CountDownLatch(1);
    private final CountDownLatch released = new CountDownLatch(1);
    private String run;

    private Attempt() {
      attempts.add(this);
    }

    @Override
    public void run() {
      run = MDC.get(RunContext.RUN);
      begun.countDown();
      if (fails) {
        throw new IllegalStateException("The link is down.");
      }
      try {
        released.await();
      } catch (InterruptedException e) {
        Thread.currentThread().interrupt();
      }
    }

    @Override
    public void stop() {
      released.countDown();
    }
  }

  /** Fails twice. The third attempt makes progress when it is told to. */
  private static final class Stuck extends RestartingWorker.Work {

    private final List<Long> starts;

    private Stuck(List<Long> starts) {
      this.starts = starts;
    }

    @Override
    public void run() {
      starts.add(System.nanoTime());
      if (starts.size() <= 2) {
        throw new IllegalStateException("The disk is full.");
      }
      while (!stopped) {
        LockSupport.parkNanos(1_000_000);
      }
    }

    void succeed() {
      progressed();
    }
  }

  @Test
  @Tag("slow")
  void repeatedFailuresPauseLongerAndStayAFaultUntilThereIsProgress() throws Exception {
    List<Long> starts = new CopyOnWriteArrayList<>();
    try (var restarting =
        new RestartingWorker<>("keeper", () -> null, () -> new Stuck(starts), failures)) {
      restarting.start();
      while (starts.size() < 3) {
        Thread.sleep(10);
      }

      assertThat(starts.get(2) - starts.get(1)).isGreaterThan(1_999_000_000L);
      assertThat(restarting.fault()).contains("keeper: The disk is full.");
      restarting.current().orElseThrow().succeed();
      assertThat(restarting.fault()).isEmpty();
    }
  }

  @Test
  void workThatFailsStartsOverAndEndsWhenItIsStopped() throws Exception {
    var restarting =
        new RestartingWorker<>("keeper", () -> RunContext.of("r"), Attempt::new, failures);
    restarting.start();
    while (restarting.fault().isEmpty()) {
      Thread.sleep(10);
    }
    assertThat(restarting.fault()).contains("keeper: The link is down.");
    while (attempts.size() < 2) {
      Thread.sleep(10);
    }
    attempts.get(1).begun.await();
    assertThat(restarting.fault()).isEmpty();
    assertThat(restarting.isAlive()).isTrue();
    restarting.close();
    assertThat(restarting.isAlive()).isFalse();
    assertThat(failures.count()).isEqualTo(1);
    assertThat(attempts).extracting(attempt -> attempt.run).containsExactly("r", "r");
  }
}
