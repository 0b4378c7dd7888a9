package io.coppice.run.model;

import io.coppice.common.Diagnostic;
import io.coppice.common.model.Mask;
import io.coppice.protocol.RunDefinition;
import io.coppice.run.TrainingPlan;
import io.coppice.run.Values;
import io.coppice.schemas.LocalTraining;
import io.coppice.schemas.LongSums;
import java.util.Arrays;
import java.util.List;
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

  /**
   * Running statistics may change by this multiple of their norm, because variances grow with the
   * square of the weights.
   */
  private static final double MAX_STATISTICS = 50;

  private final TrainingPlan run;

  /** Euclidean norm; 0 while it is unknown. */
  private float usual;

  /**
   * The first length that counted; 0 before. It serves only the warning, so checkpoints lack it.
   */
  private double reference;

  private int grownIn;
  private long grownTimes;

  LengthLimit(TrainingPlan run) {
    this.run = run;
  }

  /**
   * Takes the next aggregate, and returns whether the model must stay as it is.
   *
   * @param model all parameters before the round
   */
  boolean skips(int round, Values aggregate, Mask mask, float[] model) {
    if (!run.skipsLongSums()
        || RunDefinition.isInitialPruning(round)
        || round >= run.trainingRounds()) {
      return false;
    }
    Norms sum = Norms.of(aggregate.floats(), mask.spans());
    Norms size =
        Norms.of(
            model,
            run.layout().tensors().stream()
                .map(t -> new Mask.Span(t, t.offset(), t.size()))
                .toList());
    LocalTraining training = run.definition().getTraining();
    double path = training.getLearningRate() * training.getLocalSteps();
    boolean isTrusted = training.getLongSums() == LongSums.SKIP_LATER && usual == 0;
    // An own loop may warm up, or restart its schedule. So a sum may always be as long as the
    // model.
    // The second sum may be longer still, because a warm-up often starts at a rate near 0.
    boolean isOwnLoop = run.allowsOwnLoops();
    double least = isOwnLoop ? size.learned / MAX : MIN_GRADIENT * path;
    double expected =
        usual == 0 ? path : Math.max(usual, isOwnLoop && round == 1 ? size.learned : least);
    // The second limit also grows with the expected length, so that it doubles after a skip.
    boolean skips =
        !isTrusted
            && (sum.learned > MAX * expected
                || sum.statistics * least > MAX_STATISTICS * (size.statistics + 1) * expected);
    usual = (float) (skips ? 2 * expected : Math.max(sum.learned, FADING * usual));
    if (!skips && sum.learned > 0) {
      watchGrowth(round, Math.max(sum.learned, least));
    }
    if (run.newMaskAfter(round) && !isOwnLoop) {
      // With a new mask after every round, trusting each mask's first sum would trust all of them.
      boolean staysOn = training.getLongSums() == LongSums.SKIP || run.decisions().every() == 1;
      usual = staysOn ? (float) Math.max(usual, path) : 0;
      reference = Math.max(reference, path); // pruning makes honest gradients large again
    }
    return skips;
  }

  /**
   * The Euclidean norms of a vector's two parts. Large running statistics must not hide a bad
   * update.
   */
  private record Norms(double learned, double statistics) {
    static Norms of(float[] values, List<Mask.Span> spans) {
      return new Norms(norm(values, spans, true), norm(values, spans, false));
    }

    private static double norm(float[] values, List<Mask.Span> spans, boolean isLearned) {
      double squares = 0;
      for (Mask.Span span : spans) {
        if (span.tensor().role().learned() == isLearned) {
          for (int i = span.from(); i < span.to(); i++) {
            squares += (double) values[i] * values[i];
          }
        }
      }
      return Math.sqrt(squares);
    }
  }

  private void watchGrowth(int round, double length) {
    if (reference == 0) {
      reference = length;
    } else if (grownTimes == 0 && length > SUSPICIOUS_GROWTH * reference) {
      grownIn = round;
      grownTimes = Math.round(length / reference);
    }
  }

  /** Names the first sum that counted although it was far longer than those at the start. */
  Optional<Diagnostic> warning() {
    return grownTimes == 0
        ? Optional.empty()
        : Optional.of(
            Diagnostic.warning(
                "growing-sums",
                "The sum of round %d is %d times as long as the first ones: somebody may send wrong updates.",
                grownIn,
                grownTimes));
  }

  ModelFold.Growth growth() {
    return new ModelFold.Growth(reference, grownIn, grownTimes);
  }

  void restoreGrowth(ModelFold.Growth growth) {
    reference = growth.reference();
    grownIn = growth.round();
    grownTimes = growth.times();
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
