package io.coppice.console.benchmark;

import static io.coppice.common.Preconditions.checkArgument;

import io.coppice.data.Dataset;
import io.coppice.learning.training.Predictor;
import java.util.function.DoubleConsumer;

/**
 * Runs a dense and a pruned predictor in turns on the same batches, so that other load affects both
 * alike.
 *
 * <p>Measures the wall-clock time from images to logits on one thread, because that is what users
 * wait for. Predicts every image once. If that gives too few batches, runs more only to time them.
 */
final class SideBySide {

  /**
   * How long to measure.
   *
   * @param warmUpSeconds before anything is timed, for the just-in-time compiler
   * @param batches number of timed batches to reach
   * @param mostSeconds maximum time for further batches after the first pass over the images
   */
  record Effort(double warmUpSeconds, int batches, double mostSeconds) {
    static final Effort USUAL = new Effort(1.5, 200, 4);
  }

  private final Dataset data;
  private final Predictor dense;
  private final Predictor pruned;
  private final int batch;
  private final Effort effort;
  private final DoubleConsumer progress;

  private final Side denseSide;
  private final Side prunedSide;
  private int turns;
  private float largestDifference;

  /**
   * @param data at least one batch of images
   * @param dense the dense predictor, with the same batch size as {@code pruned}
   * @param progress receives the fraction of finished images
   */
  SideBySide(
      Dataset data, Predictor dense, Predictor pruned, Effort effort, DoubleConsumer progress) {
    this.data = data;
    this.dense = dense;
    this.pruned = pruned;
    this.batch = dense.batch();
    this.effort = effort;
    this.progress = progress;
    this.denseSide = new Side(data);
    this.prunedSide = new Side(data);
    checkArgument(
        pruned.batch() == batch && data.size() >= batch,
        "Cannot compare batches of %d and %d on %d images.",
        batch,
        pruned.batch(),
        data.size());
  }

  /** Measures. Call it once. */
  Comparison run() {
    warmUp();
    for (int from = 0; from < data.size(); from += batch) {
      int count = Math.min(batch, data.size() - from);
      takeTurns(from, count, count == batch);
      denseSide.answer(dense, from, count);
      prunedSide.answer(pruned, from, count);
      compareLogits(count);
      progress.accept((double) (from + count) / data.size());
    }
    long end = System.nanoTime() + (long) (effort.mostSeconds() * 1e9);
    for (int from = 0;
        denseSide.batches() < effort.batches() && System.nanoTime() < end;
        from = next(from)) {
      takeTurns(from, batch, true);
    }
    return new Comparison(batch, denseSide, prunedSide, largestDifference);
  }

  private void warmUp() {
    long end = System.nanoTime() + (long) (effort.warmUpSeconds() * 1e9);
    int from = 0;
    do {
      takeTurns(from, batch, false);
      from = next(from);
    } while (System.nanoTime() < end);
  }

  /** The start of the next full batch. */
  private int next(int from) {
    return from + 2 * batch > data.size() ? 0 : from + batch;
  }

  /** The predictors take turns at going first, because the second finds the images in the cache. */
  private void takeTurns(int from, int count, boolean time) {
    dense.read(data, from, count);
    pruned.read(data, from, count);
    boolean denseFirst = turns++ % 2 == 0;
    long first = nanos(denseFirst ? dense : pruned);
    long second = nanos(denseFirst ? pruned : dense);
    if (time) {
      denseSide.time(denseFirst ? first : second);
      prunedSide.time(denseFirst ? second : first);
    }
  }

  private static long nanos(Predictor predictor) {
    long start = System.nanoTime();
    predictor.compute();
    return System.nanoTime() - start;
  }

  private void compareLogits(int count) {
    for (int i = 0; i < count; i++) {
      for (int c = 0; c < dense.classes(); c++) {
        float difference = Math.abs(dense.logit(i, c) - pruned.logit(i, c));
        largestDifference = Math.max(largestDifference, difference);
      }
    }
  }
}
