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
 * Detects sums with too little noise for differential privacy. With full noise, at most half of all
 * values are expected between the noise's quartiles, whatever the agents add. Large updates can
 * hide missing noise.
 */
final class NoiseCheck {

  /** The upper quartile of the standard normal distribution. */
  private static final double QUARTILE = 0.6744;

  private long values;
  private long quiet;

  /** Counts the values near zero in a round's aggregates, none of which may be void. */
  void add(TrainingPlan run, RoundClosed closed, List<AggregateShard> shards) {
    int keepers = closed.getUnblindings().size();
    double deviation = GaussianAccountant.deviation(run, closed.getRound()) * Math.sqrt(keepers);
    // The bound allows for the rounding of each keeper's noise, and of an aggregate in bfloat16.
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

  /**
   * Returns a warning if too many values were near zero. With honest keepers, this happens in at
   * most one of 60 million runs (Hoeffding's bound).
   */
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
