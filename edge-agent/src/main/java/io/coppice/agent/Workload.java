package io.coppice.agent;

import io.coppice.consent.PartnerData;
import io.coppice.run.ClientWork;
import io.coppice.run.Device;
import io.coppice.run.RunDefinition;
import io.coppice.run.log.EventLog;
import io.coppice.run.model.FoldedRound;
import io.coppice.schemas.RoundEvaluated;
import java.util.function.Consumer;

/** What computes for an agent: Coppice's own layers, or a network that the owner brings. */
public interface Workload {

  /** Computes with Coppice's own layers. */
  static Workload of(PartnerData data) {
    return new BuiltInWorkload(data);
  }

  /**
   * Looks at the definition only.
   *
   * @throws RefusedException if it cannot compute such a run
   */
  void checkNetwork(RunDefinition run);

  /**
   * Prepares the samples, after the owner has agreed to the run's partners and definition.
   *
   * @throws RefusedException if they do not fit, or must not be used
   */
  Prepared prepare(EventLog log, RunDefinition run, AgentIdentity agent, Device device)
      throws InterruptedException;

  /** The samples of one run, and what computes on them. Used by one thread. */
  interface Prepared extends AutoCloseable {
    int sampleCount();

    /** Whether a measurement of Coppice's own layers tells what a round costs. */
    boolean isMeasurable();

    /** The caller closes it. */
    ClientWork work();

    /** Tests the model after a round on the agent's test data, if it has any. */
    void evaluate(FoldedRound round, Consumer<RoundEvaluated> publish);

    @Override
    default void close() {}
  }
}
