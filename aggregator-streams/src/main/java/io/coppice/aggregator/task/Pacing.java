package io.coppice.aggregator.task;

import java.util.Collection;
import org.apache.kafka.common.TopicPartition;

/**
 * Keeps the work that grows with a round out of single transactions. All tasks of a stream thread
 * share its transaction, and the brokers abort it after 10 s. So long reads run on other threads,
 * and large output is spread over several transactions.
 */
public interface Pacing {

  /** Runs the start of a task on another thread. */
  void restore(Runnable work);

  /** Reads updates again on another thread. It never delays {@link #restore}. */
  void reread(Runnable work);

  /** Withholds the records of a task that starts. Call it in {@code init()}. */
  void hold(Collection<TopicPartition> inputs);

  /** Ends {@link #hold}. Call it on the same thread. */
  void release(Collection<TopicPartition> inputs);

  /**
   * Reserves room for output in this thread's open transaction, and returns whether there was any.
   * The first claim in a transaction always succeeds.
   */
  boolean claim(long bytes);
}
