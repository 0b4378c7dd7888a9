package io.coppice.run.algorithm.dpsgd;

import io.coppice.run.TrainingPlan;
import io.coppice.run.algorithm.dpsgd.Measurement.Sum;
import io.coppice.schemas.RoundValidated;
import io.coppice.schemas.Validity;
import java.util.Optional;

/**
 * Averages the validation rounds of a run. Checkpoints lack it, so a reader that starts among those
 * rounds gets a less certain score.
 */
final class NoisyValidation {

  /**
   * The most that one record adds to a copy in an aggregate, which is a mean over at least the
   * quorum.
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
   * Empty before the first sum that is not void. The standard error is that of a ratio, by the
   * delta method.
   */
  Optional<RoundValidated> score(int round) {
    if (variance == 0) {
      return Optional.empty();
    }
    double baseline = Math.max(guessing, Math.sqrt(variance));
    double error = Math.max(0, errors / baseline);
    // All rounds have the same records. A value from 0 to 1 has a variance of at most its mean.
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
