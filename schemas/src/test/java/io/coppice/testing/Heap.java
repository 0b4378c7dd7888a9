package io.coppice.testing;

import java.lang.management.ManagementFactory;
import java.lang.ref.Reference;
import java.time.Duration;
import javax.management.JMException;
import javax.management.ObjectName;

/** Finds leaks. */
public final class Heap {

  private Heap() {}

  /** Waits until nothing holds an object any more. */
  public static void awaitCollected(String what, Reference<?> reference) {
    Await.until(
        what + " is collected",
        () -> {
          Await.pause(Duration.ofSeconds(1)); // a collection halts all other tests
          collect();
          return reference.refersTo(null);
        },
        () -> "A heap dump shows what holds it.");
  }

  /** The system tests disable {@link System#gc}. */
  private static void collect() {
    try {
      ObjectName commands = new ObjectName("com.sun.management:type=DiagnosticCommand");
      ManagementFactory.getPlatformMBeanServer().invoke(commands, "gcRun", null, null);
    } catch (JMException e) {
      throw new AssertionError(e);
    }
  }
}
