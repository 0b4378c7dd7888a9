package io.coppice.protocol.log;

import java.util.concurrent.CountDownLatch;
import java.util.concurrent.atomic.AtomicReference;

/** Lets a reader wait for several sources at once. Thread-safe. */
public final class Arrivals {

  private final AtomicReference<CountDownLatch> next = new AtomicReference<>(new CountDownLatch(1));

  /** Tells all waiting readers that some source may have records now. */
  public void signal() {
    next.getAndSet(new CountDownLatch(1)).countDown();
  }

  /** Opens at the next signal. Take it before checking the sources, so that no signal is missed. */
  CountDownLatch next() {
    return next.get();
  }
}
