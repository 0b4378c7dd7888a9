package io.coppice.learning.training;

import io.coppice.common.model.Weights;
import io.coppice.data.Dataset;
import io.coppice.engine.CpuClock;
import io.coppice.engine.nn.Architecture;
import io.coppice.engine.nn.Loss;
import java.util.function.IntToDoubleFunction;
import java.util.stream.IntStream;

/** Measures how long one training step takes, without the setup that a round needs once. */
public final class StepTime {

  private static final int MORE_STEPS = 3;

  /**
   * The measuring time. It is long enough for the JIT compiler to compile the kernels, which are
   * far slower until then.
   */
  private static final long NANOS = 750_000_000L;

  private StepTime() {}

  /**
   * Milliseconds of a step.
   *
   * @param batch samples of a step
   */
  public static double millis(Architecture architecture, Loss loss, int batch, Weights model) {
    Dataset samples = CostProfiler.randomSamples(architecture, batch);
    LocalTrainer trainer = new LocalTrainer(architecture, loss, batch);
    IntToDoubleFunction time =
        steps -> {
          int[] indices = IntStream.range(0, steps * batch).map(i -> i % batch).toArray();
          long start = CpuClock.nanos();
          trainer.train(samples, indices, steps, model, 0, null);
          return (CpuClock.nanos() - start) / 1e6;
        };
    // The least of several times, because disturbances only add time.
    double one = time.applyAsDouble(1); // loads classes
    double more = Double.POSITIVE_INFINITY;
    long end = System.nanoTime() + NANOS;
    do {
      one = Math.min(one, time.applyAsDouble(1));
      more = Math.min(more, time.applyAsDouble(MORE_STEPS));
    } while (System.nanoTime() < end);
    return Math.max(0, more - one) / (MORE_STEPS - 1);
  }
}
