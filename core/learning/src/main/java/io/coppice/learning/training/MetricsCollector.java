package io.coppice.learning.training;

import io.coppice.data.Dataset;
import io.coppice.data.Target;
import java.util.Arrays;
import java.util.List;
import java.util.OptionalDouble;

/** Accumulates {@link Metrics}, sample by sample. */
interface MetricsCollector {

  /**
   * Adds the network's outputs for the next sample.
   *
   * @param outputs holds the sample's values from {@code offset} on
   * @param wanted the index of the true class, or the standardised target
   */
  void add(float[] outputs, int offset, float wanted);

  Metrics metrics();

  /** Creates a collector for this many samples that are drawn from the data. */
  static MetricsCollector of(Dataset data, int samples, int outputs) {
    return data.target()
        .<MetricsCollector>map(Numbers::new)
        .orElseGet(() -> new Classes(outputs, samples));
  }

  /** Collects the metrics of a classifier. */
  final class Classes implements MetricsCollector {
    private final int[] samples;
    private final int[] predicted;
    private final int[] correct;

    /**
     * For the AUC of two classes: each sample's logit difference as a sortable integer, with its
     * label in the lowest bit.
     */
    private final long[] ranked;

    private int size;

    Classes(int classes, int capacity) {
      samples = new int[classes];
      predicted = new int[classes];
      correct = new int[classes];
      ranked = new long[classes == 2 ? capacity : 0];
    }

    @Override
    public void add(float[] logits, int offset, float wanted) {
      int label = (int) wanted;
      int answer = LabelledBatch.highest(logits, offset, samples.length);
      samples[label]++;
      predicted[answer]++;
      correct[label] += answer == label ? 1 : 0;
      if (ranked.length > 0) {
        ranked[size++] = sortable(logits[offset + 1] - logits[offset]) << 1 | label;
      }
    }

    /** Maps a float to an integer that sorts in the same order. */
    private static long sortable(float value) {
      int bits = Float.floatToIntBits(value + 0f); // +0 and -0 are equal
      return bits < 0 ? bits ^ Integer.MAX_VALUE : bits;
    }

    @Override
    public ClassMetrics metrics() {
      return new ClassMetrics(list(samples), list(predicted), list(correct), auc());
    }

    private static List<Integer> list(int[] counts) {
      return Arrays.stream(counts).boxed().toList();
    }

    /**
     * The share of positive-negative pairs in which the positive sample scores higher; ties count
     * half.
     */
    OptionalDouble auc() {
      if (ranked.length == 0 || samples[0] == 0 || samples[1] == 0) {
        return OptionalDouble.empty();
      }
      Arrays.sort(ranked, 0, size);
      double ordered = 0;
      long lower = 0;
      for (int from = 0, to; from < size; from = to) {
        long[] tied = new long[2];
        for (to = from; to < size && ranked[to] >> 1 == ranked[from] >> 1; to++) {
          tied[(int) (ranked[to] & 1)]++;
        }
        ordered += tied[1] * (lower + tied[0] / 2.0);
        lower += tied[0];
      }
      return OptionalDouble.of(ordered / ((double) samples[0] * samples[1]));
    }
  }

  /** Collects the metrics of a regression. */
  final class Numbers implements MetricsCollector {
    private final double deviation;
    private final double[] sums = new double[5];
    private int size;

    Numbers(Target target) {
      deviation = target.deviation();
    }

    @Override
    public void add(float[] outputs, int offset, float wanted) {
      double error = deviation * (outputs[offset] - (double) wanted);
      double distance = deviation * wanted;
      sums[0] += Math.abs(error);
      sums[1] += Math.abs(distance);
      sums[2] += error * error;
      sums[3] += distance;
      sums[4] += distance * distance;
      size++;
    }

    @Override
    public NumberMetrics metrics() {
      return new NumberMetrics(
          sums[0] / size, sums[1] / size, sums[2] / size, sums[3] / size, sums[4] / size);
    }
  }
}
