package io.coppice.run.model;

import io.coppice.run.TrainingPlan;
import io.coppice.schemas.LocalTraining;
import io.coppice.schemas.LongSums;
import java.util.Arrays;

/**
 * A fuse that skips aggregates which are far longer than those before. In a private run, nothing
 * else can stop a single bad update. Honest sums can trip it too, so a skip accuses nobody.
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

  /**
   * Running statistics may change by this multiple of their norm, because variances grow with the
   * square of the weights.
   */
  private static final double MAX_STATISTICS = 50;

  private final TrainingPlan run;

  /** Euclidean norm; 0 while it is unknown. */
  private float usual;

  LengthLimit(TrainingPlan run) {
    this.run = run;
  }

  /**
   * Takes the aggregate of the next training round, and returns whether the model must stay as it
   * is.
   *
   * @param model the norms of the model before the round
   */
  boolean skips(int round, Norms aggregate, Norms model) {
    if (!run.skipsLongSums()) {
      return false;
    }
    double length = aggregate.learned().norm();
    double size = model.learned().norm();
    LocalTraining training = run.definition().getTraining();
    double path = training.getLearningRate() * training.getLocalSteps();
    boolean isTrusted = training.getLongSums() == LongSums.SKIP_LATER && usual == 0;
    // An own loop may warm up, or restart its schedule, so a sum may always be as long as the
    // model. The second sum may be longer still, because a warm-up often starts at a rate near 0.
    boolean isOwnLoop = run.allowsOwnLoops();
    double least = isOwnLoop ? size / MAX : MIN_GRADIENT * path;
    double expected = usual == 0 ? path : Math.max(usual, isOwnLoop && round == 1 ? size : least);
    // The second limit also grows with the expected length, so that it doubles after a skip.
    boolean skips =
        !isTrusted
            && (length > MAX * expected
                || aggregate.statistics().norm() * least
                    > MAX_STATISTICS * (model.statistics().norm() + 1) * expected);
    // Many networks start on a plateau, so a tiny first sum must not replace the estimate at once.
    // A sum of zeros, as in a dropped round, says nothing about the next one.
    double before = usual == 0 && length > 0 && !isOwnLoop ? path : usual;
    usual = (float) (skips ? 2 * expected : Math.max(length, FADING * before));
    if (run.newMaskAfter(round) && !isOwnLoop) {
      // With a new mask after every round, trusting each mask's first sum would trust all of them.
      boolean staysOn = training.getLongSums() == LongSums.SKIP || run.decisions().every() == 1;
      usual = staysOn ? (float) Math.max(usual, path) : 0;
    }
    return skips;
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
