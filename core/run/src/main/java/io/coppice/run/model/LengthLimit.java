package io.coppice.run.model;

import io.coppice.common.Diagnostic;
import io.coppice.protocol.RunDefinition;
import io.coppice.run.TrainingPlan;
import io.coppice.run.Values;
import io.coppice.schemas.LocalTraining;
import io.coppice.schemas.LongSums;
import java.util.Arrays;
import java.util.Optional;

/**
 * Finds aggregates that are far longer than those before. In a private run, nothing else can stop a
 * single bad update.
 */
/*
 * All readers must decide alike, so docs/log-format.md#long-sums fixes the arithmetic. The limit
 * doubles with each skipped round. So honest sums that have grown are soon taken again, and no
 * definition can hold the model still in order to average many sums of it.
 */
final class LengthLimit {

  /** Times the usual length. Honest sums jump by up to three, when a network begins to learn. */
  private static final double MAX = 5;

  /** The usual length shrinks slowly, because one short sum says little about the next. */
  private static final double FADING = 0.8;

  /** Late in a run, one hard sample multiplies a tiny sum. Such sums do no harm. */
  private static final double MIN_GRADIENT = 0.1;

  /** Times the first length. Three jumps just below the limit exceed it. */
  private static final double SUSPICIOUS_GROWTH = 30;

  private final TrainingPlan run;

  /** Euclidean norm; 0 while it is unknown. */
  private float usual;

  /**
   * The first length that counted; 0 before. It serves only the warning, so checkpoints lack it.
   */
  private double reference;

  private Optional<Diagnostic> warning = Optional.empty();

  LengthLimit(TrainingPlan run) {
    this.run = run;
  }

  /** Takes the next aggregate, and returns whether the model must stay as it is. */
  boolean skips(int round, Values aggregate) {
    if (!run.skipsLongSums()
        || RunDefinition.isInitialPruning(round)
        || round >= run.trainingRounds()) {
      return false;
    }
    double squares = 0;
    for (double value : aggregate.floats()) {
      squares += value * value;
    }
    double length = Math.sqrt(squares);
    LocalTraining training = run.definition().getTraining();
    double path = training.getLearningRate() * training.getLocalSteps();
    double first = training.getLongSums() == LongSums.SKIP ? path : length;
    double expected = usual == 0 ? first : Math.max(usual, MIN_GRADIENT * path);
    boolean skips = length > MAX * expected;
    usual = (float) (skips ? 2 * expected : Math.max(length, FADING * usual));
    if (!skips && length > 0) {
      watchGrowth(round, Math.max(length, MIN_GRADIENT * path));
    }
    if (run.newMaskAfter(round)) {

      usual = training.getLongSums() == LongSums.SKIP ? (float) Math.max(usual, path) : 0;
      reference = Math.max(reference, path); // pruning makes honest gradients large again
    }
    return skips;
  }

  private void watchGrowth(int round, double length) {
    if (reference == 0) {
      reference = length;
    } else if (warning.isEmpty() && length > SUSPICIOUS_GROWTH * reference) {
      warning =
          Optional.of(
              Diagnostic.warning(
                  "growing-sums",
                  "The sum of round %d is %d times as long as the first ones: somebody may send wrong updates.",
                  round,
                  Math.round(length / reference)));
    }
  }

  /** Names the first sum that counted although it was far longer than those at the start. */
  Optional<Diagnostic> warning() {
    return warning;
  }

  /** Appends what it remembers to the checkpoint that a round starts from. */
  float[] checkpoint(int round, float[] values) {
    if (!run.skipsLongSums() || round <= 0) {
      return values;
    }
    float[] all = Arrays.copyOf(values, values.length + 1);
    all[values.length] = usual;
    return all;
  }

  /** Resumes from a {@link #checkpoint}, and returns the other values. */
  float[] restore(int round, float[] all) {
    if (!run.skipsLongSums() || round <= 0) {
      return all;
    }
    usual = all[all.length - 1];
    return Arrays.copyOf(all, all.length - 1);
  }
}
