package io.coppice.run.validation;

import io.coppice.run.AgentData;
import io.coppice.run.TrainingPlan;
import io.coppice.schemas.RoundValidated;
import io.coppice.schemas.Validity;
import java.util.Arrays;
import java.util.random.RandomGenerator;

/**
 * Encodes validation results for secure aggregation, in table runs without differential privacy.
 * Each agent appends them to its upload. They are the errors of the round's starting model and of
 * guessing, as means over the agent's held-out people.
 */
public final class ValidationSums {

  /**
   * The number of values: a 1 that counts the agents, the two errors, and a flag that is 0 unless
   * the agent abstains.
   */
  public static final int LENGTH = 4;

  /**
   * The cap on one person's error. It equals the squared error of a prediction that is off by three
   * standard deviations.
   */
  public static final double CAP = 9;

  /** Errors are rounded to this step. Further digits would help only an attacker. */
  private static final double STEP = 0x1p-10;

  /**
   * Bounds the random numbers of an {@link #abstention}, in multiples of {@link #STEP}. A float
   * holds each of them exactly.
   */
  private static final int PAD_STEPS = 1 << 24;

  private ValidationSums() {}

  /** What an agent adds to the secure sum. */
  public static float[] upload(double error, double guessError) {
    return new float[] {1, rounded(error), rounded(guessError), 0};
  }

  private static float rounded(double error) {
    return (float) (Math.rint(error / STEP) * STEP);
  }

  /**
   * What an agent adds if it has too few people to hold some out: random numbers, which hide the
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

  /**
   * Scores the model that a round started from.
   *
   * @param upload the sum of that round's uploads, which ends with the validation sums
   */
  public static RoundValidated score(TrainingPlan run, int round, float[] upload) {
    float[] sum = Arrays.copyOfRange(upload, upload.length - LENGTH, upload.length);
    double agents = sum[0];
    int mostAgents = run.isPrivate() ? run.definition().getTrustedKeys().size() : Integer.MAX_VALUE;
    boolean isPossible =
        agents == (int) agents
            && agents <= mostAgents
            && sum[1] >= 0
            && sum[2] > 0
            && Math.max(sum[1], sum[2]) <= CAP * agents
            && sum[3] == 0;
    if (!isPossible) {
      Validity validity = sum[3] > 0 ? Validity.TOO_FEW : Validity.IMPOSSIBLE;
      return new RoundValidated(round - 1, 0.0, 0.0, 1.0, validity);
    }
    // Estimates the held-out people, whose number is secret. By default, a round uses each row at
    // most twice, and a tenth of the rows is held out.
    double people = agents * Math.clamp(run.samplesPerRound() / 20, AgentData.MIN_VALIDATED, 250);
    double error = (double) sum[1] / sum[2];
    // Most people have almost no error, and a few a large one. So the variance is taken to be twice
    // the mean.
    return new RoundValidated(
        round - 1, error, Math.sqrt(2 * error / people), sum[2] / agents, Validity.VALID);
  }
}
