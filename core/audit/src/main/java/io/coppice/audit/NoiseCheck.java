package io.coppice.audit;

import io.coppice.common.Diagnostic;
import io.coppice.protocol.LogTensors;
import io.coppice.protocol.privacy.GaussianAccountant;
import io.coppice.run.TrainingPlan;
import io.coppice.schemas.AggregateShard;
import io.coppice.schemas.RoundClosed;
import java.util.List;
import java.util.Optional;

/**
 * Notices sums that are quieter than their noise should be. At most half of all values are within
 * the middle half of the noise, whatever the agents add. Strong updates can hide a gap.
 */
final class NoiseCheck {

  /** The upper quartile of the standard normal distribution. */
  private static final double QUARTILE = 0.6744;

  private long values;
  private long quiet;

  /** Takes the aggregates of a round, none of which is void. */
  void add(TrainingPlan run, RoundClosed closed, List<AggregateShard> shards) {
    int keepers = closed.getUnblindings().size();
    double deviation = GaussianAccountant.deviation(run, closed.getRound()) * Math.sqrt(keepers);
    // Less what rounding can change: of each keeper's noise, and of an aggregate in bfloat16.
    double bound =
        0.99
            * (QUARTILE * deviation - keepers)
            * closed.getUnit()
            / (run.hasExactSums() ? 1 : closed.getContributors().size());
    for (AggregateShard shard : shards) {
      float[] means = new float[shard.getValueCount()];
      LogTensors.encoding(shard.getEncoding()).decode(shard.getValues(), means, 0, means.length);
      for (float mean : means) {
        quiet += Math.abs(mean) < bound ? 1 : 0;
      }
      values += means.length;
    }
  }

  /** Honest keepers get this warning in at most one of 60 million runs (Hoeffding's bound). */
  Optional<Diagnostic> warning() {
    return quiet <= values / 2.0 + 3 * Math.sqrt((double) values)
        ? Optional.empty()
        : Optional.of(
            Diagnostic.warning(
                "missing-noise",
                "the sums have less noise than all keepers must add. At least one has added"
                    + " too little; records are protected only if another one has not."));
  }
}
