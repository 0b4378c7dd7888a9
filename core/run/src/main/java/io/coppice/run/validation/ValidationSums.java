package io.coppice.run.validation;

import java.util.Optional;
import java.util.random.RandomGenerator;
import java.util.stream.IntStream;

/**
 * The errors of the model that a round started from, on held-out rows. Each is a mean over an
 * agent's people, and then over the agents, from 0 to {@link #CAP}.
 *
 * @param agents how many have added theirs
 * @param halfError with only the first half of the neurons
 * @param guessError of always answering the mean, or the shares of the classes
 */
public record ValidationSums(int agents, double error, double halfError, double guessError) {

  /** Values in an upload: 1, the three errors, and 0 unless the agent abstains. */
  public static final int LENGTH = 5;

  /** The largest error of one person: a number that is off by three standard deviations. */
  public static final double CAP = 9;

  /** Errors are rounded to this step. Further digits would help only an attacker. */
  private static final double STEP = 0x1p-10;

  /** The largest pad, in steps. A float holds each of them exactly. */
  private static final int PAD_STEPS = 1 << 24;

  /** What an agent adds to the secure sum. */
  public static float[] upload(double error, double halfError, double guessError) {
    return new float[] {1, rounded(error), rounded(halfError), rounded(guessError), 0};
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
            && sum[3] > 0
            && IntStream.rangeClosed(1, 3).allMatch(i -> sum[i] >= 0 && sum[i] <= CAP * agents);
    return isPossible
        ? Optional.of(
            new ValidationSums((int) agents, sum[1] / agents, sum[2] / agents, sum[3] / agents))
        : Optional.empty();
  }

  /**
   * Whether the same agents and rows seem to be behind both, so that their errors are comparable.
   */
  public boolean hasRowsOf(ValidationSums other) {
    return agents == other.agents && guessError == other.guessError;
  }

  /** The error on a scale where 0 is perfect, and 1 is guessing. */
  public double relativeError() {
    return error / guessError;
  }

  /** By how much the second half of the neurons lowers the {@link #relativeError}. */
  public double lead() {
    return (halfError - error) / guessError;
  }
}
