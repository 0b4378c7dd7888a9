package io.coppice.service;

/**
 * A thread's task that drops its work once that has begun, so that an ended thread holds no data.
 *
 * <p>Java keeps a task as long as its {@link Thread} object. Each class that Avro generates keeps
 * the thread that has loaded it, until the process ends.
 */
final class ReleasingTask implements Runnable {

  private Runnable work;

  ReleasingTask(Runnable work) {
    this.work = work;
  }

  @Override
  public void run() {
    Runnable taken = work;
    work = null;
    taken.run();
  }
}
