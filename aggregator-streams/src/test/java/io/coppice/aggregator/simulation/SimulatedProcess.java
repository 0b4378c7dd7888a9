package io.coppice.aggregator.simulation;

import io.coppice.service.RestartingWorker.Work;
import java.util.concurrent.Semaphore;
import java.util.function.Function;

/**
 * Runs a worker in steps, from one call of its transport to the next. The worker has a thread, but
 * the simulation waits while it runs, so the seed alone decides the order of events.
 */
final class SimulatedProcess {

  /** Where a process waits for its next step. */
  enum Point {
    START,
    READ,
    BEFORE_COMMIT,
    AFTER_COMMIT,
    FINISHED,
    DEAD
  }

  /** Unwinds the stack of a worker that was killed or fenced. */
  static final class Death extends RuntimeException {}

  final String name;
  final Work work;

  /** The process does nothing before this step of the simulation. */
  int frozenUntil;

  private final Semaphore resumed = new Semaphore(0);
  private final Semaphore paused = new Semaphore(0);
  private Point point = Point.START;
  private boolean isKilled;
  private Throwable failure;

  SimulatedProcess(String name, Function<SimulatedProcess, Work> worker) {
    this.name = name;
    this.work = worker.apply(this);
    Thread.ofPlatform().daemon().name(name).start(this::run);
  }

  private void run() {
    try {
      resumed.acquireUninterruptibly();
      work.run();
      point = Point.FINISHED;
    } catch (RuntimeException | Error e) {
      point = Point.DEAD;
      failure = e instanceof Death ? null : e;
    } finally {
      paused.release();
    }
  }

  Point point() {
    return point;
  }

  boolean isAlive() {
    return point != Point.FINISHED && point != Point.DEAD;
  }

  /** Lets the worker run until it pauses or ends. */
  void step() {
    if (isAlive()) {
      resumed.release();
      paused.acquireUninterruptibly();
      if (failure != null) {
        throw new AssertionError(name + " failed: " + failure, failure);
      }
    }
  }

  /** Ends the worker, which can neither read nor write on its way out. */
  void kill() {
    isKilled = true;
    step();
  }

  /** Called by the worker: returns when it gets its next step. */
  void pause(Point at) {
    if (!isKilled) {
      point = at;
      paused.release();
      resumed.acquireUninterruptibly();
    }
    if (isKilled) {
      throw new Death();
    }
  }
}
