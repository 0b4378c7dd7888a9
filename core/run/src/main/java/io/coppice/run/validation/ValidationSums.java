package io.coppice.run.validation;

import io.coppice.run.AgentData;
import io.coppice.run.TrainingPlan;
import io.coppice.schemas.RoundValidated;
import io.coppice.schemas.Validity;
import java.util.Arrays;
import java.util.Optional;
import java.util.random.RandomGenerator;
import java.util.stream.IntStream;

/**
 * The errors of the model that a round started from, on held-out rows. Each is a mean over an
 * agent's people, and then over the agents, from 0 to {@link #CAP}.
 *
 * @param agents how many have added theirs
 * @param guessError of always answering the mean, or the shares of the classes
 */
public record ValidationSums(int agents, double error, double guessError) {

  /** Values in an upload: 1, the two errors, and 0 unless the agent abstains. */
  public static final int LENGTH = 4;

  /** The largest error of one person: a number that is off by three standard deviations. */
  public static final double CAP = 9;

  /** Errors are rounded to this step. Further digits would help only an attacker. */
  private static final double STEP = 0x1p-10;

  /** The largest pad, in steps. A float holds each of them exactly. */
  private static final int PAD_STEPS = 1 << 24;

  /** What an agent adds to the secure sum. */
  public static float[] upload(double error, double guessError) {
    return new float[] {1, rounded(error), rounded(guessError), 0};
  }

  private static float rounded(double error) {
    return (float) (Math.rint(error / STEP) * STEP);
  }

  /**
   * What an agent adds that has too few people to hold some out: random numbers, which hide the
   * others' errors. With zeros, the sum could be the score of the only large partner.
   */
  public static float[] abstention(RandomGenerator secret) {
    float[] upload = new float[LENGTH];
    upload[0] = 1;
    for (int i = 1; i < LENGTH; i++) {
      upload[i] = (float) (secret.nextInt(1, PAD_STEPS) * STEP);
    }
    return upload;
  }

  /** Whether a sum of uploads contains an {@link #abstention}. */
  public static boolean hasAbstention(float[] sum) {
    return sum[LENGTH - 1] > 0;
  }

  /** Reads a sum of uploads; empty after an abstention, or if honest agents cannot have sent it. */
  public static Optional<ValidationSums> of(float[] sum) {
    double agents = sum[0];
    boolean isPossible =
        agents >= 1
            && agents == (int) agents
            && sum[LENGTH - 1] == 0
            && sum[2] > 0
            && IntStream.rangeClosed(1, 2).allMatch(i -> sum[i] >= 0 && sum[i] <= CAP * agents);
    return isPossible
        ? Optional.of(new ValidationSums((int) agents, sum[1] / agents, sum[2] / agents))
        : Optional.empty();
  }

  /** The error on a scale where 0 is perfect, and 1 is guessing. */
  public double relativeError() {
    return error / guessError;
  }

  /**
   * Scores the model that a round started from.
   *
   * @param upload the sum of that round's uploads, which ends with the validation sums
   */
  public static RoundValidated score(TrainingPlan run, int round, float[] upload) {
    float[] sum = Arrays.copyOfRange(upload, upload.length - LENGTH, upload.length);
    Optional<ValidationSums> sums = of(sum);
    if (sums.isEmpty()
        || (run.isPrivate() && sums.get().agents > run.definition().getTrustedKeys().size())) {
      return new RoundValidated(
          round - 1, 0.0, 0.0, 1.0, hasAbstention(sum) ? Validity.TOO_FEW : Validity.IMPOSSIBLE);
    }
    // By default, a round takes each row at most twice, and a tenth of them is held out.
    double people =
        (double) sums.get().agents
            * Math.clamp(run.samplesPerRound() / 20, AgentData.MIN_VALIDATED, 250);
    double error = sums.get().relativeError();
    // Most people have almost no error, and a few a large one. So the variance is twice the mean.
    return new RoundValidated(
        round - 1, error, Math.sqrt(2 * error / people), sums.get().guessError, Validity.VALID);
  }
}
