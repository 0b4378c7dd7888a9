package io.coppice.run.policy;

import io.coppice.engine.nn.LayerStack;
import io.coppice.run.DeviceBudget;
import io.coppice.schemas.TrainingRun;
import java.util.Objects;

/**
 * A budget in the terms of a network. Decisions count parameters instead of bytes, so that a change
 * of the export cannot break the audit of an older run.
 */
public record NetworkLimits(long parameters, long macs) {

  public static NetworkLimits of(TrainingRun run) {
    return new NetworkLimits(
        Objects.requireNonNullElse(run.getPruning().getMaxParameters(), DeviceBudget.UNLIMITED),
        DeviceBudget.of(run).maxMacs());
  }

  public boolean hold(LayerStack network) {
    return excess(network) == 0;
  }

  /** The sum of the shares by which a network exceeds each limit; 0 if it fits. */
  double excess(LayerStack network) {
    return excess(network.layout().size(), parameters) + excess(network.multiplications(), macs);
  }

  private static double excess(long size, long limit) {
    return (double) Math.max(0, size - limit) / Math.max(1, limit);
  }

  /** The limits after the first of so many equal steps from a network down to these. */
  NetworkLimits stepFrom(LayerStack network, int steps) {
    return new NetworkLimits(
        step(network.layout().size(), parameters, steps),
        step(network.multiplications(), macs, steps));
  }

  private static long step(long size, long limit, int steps) {
    return size <= limit
        ? limit
        : (long) (limit * StrictMath.pow((double) size / limit, 1 - 1.0 / steps));
  }
}
