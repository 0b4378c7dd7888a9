package io.coppice.agent;

import io.coppice.common.Diagnostic;
import io.coppice.consent.PartnerData;
import io.coppice.protocol.RefusedException;
import io.coppice.protocol.log.EventLog;
import io.coppice.run.ClientWork;
import io.coppice.run.Device;
import io.coppice.run.TrainingPlan;
import io.coppice.run.model.FoldedRound;
import io.coppice.run.model.MeanCheck;
import io.coppice.schemas.RoundEvaluated;
import java.util.OptionalInt;
import java.util.function.Consumer;
import org.slf4j.LoggerFactory;

/** What computes for an agent: Coppice's own layers, or a network that the owner brings. */
public interface Workload {

  /** Returns the workload that trains Coppice's own layers on a partner's data. */
  static Workload of(PartnerData data) {
    return new BuiltInWorkload(data);
  }

  /**
   * Checks that this workload can compute the run's network. It must not look at the samples,
   * because the operator sees a refusal.
   *
   * @throws RefusedException if it cannot compute such a run
   */
  void checkNetwork(TrainingPlan run);

  /**
   * Prepares the samples, after the owner has agreed to the run's partners and definition.
   *
   * @throws RefusedException if they do not fit, or must not be used
   */
  Prepared prepare(EventLog log, TrainingPlan run, AgentIdentity agent, Device device)
      throws InterruptedException;

  /** Returns the check of a run's means as it was last remembered. By default, it starts over. */
  default MeanCheck recall(TrainingPlan run) {
    return MeanCheck.NEW;
  }

  /**
   * Keeps the check of a run's means for {@link #recall}. It must not throw, because the check must
   * not affect the agent's participation.
   */
  default void remember(TrainingPlan run, MeanCheck check) {}

  /** Tells only the data's owner that a mean was far too long. By default, it is logged. */
  default void warnOfMean(Diagnostic warning) {
    LoggerFactory.getLogger(Workload.class).warn(warning.text());
  }

  /** The samples of one run, and what computes on them. Used by one thread. */
  interface Prepared extends AutoCloseable {
    /** Returns the number of training samples, without the hold-out. Only open runs publish it. */
    int sampleCount();

    /** The samples of one epoch if the owner's code may choose the steps; empty if the run does. */
    default OptionalInt epoch() {
      return OptionalInt.empty();
    }

    /** Whether a measurement of Coppice's own layers tells what a round costs. */
    boolean isMeasurable();

    /** Creates what computes the update of each round. The caller closes it. */
    ClientWork work();

    /**
     * Tests the model after a round on the agent's hold-out.
     *
     * @param publish gets the result in this thread; is not called without a hold-out
     */
    void evaluate(FoldedRound round, Consumer<RoundEvaluated> publish);

    @Override
    default void close() {}
  }
}
