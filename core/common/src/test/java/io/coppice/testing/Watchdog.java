package io.coppice.testing;

import com.sun.management.HotSpotDiagnosticMXBean;
import com.sun.management.HotSpotDiagnosticMXBean.ThreadDumpFormat;
import java.io.IOException;
import java.lang.management.ManagementFactory;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.Map;
import java.util.Optional;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.Executors;
import java.util.concurrent.Future;
import java.util.concurrent.ScheduledExecutorService;
import java.util.concurrent.TimeUnit;
import org.junit.platform.engine.TestExecutionResult;
import org.junit.platform.engine.TestTag;
import org.junit.platform.launcher.TestExecutionListener;
import org.junit.platform.launcher.TestIdentifier;
import org.junit.platform.launcher.TestPlan;

/**
 * Prints all threads and ends the JVM when a test, or the setup or cleanup of its class, hangs.
 *
 * <p>JUnit's own timeouts only interrupt, which ends neither a deadlock nor a loop. They also miss
 * extensions and jqwik's properties.
 */
public final class Watchdog implements TestExecutionListener {

  /** Maven sets it. Without it there is no limit, as a debugger needs. */
  private static final long SECONDS = Integer.getInteger("coppice.timeout", Integer.MAX_VALUE);

  /** Marks a whole guide or story in one method, which gets three times as long. */
  private static final TestTag LONG = TestTag.create("long");

  private final ScheduledExecutorService timer =
      Executors.newSingleThreadScheduledExecutor(
          Thread.ofPlatform().name("watchdog").daemon().factory());
  private final Map<TestIdentifier, Future<?>> alarms = new ConcurrentHashMap<>();
  private TestPlan plan;

  @Override
  public void testPlanExecutionStarted(TestPlan started) {
    plan = started;
  }

  @Override
  public void executionStarted(TestIdentifier test) {
    plan.getParent(test).ifPresent(this::disarm);
    arm(test);
  }

  @Override
  public void executionFinished(TestIdentifier test, TestExecutionResult result) {
    disarm(test);
    plan.getParent(test).ifPresent(this::arm);
  }

  /** An engine gets no alarm, because its other classes may still be running. */
  private void arm(TestIdentifier test) {
    if (test.getParentId().isPresent()) {
      alarms.computeIfAbsent(
          test, _ -> timer.schedule(() -> halt(test), seconds(test), TimeUnit.SECONDS));
    }
  }

  private static long seconds(TestIdentifier test) {
    return test.getTags().contains(LONG) ? 3 * SECONDS : SECONDS;
  }

  private void disarm(TestIdentifier test) {
    Optional.ofNullable(alarms.remove(test)).ifPresent(alarm -> alarm.cancel(false));
  }

  private static void halt(TestIdentifier test) {
    try {
      BuildOutput.print(threads());
      BuildOutput.print(
          "Timed out: %s still ran after %d s (-Dcoppice.timeout). All threads are printed above."
              .formatted(BuildOutput.name(test), seconds(test)));
      ProcessHandle.current().descendants().forEach(ProcessHandle::destroyForcibly);
    } finally {
      Runtime.getRuntime().halt(1);
    }
  }

  /** Only a dump to a file includes the virtual threads. */
  private static String threads() {
    try {
      Path file = Files.createTempDirectory("coppice").resolve("threads.txt");
      ManagementFactory.getPlatformMXBean(HotSpotDiagnosticMXBean.class)
          .dumpThreads(file.toString(), ThreadDumpFormat.TEXT_PLAIN);
      return Files.readString(file);
    } catch (IOException e) {
      return "The threads cannot be dumped: " + e;
    }
  }
}
