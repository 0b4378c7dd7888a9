package io.coppice.run;

import io.coppice.common.Diagnostic;
import io.coppice.engine.Network;
import io.coppice.pruning.CostModel;
import java.util.List;
import java.util.Optional;
import org.apache.avro.specific.SpecificRecord;
import org.slf4j.LoggerFactory;

/** What one agent computes in one run. After a restart, a new instance continues in any round. */
public interface ClientWork extends AutoCloseable {

  /**
   * The update for the round that starts from a model.
   *
   * @return empty if the agent is no longer asked
   */
  Optional<ClientUpdate> compute(RunModel model, Turn turn) throws InterruptedException;

  /** The largest weight that an update will claim. It is public. */
  default long maxWeight() {
    return 1;
  }

  /** How the prunable layers were computed in the last round, for the agent's metrics. */
  default List<Network.LayerChoice> choices() {
    return List.of();
  }

  /** Warns the owner about an update. The text depends on the data, so it must stay local. */
  default void warn(Diagnostic warning) {
    LoggerFactory.getLogger(getClass()).warn(warning.text());
  }

  @Override
  default void close() {}

  /** What the agent offers during a round. */
  interface Turn {

    /** Seconds from the opening of the round to its deadline. */
    double deadline();

    /** Whether work that has taken so many seconds may continue, and still be in time. */
    boolean allows(double seconds);

    /** Whether the round still wants this update. It reads the log. */
    boolean isAsked();

    /** What a round costs on this device. */
    CostModel cost();

    /** Tells the owner what the device was too slow for, in half a sentence. */
    void tooSlow(String what);

    /**
     * Publishes how long a usual round takes here, so that a faster agent may be asked instead.
     *
     * @return false if the speed was known already
     */
    boolean publishSpeed(double roundSeconds);

    /** Publishes an event of {@code MetricEntry}. */
    void report(SpecificRecord metric);
  }
}
