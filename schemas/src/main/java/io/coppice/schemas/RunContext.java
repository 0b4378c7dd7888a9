package io.coppice.schemas;

import java.util.Map;
import org.slf4j.MDC;

/**
 * Adds run, round and agent to the current thread's log lines, with slf4j's mapped diagnostic
 * context, until it is closed. Contexts can be nested.
 *
 * <pre>
 *   try (RunContext _ = RunContext.of("run-a", 3)) { ... }
 * </pre>
 */
public final class RunContext implements AutoCloseable {

  public static final String RUN = "run";

  public static final String ROUND = "round";

  public static final String AGENT = "agent";

  /** Former values; null if there was none. */
  private final Map<String, String> before = MDC.getCopyOfContextMap();

  private RunContext() {}

  /** Adds a run id to this thread's log lines. Close the result in the same thread. */
  public static RunContext of(String runId) {
    return new RunContext().put(RUN, runId);
  }

  /** Adds a run id and a round to this thread's log lines. Close the result in the same thread. */
  public static RunContext of(String runId, int round) {
    return of(runId).put(ROUND, String.valueOf(round));
  }

  /** Adds an agent id to this thread's log lines, whichever run it works on. */
  public static RunContext ofAgent(String agentId) {
    return new RunContext().put(AGENT, agentId);
  }

  private RunContext put(String key, String value) {
    MDC.put(key, value);
    return this;
  }

  /** Restores the former values. */
  @Override
  public void close() {
    MDC.setContextMap(before == null ? Map.of() : before);
  }
}
