package io.coppice.pruning.service;

import static io.coppice.common.Preconditions.unless;

import io.coppice.pruning.CostModel;
import io.coppice.run.TrainingPlan;
import io.coppice.schemas.AgentJoined;
import io.coppice.schemas.CostCoefficients;
import io.coppice.schemas.CostProfile;
import java.util.ArrayList;
import java.util.Collection;
import java.util.List;
import java.util.Optional;
import java.util.function.ToDoubleFunction;
import java.util.stream.IntStream;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * The cost model of a fleet: each coefficient is a quantile of what its agents have measured. A
 * round lasts as long as its slowest agent, so quantile 1 suits all. A lower one keeps a few slow
 * devices, or one that overstates its costs, from deciding for everybody.
 *
 * <p>Quantile q of n values is the ceil(q x n)-th smallest, so it is always a measured value.
 */
final class FleetCost {

  private static final Logger LOG = LoggerFactory.getLogger(FleetCost.class);

  /** Longer than any device takes, and far from overflowing a sum. */
  private static final double MAX_SECONDS = 1e9;

  private FleetCost() {}

  /**
   * The cost model for the next mask decision.
   *
   * @param run whose cost is measured
   * @param fleet the newest joins; those without a valid profile do not count
   * @return empty if no agent has a valid profile
   */
  static Optional<CostCoefficients> of(TrainingPlan run, Collection<AgentJoined> fleet) {
    List<CostModel> measured = new ArrayList<>();
    for (AgentJoined agent : fleet) {
      CostProfile profile = agent.getCostProfile();
      if (profile != null) {
        Optional<String> fault = fault(profile, run.layout().prunable().size());
        if (fault.isEmpty()) {
          measured.add(run.cost(agent.getAgentId(), profile));
        } else {
          LOG.warn(
              "run {}: the cost profile of {} is left out: {}",
              run.id(),
              agent.getAgentId(),
              fault.get());
        }
      }
    }
    if (measured.isEmpty()) {
      return Optional.empty();
    }
    double quantile = run.fleetQuantile().orElseThrow();
    return Optional.of(
        CostCoefficients.newBuilder()
            .setName(String.format("measured by %d of %d agents", measured.size(), fleet.size()))
            .setFixedSeconds(quantile(quantile, measured, CostModel::fixedSeconds))
            .setCommunicationSecondsPerWeight(
                quantile(quantile, measured, CostModel::communicationSecondsPerWeight))
            .setComputationSecondsPerWeight(
                IntStream.range(0, run.layout().prunable().size())
                    .mapToObj(
                        l -> quantile(quantile, measured, m -> m.computationSecondsPerWeight()[l]))
                    .toList())
            .setFleetQuantile(quantile)
            .build());
  }

  private static double quantile(
      double quantile, List<CostModel> measured, ToDoubleFunction<CostModel> coefficient) {
    double[] sorted = measured.stream().mapToDouble(coefficient).sorted().toArray();
    return sorted[(int) Math.ceil(quantile * sorted.length) - 1];
  }

  /** What is wrong with a profile. */
  private static Optional<String> fault(CostProfile profile, int layers) {
    List<Double> perWeight = profile.getComputationSecondsPerWeight();
    if (perWeight.size() != layers) {
      return Optional.of(
          String.format(
              "it has %d prunable layers, but the run's network has %d.",
              perWeight.size(), layers));
    }
    if (!isTime(profile.getFixedSeconds()) || !perWeight.stream().allMatch(FleetCost::isTime)) {
      return Optional.of(
          String.format(
              "its times are %s s fixed and %s s per weight; they must be from 0 to %.0f s.",
              profile.getFixedSeconds(), perWeight, MAX_SECONDS));
    }
    double speed = profile.getBytesPerSecond();
    boolean isSpeed = speed >= 1 && speed < Double.POSITIVE_INFINITY;
    return unless(isSpeed, "its link carries %s bytes per second; it must be at least 1.", speed);
  }

  private static boolean isTime(double seconds) {
    return seconds >= 0 && seconds <= MAX_SECONDS;
  }
}
