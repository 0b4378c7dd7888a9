package io.coppice.run.algorithm.dpsgd;

import io.coppice.run.TrainingPlan;
import io.coppice.run.algorithm.dpsgd.Measurement.Sum;
import io.coppice.schemas.RoundValidated;
import io.coppice.schemas.Validity;
import java.util.Optional;

/**
 * Averages the noisy sums of a run's validation rounds into one score. Checkpoints do not store
 * these totals, so a reader that starts between those rounds gets a less certain score.
 */
final class NoisyValidation {

  /**
   * The most that one record adds to one copy of a sum. The aggregate is a mean over at least a
   * quorum of partners.
   */
  private final double ofRecord;

  private double errors;
  private double guessing;
  private double variance;
  private int rounds;

  NoisyValidation(TrainingPlan run) {
    ofRecord =
        run.learningRate(run.lastRound())
            / Math.sqrt(Measurement.COPIES)
            / run.definition().getPrivacy().getQuorum();
  }

  void add(Measurement sums) {
    errors += sums.of(Sum.ERROR);
    guessing += sums.of(Sum.GUESSING_ERROR);
    variance += sums.variance();
    rounds++;
  }

  /**
   * The model's error divided by that of guessing; empty until a round has given a usable sum. The
   * standard error of this ratio comes from the delta method.
   */
  Optional<RoundValidated> score(int round) {
    if (variance == 0) {
      return Optional.empty();
    }
    double baseline = Math.max(guessing, Math.sqrt(variance));
    double error = Math.max(0, errors / baseline);
    // Sampling variance. All rounds score the same records, so more rounds do not reduce it. A
    // value from 0 to 1 has a variance of at most its mean.
    double sampling = rounds * ofRecord * baseline * error;
    return Optional.of(
        new RoundValidated(
            round,
            error,
            Math.sqrt(variance * (1 + error * error) + sampling) / baseline,
            1.0,
            Validity.VALID));
  }
}
