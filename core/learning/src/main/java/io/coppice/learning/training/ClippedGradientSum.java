package io.coppice.learning.training;

import io.coppice.common.model.Mask;
import io.coppice.data.Dataset;
import io.coppice.pruning.CompactStack;
import java.util.Arrays;
import java.util.List;
import java.util.Optional;

/**
 * An agent's part of a round with differential privacy: minus the sum of the gradients of all
 * records, each cut to length 1. Whatever the network does, a record adds at most that length.
 *
 * @param numbers of the active parameters. They are whole, because a sum of floats would let one
 *     record change how the others are rounded
 * @param leftOut records whose gradient is not a number
 */
@SuppressWarnings("ArrayRecordComponent") // the vector of a model: handed over, never compared
public record ClippedGradientSum(long[] numbers, int leftOut) {

  /** More than all rounding errors of the length, and of the noise that it is compared with. */
  private static final double MARGIN = 1 - 1e-6;

  /**
   * @param trainer for batches of one sample
   * @param sensitivity the number that stands for length 1, at most 2^30
   */
  public static ClippedGradientSum of(
      LocalTrainer trainer, Dataset data, float[] model, Mask mask, double sensitivity) {
    return of(trainer, data, model, mask, sensitivity, (_, _) -> 1);
  }

  /**
   * Creates a sum in which a sample's gradient gets the length of its error, relative to the
   * largest error that any label would give it. A record adds the mean of its samples.
   *
   * <p>Clipping shortens the gradients of mistakes most, so it undoes class weights and makes a
   * model overconfident. Here the factor does not depend on the label, so neither happens.
   *
   * @param trainer with softmax or squared error
   * @param classWeights empty if all are equal
   */
  public static ClippedGradientSum byError(
      LocalTrainer trainer,
      Dataset data,
      float[] model,
      Mask mask,
      double sensitivity,
      List<Double> classWeights) {
    Scaling scaling =
        (change, samples) -> {
          double squares = squares(change);
          double length = trainer.relativeError(classWeights) / samples;
          return squares == 0 ? 0 : (float) (length / Math.sqrt(squares));
        };
    return of(trainer, data, model, mask, sensitivity, scaling);
  }

  /** The factor on the step of one of a record's samples. */
  private interface Scaling {
    float of(float[] change, int samples);
  }

  private static ClippedGradientSum of(
      LocalTrainer trainer,
      Dataset data,
      float[] model,
      Mask mask,
      double sensitivity,
      Scaling scaling) {
    // Cut units have no gradient, so the vectors leave them out. All records share these vectors:
    // collecting one for each took longer than the training.
    Optional<CompactStack> compact = trainer.prepareSteps(data, model, mask);
    Mask active = compact.map(CompactStack::mask).orElse(mask);
    float[] before = active.appliedTo(compact.map(left -> left.parameters(model)).orElse(model));
    float[] after = before.clone();
    float[] change = new float[before.length];
    float[] step = new float[before.length];
    // Samples without a known label are computed, too. Otherwise the time would count a class.
    float[] discarded = new float[before.length];
    long[] numbers = new long[before.length];
    int leftOut = 0;
    for (int[] samples : data.records()) {
      Arrays.fill(step, 0);
      for (int sample : samples) {
        trainer.step(data, sample, before, active, after);
        subtract(after, before, change);
        addScaled(
            change, scaling.of(change, samples.length), data.isKnown(sample) ? step : discarded);
      }
      leftOut += add(step, sensitivity, numbers) ? 0 : 1;
    }
    long[] sum = Arrays.stream(active.activeIndexes()).mapToLong(i -> numbers[i]).toArray();
    return new ClippedGradientSum(compact.map(left -> left.spread(sum)).orElse(sum), leftOut);
  }

  private static void subtract(float[] after, float[] before, float[] change) {
    for (int i = 0; i < change.length; i++) {
      change[i] = after[i] - before[i];
    }
  }

  private static void addScaled(float[] change, float factor, float[] step) {
    for (int i = 0; i < step.length; i++) {
      step[i] += factor * change[i];
    }
  }

  /** Adds four squares at a time, because each addition to the sum waits for the one before. */
  private static double squares(float[] values) {
    double sum = 0;
    int i = 0;
    for (; i < values.length - 3; i += 4) {
      sum +=
          (square(values[i]) + square(values[i + 1]))
              + (square(values[i + 2]) + square(values[i + 3]));
    }
    for (; i < values.length; i++) {
      sum += square(values[i]);
    }
    return sum;
  }

  private static double square(double value) {
    return value * value;
  }

  /** Clips the step of one record, and adds it. Returns false if it is not finite. */
  public static boolean add(float[] step, double sensitivity, long[] numbers) {
    double squares = squares(step);
    if (!Double.isFinite(squares)) {
      return false;
    }
    float scale = Math.nextDown((float) (MARGIN * sensitivity / Math.max(1, Math.sqrt(squares))));
    for (int i = 0; i < step.length; i++) {
      numbers[i] += (int) (step[i] * scale); // towards 0, so the vector never grows
    }
    return true;
  }
}
