package io.coppice.protocol.ledger;

import static io.coppice.common.Preconditions.unless;

import io.coppice.protocol.RunDefinition;
import io.coppice.schemas.CostProfile;
import io.coppice.schemas.MeasuredCost;
import io.coppice.schemas.StatedSpeed;
import io.coppice.schemas.UpdateSubmitted;
import java.util.List;
import java.util.Optional;
import java.util.function.ToDoubleFunction;
import java.util.stream.IntStream;

/**
 * Combines the computation and network costs that a round's contributors have measured, for a
 * pruning decision. The ledger fixes which submissions count, so nobody can cherry-pick.
 *
 * <p>Each figure is the quantile q of n reports: the ceil(q x n)-th cheapest. The most expensive
 * report never counts unless it is the only one, because it may be a lie.
 */
public final class FleetCost {

  /** Longer than any device takes, and far from overflowing a sum. */
  private static final double MAX_SECONDS = 1e9;

  private static final double MAX_BYTES_PER_SECOND = 1e15;

  private FleetCost() {}

  /**
   * Returns the costs with which the mask after a round is decided.
   *
   * @param admitted the submissions of all contributors, in the ledger's order; at least one
   */
  public static MeasuredCost of(RunDefinition run, List<UpdateSubmitted> admitted) {
    int wanted = (int) Math.ceil(run.fleetQuantile().orElseThrow() * admitted.size());
    int rank = Math.max(1, Math.min(wanted, admitted.size() - 1));
    CostProfile profile =
        new CostProfile(
            smallest(rank, admitted, CostProfile::getFixedSeconds),
            IntStream.range(0, run.layout().prunable().size())
                .mapToObj(
                    l -> smallest(rank, admitted, p -> p.getComputationSecondsPerWeight().get(l)))
                .toList(),
            smallest(admitted.size() + 1 - rank, admitted, CostProfile::getBytesPerSecond));
    return new MeasuredCost(
        profile,
        admitted.stream()
            .map(one -> new StatedSpeed(one.getAgentId(), one.getCostProfile().getBytesPerSecond()))
            .toList());
  }

  private static double smallest(
      int rank, List<UpdateSubmitted> admitted, ToDoubleFunction<CostProfile> figure) {
    return admitted.stream()
        .map(UpdateSubmitted::getCostProfile)
        .mapToDouble(figure)
        .sorted()
        .toArray()[rank - 1];
  }

  /**
   * Says why a record's costs are missing, superfluous or impossible; empty if they fit.
   *
   * @param profile null if the record has none
   */
  static Optional<String> fault(RunDefinition run, boolean isDue, CostProfile profile) {
    if (profile == null) {
      return unless(!isDue, "The measured costs are missing.");
    }
    if (!isDue) {
      return Optional.of("The run does not ask for measured costs here.");
    }
    int layers = run.layout().prunable().size();
    List<Double> perWeight = profile.getComputationSecondsPerWeight();
    return unless(
        perWeight.size() == layers
            && perWeight.stream().allMatch(FleetCost::isTime)
            && isTime(profile.getFixedSeconds())
            && profile.getBytesPerSecond() >= 1
            && profile.getBytesPerSecond() <= MAX_BYTES_PER_SECOND,
        "Measured costs need %d layers, times from 0 to 1e9 s, and 1 to 1e15 bytes per second.",
        layers);
  }

  private static boolean isTime(double seconds) {
    return seconds >= 0 && seconds <= MAX_SECONDS;
  }
}
