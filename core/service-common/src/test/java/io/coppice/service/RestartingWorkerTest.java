package io.coppice.service;

import static org.assertj.core.api.Assertions.assertThat;

import io.coppice.schemas.RunContext;
import io.micrometer.core.instrument.Counter;
import io.micrometer.core.instrument.simple.SimpleMeterRegistry;
import java.util.List;
import java.util.concurrent.CopyOnWriteArrayList;
import java.util.concurrent.CountDownLatch;
import java.util.concurrent.TimeUnit;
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
