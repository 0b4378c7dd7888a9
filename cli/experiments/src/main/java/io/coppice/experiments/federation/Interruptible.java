package io.coppice.experiments.federation;

import io.coppice.service.StopSignal;

/** Work that SIGINT and SIGTERM interrupt, and that still closes what it has opened. */
@FunctionalInterface
public interface Interruptible {

  /** Does the work. */
  void run() throws InterruptedException;

  /**
   * Does work in the calling thread. After a signal the process ends only when the work has ended.
   *
   * @param stopped called if a signal has cut the work short, in place of an exception
   * @return whether the work is complete
   */
  static boolean run(Interruptible work, Runnable stopped) throws InterruptedException {
    try (StopSignal stop = new StopSignal(Thread.currentThread()::interrupt, 30)) {
      try {
        work.run();
        return true;
      } catch (RuntimeException | InterruptedException e) {
        if (!stop.isGiven()) {
          throw e;
        }
        stopped.run();
        return false;
      }
    }
  }
}
