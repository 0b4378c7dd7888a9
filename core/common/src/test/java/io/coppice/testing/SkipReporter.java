package io.coppice.testing;

import java.util.Set;
import java.util.concurrent.ConcurrentHashMap;
import org.junit.platform.engine.TestExecutionResult;
import org.junit.platform.launcher.TestExecutionListener;
import org.junit.platform.launcher.TestIdentifier;

/** Prints why a test was skipped, because Maven only counts such tests. */
public final class SkipReporter implements TestExecutionListener {

  private static final String JUNIT_PREFIX = "^Assumption failed: |^.* ==> ";

  private final Set<String> printed = ConcurrentHashMap.newKeySet();

  @Override
  public void executionSkipped(TestIdentifier test, String reason) {
    String line =
        "Skipped " + BuildOutput.name(test) + ": " + reason.replaceFirst(JUNIT_PREFIX, "");
    if (printed.add(line)) {
      BuildOutput.print(line);
    }
  }

  @Override
  public void executionFinished(TestIdentifier test, TestExecutionResult result) {
    if (result.getStatus() == TestExecutionResult.Status.ABORTED) {
      String reason = result.getThrowable().map(Throwable::getMessage).orElse("no reason given");
      executionSkipped(test, reason);
    }
  }
}
