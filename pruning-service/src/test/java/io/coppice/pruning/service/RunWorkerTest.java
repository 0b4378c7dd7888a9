package io.coppice.pruning.service;

import static org.assertj.core.api.Assertions.assertThat;

import io.coppice.run.model.RunFollower;
import java.util.concurrent.CountDownLatch;
import java.util.concurrent.Semaphore;
import java.util.concurrent.TimeUnit;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;

/** Workers that only wait for their turn to read history. */
@Timeout(value = 1, unit = TimeUnit.MINUTES)
class RunWorkerTest {

  private final Semaphore readers = new Semaphore(1, true);
  private final CountDownLatch working = new CountDownLatch(1);

  private final RunWorker worker =
      new RunWorker(null, null, null, readers) {
        @Override
        void work() {
          working.countDown();
        }

        @Override
        String name() {
          return "test";
        }

        @Override
        RunFollower follow() {
          return null;
        }

        @Override
        void polled() {}

        @Override
        boolean isDone() {
          return true;
        }
      };

  @Test
  void aWorkerWaitsUntilAnotherHasReadItsHistory() throws Exception {
    readers.acquire();
    Thread thread = Thread.ofPlatform().start(worker);
    assertThat(working.await(300, TimeUnit.MILLISECONDS)).isFalse();
    readers.release();
    thread.join();
    assertThat(working.getCount()).isZero();
    assertThat(readers.availablePermits()).isEqualTo(1);
  }

  @Test
  void aStoppedWorkerNeitherWaitsNorWorks() throws Exception {
    readers.acquire();
    worker.stop();
    worker.run();
    assertThat(working.getCount()).isEqualTo(1);
    assertThat(readers.availablePermits()).isZero();
  }
}
