package io.coppice.embedded;

import java.util.Set;
import java.util.concurrent.ConcurrentHashMap;
import java.util.function.IntConsumer;
import org.apache.kafka.common.utils.Exit;

/**
 * Keeps Kafka from ending the process. After a fatal fault, such as a lost disk, a broker halts the
 * JVM. That is wrong for a program that embeds it.
 *
 * <p>While embedded brokers run, they get a notification instead, and the thread that wanted to
 * exit continues. Kafka has one pair of exit procedures per process, so all brokers are notified,
 * unless that thread is starting one of them. While none runs, Kafka exits as usual.
 */
final class KafkaExits {

  private static final Set<IntConsumer> LISTENERS = ConcurrentHashMap.newKeySet();
  private static final ScopedValue<Set<IntConsumer>> STARTING = ScopedValue.newInstance();

  static {
    Exit.setExitProcedure(
        (status, message) -> {
          if (!tellListeners(status)) {
            System.exit(status);
          }
        });
    Exit.setHaltProcedure(
        (status, message) -> {
          if (!tellListeners(status)) {
            Runtime.getRuntime().halt(status);
          }
        });
  }

  private KafkaExits() {}

  /**
   * Notifies the listener of exits until it is removed.
   *
   * @param start starts the listener's broker; no other listener hears of its exits
   */
  static void divertTo(IntConsumer listener, Runnable start) {
    LISTENERS.add(listener);
    ScopedValue.where(STARTING, Set.of(listener)).run(start);
  }

  static void remove(IntConsumer listener) {
    LISTENERS.remove(listener);
  }

  private static boolean tellListeners(int status) {
    Set<IntConsumer> listeners = STARTING.orElse(Set.copyOf(LISTENERS));
    listeners.forEach(listener -> listener.accept(status));
    return !listeners.isEmpty();
  }
}
