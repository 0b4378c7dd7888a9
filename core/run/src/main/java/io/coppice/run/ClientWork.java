package io.coppice.run;

import io.coppice.common.Diagnostic;
import io.coppice.common.model.Weights;
import io.coppice.engine.Network;
import java.util.List;
import java.util.Optional;
import org.slf4j.LoggerFactory;

/**
 * An algorithm's work on one agent in one run. After a restart, a new instance must be able to
 * continue in any round.
 */
public interface ClientWork extends AutoCloseable {

  /**
   * Computes the update for the round that starts from {@code model}.
   *
   * @return empty if the round no longer wants this agent's update
   */
  Optional<ClientUpdate> compute(RunModel model, Turn turn) throws InterruptedException;

  /**
   * The largest {@link ClientUpdate#weight} that this agent's updates will have. It is published in
   * the log.
   */
  default long maxWeight() {
    return 1;
  }

  /**
   * Which kernel, dense or sparse, computed each prunable layer in the last round. The agent
   * reports this in its metrics.
   */
  default List<Network.LayerChoice> choices() {
    return List.of();
  }

  /** Warns the owner about an update. The text depends on the data, so it must stay local. */
  default void warn(Diagnostic warning) {
    LoggerFactory.getLogger(getClass()).warn(warning.text());
  }

  @Override
  default void close() {}

  /** The agent's services to the algorithm during one round: its deadline, and a way to warn. */
  interface Turn {

    /** Whether work that has taken so many seconds may continue, and still meet the deadline. */
    boolean allows(double seconds);

    /** Whether the round still wants this update. Each call reads the log. */
    boolean isAsked();

    /** Reads the run's initial weights from the log, which may mean a download. */
    Weights initialWeights();

    /**
     * Tells the device's owner that it was too slow for this round.
     *
     * @param what the consequence, as a clause such as "it trained 8 of 20 steps"
     */
    void tooSlow(String what);
  }
}
