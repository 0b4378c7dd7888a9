package io.coppice.learning.training;

import static org.assertj.core.api.Assertions.assertThat;

import com.sun.management.ThreadMXBean;
import io.coppice.common.model.Mask;
import io.coppice.common.model.RandomMask;
import io.coppice.common.model.Weights;
import io.coppice.common.random.SplitMix64;
import io.coppice.data.Dataset;
import io.coppice.engine.nn.Architecture;
import io.coppice.engine.nn.KaimingUniform;
import io.coppice.engine.nn.LayerSpec;
import io.coppice.engine.nn.LayerStack;
import io.coppice.engine.nn.Loss;
import io.coppice.engine.nn.Shape;
import java.lang.management.ManagementFactory;
import java.util.Arrays;
import java.util.List;
import java.util.function.Supplier;
import org.junit.jupiter.api.Test;

class SparseMemoryTest {

  private static final ThreadMXBean THREADS = (ThreadMXBean) ManagementFactory.getThreadMXBean();

  /** The dense weights would take 34 MB in the second convolution, and 400 MB after it. */
  @Test
  void aVerySparseModelAllocatesNothingOfTheDenseSize() {
    List<LayerSpec> layers =
        List.of(
            new LayerSpec.Convolution("conv1", 1000, 1, 0, KaimingUniform.DEFAULT),
            new LayerSpec.Relu(),
            new LayerSpec.Convolution("conv2", 940, 3, 1, KaimingUniform.DEFAULT),
            new LayerSpec.Relu(),
            new LayerSpec.Flatten(),
            new LayerSpec.Linear("wide", 1400, KaimingUniform.DEFAULT),
            new LayerSpec.Relu(),
            new LayerSpec.Linear("head", 2, KaimingUniform.DEFAULT));
    Architecture network =
        new Architecture("wide", new LayerStack(new Shape(1, 9, 9), layers), null);
    Mask empty = Mask.empty(network.layout());
    int[] counts = {1000, 2000, 4000, 2000};
    Weights model =
        Weights.zeros(
            RandomMask.grown(empty, counts, empty, new int[] {0, 1, 2, 3}, new SplitMix64(1)));
    Arrays.fill(model.values(), 0.1f);
    Dataset data = CostProfiler.randomSamples(network, 1);
    Loss loss = Loss.SOFTMAX_CROSS_ENTROPY;
    Supplier<LocalTrainer> trainer =
        () -> new LocalTrainer(network, loss, 1, LocalTrainer.DEFAULT_MAX_NORM);

    assertIsSmall(
        () -> trainer.get().train(data, new int[1], 1, model, 0.1, null).decayed(model, 0.1));
    assertIsSmall(() -> ClippedGradientSum.of(trainer.get(), data, model, 100));
    assertIsSmall(() -> new Evaluator(network, loss).evaluate(model, data));
    assertIsSmall(() -> new Predictor(network, loss, model, 1).outputs(data));
  }

  private static void assertIsSmall(Runnable work) {
    work.run(); // loads classes
    long before = THREADS.getCurrentThreadAllocatedBytes();
    work.run();
    assertThat(THREADS.getCurrentThreadAllocatedBytes() - before).isLessThan(30L << 20);
  }
}
