package io.coppice.console.benchmark;

import io.coppice.data.Dataset;
import io.coppice.learning.training.Predictor;
import java.util.ArrayList;
import java.util.List;
import java.util.OptionalDouble;
import java.util.function.IntToDoubleFunction;
import java.util.stream.IntStream;

/** The predictions and the wall-clock times of one way to compute a model. */
final class Side {

  private final Dataset data;
  private final float[] predicted;

  private final List<Long> nanos = new ArrayList<>();

  Side(Dataset data) {
    this.data = data;
    this.predicted = new float[data.size()];
  }

  /** Stores the predictions of a batch. */
  void answer(Predictor predictor, int from, int count) {
    for (int i = 0; i < count; i++) {
      if (predictsNumbers()) {
        predicted[from + i] = predictor.logit(i, 0);
      } else {
        predicted[from + i] = predictor.predicted(i);
      }
    }
  }

  /** The number of the class that the model predicts, or a scaled number. */
  float predicted(int image) {
    return predicted[image];
  }

  boolean predictsNumbers() {
    return data.target().isPresent();
  }

  /** Fraction of images with a correct prediction; empty if nobody knows their classes. */
  OptionalDouble accuracy() {
    return mean(i -> predicted[i] == data.label(i) ? 1 : 0);
  }

  /**
   * The mean distance of predicted numbers from the right ones, in the unit of the target; empty if
   * nobody knows these.
   */
  OptionalDouble error() {
    double deviation = data.target().orElseThrow().deviation();
    return mean(i -> deviation * Math.abs(predicted[i] - (double) data.targetValue(i)));
  }

  private OptionalDouble mean(IntToDoubleFunction figure) {
    return IntStream.range(0, predicted.length).filter(data::isKnown).mapToDouble(figure).average();
  }

  /** Number of images for which the other side predicts a different class. */
  int differing(Side other) {
    return (int)
        IntStream.range(0, predicted.length)
            .filter(i -> predicted[i] != other.predicted[i])
            .count();
  }

  void time(long batchNanos) {
    nanos.add(batchNanos);
  }

  /** Number of timed batches. */
  int batches() {
    return nanos.size();
  }

  /** A percentile of the times by nearest rank, in milliseconds. */
  double percentile(int percent) {
    int rank = Math.ceilDiv(percent * nanos.size(), 100);
    return nanos.stream().sorted().skip(rank - 1L).findFirst().orElseThrow() / 1e6;
  }

  /** The mean time, in milliseconds. */
  double mean() {
    return nanos.stream().mapToLong(Long::longValue).sum() / 1e6 / nanos.size();
  }
}
