package io.coppice.pruning.service;

import io.coppice.protocol.ledger.Phase;
import io.coppice.protocol.ledger.RunState;
import io.coppice.protocol.log.EventLog;
import io.coppice.protocol.log.TransactionalWriter;
import io.coppice.run.TrainingPlan;
import io.coppice.run.model.RunFollower;
import io.coppice.service.RestartingWorker;
import java.time.Duration;
import java.util.concurrent.Semaphore;
import java.util.concurrent.TimeUnit;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Work on one run: reads its history, then keeps up with it.
 *
 * <p>Only a few workers of an instance read history at a time. After a restart there is a worker
 * for every run in the log, finished ones too. Each holds a model and what it has read ahead, so
 * without the limit the heap would have to grow with the log.
 */
abstract class RunWorker extends RestartingWorker.Work implements RunFollower.Listener {

  /**
   * How many workers may read history at a time. Several, so that short runs need not wait for a
   * long one.
   */
  static final int HISTORY_READERS = 4;

  static final Duration POLL = Duration.ofMillis(250);

  private static final Logger LOG = LoggerFactory.getLogger(RunWorker.class);

  final EventLog log;
  final TrainingPlan run;
  final PruningMetrics metrics;
  private final Semaphore historyReaders;
  private boolean readsHistory;

  TransactionalWriter writer;
  RunFollower follower;

  /**
   * @param historyReaders shared by all workers of the instance
   */
  RunWorker(EventLog log, TrainingPlan run, PruningMetrics metrics, Semaphore historyReaders) {
    this.log = log;
    this.run = run;
    this.metrics = metrics;
    this.historyReaders = historyReaders;
  }

  @Override
  public final void run() {
    try {
      while (!stopped && !readsHistory) {
        readsHistory = historyReaders.tryAcquire(100, TimeUnit.MILLISECONDS);
      }
      if (readsHistory) {
        work();
      }
    } catch (InterruptedException e) {
      Thread.currentThread().interrupt();
    } catch (IllegalArgumentException | IllegalStateException e) {
      // Such as NaN in the model, or missing initial weights. Once the run is over, do not retry.
      RunState state = log.state(run);
      if (!state.isOver() || (e instanceof IllegalStateException && state.closedRounds() > 0)) {
        throw e;
      }
      LOG.error("run {} has ended, so its failure is not retried: {}", run.id(), e.getMessage());
    } finally {
      historyIsRead();
    }
  }

  private void historyIsRead() {
    if (readsHistory) {
      readsHistory = false;
      historyReaders.release();
    }
  }

  /** Does what is due until there is nothing left to do or it is stopped. */
  void work() {
    String transactionalId = log.cluster().topicPrefix() + name() + "-" + run.id();
    try (TransactionalWriter openWriter = log.writer(transactionalId, run.id());
        RunFollower openFollower = follow()) {
      writer = openWriter;
      follower = openFollower;
      while (!stopped && !(follower.state().phase() == Phase.FINISHED && isDone())) {
        follower.poll(POLL);
        if (follower.hasReadHistory()) {
          historyIsRead();
        }
        polled();
        if (follower.hasReadHistory()) {
          progressed();
        }
      }
    }
  }

  /**
   * Names this kind of worker in the transactional id. The id is the same on every instance, so a
   * successor fences this worker.
   */
  abstract String name();

  abstract RunFollower follow();

  /** Called several times a second, after the newest records were read. */
  abstract void polled();

  /** Whether a finished run needs nothing more. */
  abstract boolean isDone();
}
