package io.coppice.agent;

import io.coppice.protocol.RefusedException;
import io.coppice.protocol.log.EventLog;
import io.coppice.run.TrainingPlan;
import io.coppice.schemas.RunContext;
import io.coppice.service.RestartingWorker;
import java.util.Optional;

/**
 * An {@link EdgeAgent} in its own thread. A device whose link breaks comes back by itself; one that
 * its run refuses does not, because asking again would not help.
 */
public final class AgentRunner extends RestartingWorker<EdgeAgent> {

  private final TrainingPlan run;
  private final AgentMetrics metrics;

  /**
   * Prepares the thread; {@link #start} starts it. Each attempt gets a new {@link EdgeAgent} with
   * these arguments.
   */
  public AgentRunner(
      EventLog log,
      TrainingPlan run,
      AgentIdentity identity,
      Workload workload,
      SharedDevice device,
      DeviceLink link,
      AgentMetrics metrics) {
    super(
        identity.agentId(),
        () -> RunContext.ofAgent(identity.agentId()),
        () -> new EdgeAgent(log, run, identity, workload, device, link, metrics, System::nanoTime),
        metrics.failures());
    this.run = run;
    this.metrics = metrics;
    metrics.show(this::phase);
  }

  TrainingPlan run() {
    return run;
  }

  /** Returns the phase of the current attempt; {@code WAITING_FOR_RUN} if there is none. */
  public EdgeAgent.Phase phase() {
    return current().map(EdgeAgent::phase).orElse(EdgeAgent.Phase.WAITING_FOR_RUN);
  }

  Optional<String> slowness() {
    return current().flatMap(EdgeAgent::slowness);
  }

  Optional<String> waiting() {
    return current().flatMap(EdgeAgent::waiting);
  }

  /** Whether the agent has ended because its run does not take it; {@link #fault} says why. */
  public boolean isRefused() {
    return phase() == EdgeAgent.Phase.REFUSED;
  }

  /**
   * Returns the refusal; empty until the agent has ended, which it does after telling the operator.
   */
  Optional<RefusedException> refused() {
    Optional<EdgeAgent> agent = current();
    return agent.isPresent() && isRefused() ? agent.get().refused() : Optional.empty();
  }

  /** Returns how many attempts have failed so far, in all runs of this agent. */
  public int failures() {
    return (int) metrics.failures().count();
  }

  /** Removes the metrics of the run. */
  void forget() {
    metrics.forget();
  }
}
