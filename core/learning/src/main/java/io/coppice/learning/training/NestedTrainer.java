package io.coppice.learning.training;

import io.coppice.data.Dataset;
import io.coppice.engine.Collect;
import io.coppice.engine.KernelPolicy;
import io.coppice.engine.Network;
import io.coppice.engine.nn.Architecture;
import io.coppice.engine.nn.Loss;
import io.coppice.pruning.CompactStack;
import io.coppice.pruning.UnitMasks;
import java.util.function.BooleanSupplier;

/**
 * SGD with clipped gradients on the first neurons of each hidden layer. On request, every third
 * step trains only the first half of them, so that this half is a trained network, too (ordered
 * dropout: Horváth et al., "FjORD", 2021). Not thread-safe.
 */
public final class NestedTrainer {

  /**
   * The largest Euclidean norm of a step's gradient. Without it, large learning rates can diverge.
   */
  public static final double MAX_GRADIENT = 2;

  private static final int HALF_EVERY = 3;

  private final int width;
  private final int batchSize;
  private final Part whole;
  private final Part half;

  /**
   * @param width neurons in each hidden layer, at least 2
   * @param batchSize samples per step, at least 1
   */
  public NestedTrainer(Architecture architecture, Loss loss, int width, int batchSize) {
    this.width = width;
    this.batchSize = batchSize;
    this.whole = new Part(architecture, loss, width);
    this.half = new Part(whole.architecture, loss, width / 2);
  }

  public int width() {
    return width;
  }

  /**
   * Takes one step for each batch.
   *
   * @param samples indices into {@code data}, batch after batch
   * @param model all parameters, in layout order. Not changed
   * @param hasTime asked before every step but the first
   * @return the change of the parameters that {@link UnitMasks#ofWidth} leaves active
   */
  public LocalUpdate train(
      Dataset data,
      int[] samples,
      float[] model,
      double learningRate,
      boolean trainsHalf,
      BooleanSupplier hasTime) {
    float[] start = whole.stack.parameters(model);
    float[] trained = start.clone();
    double lossSum = 0;
    int done = 0;
    for (; done == 0 || (done * batchSize < samples.length && hasTime.getAsBoolean()); done++) {
      if (trainsHalf && done % HALF_EVERY == 1) {
        float[] inner = half.stack.parameters(trained);
        lossSum += half.step(data, samples, done * batchSize, learningRate, inner);
        half.stack.store(inner, trained);
      } else {
        lossSum += whole.step(data, samples, done * batchSize, learningRate, trained);
      }
    }
    for (int i = 0; i < trained.length; i++) {
      trained[i] -= start[i];
    }
    return new LocalUpdate(whole.stack.spread(trained), lossSum / done / batchSize, done);
  }

  /** The errors of the model, or of its first half, as {@link CappedError#of} returns them. */
  public double[] errors(float[] model, boolean ofHalf, Dataset data, double cap) {
    float[] active = whole.stack.parameters(model);
    Part part = ofHalf ? half : whole;
    return new CappedError(part.architecture, part.loss, cap)
        .of(ofHalf ? half.stack.parameters(active) : active, part.stack.mask(), data);
  }

  /** The first neurons of a wider network, as a dense one. */
  private final class Part {
    private final CompactStack stack;
    private final Architecture architecture;
    private final Loss loss;
    private final Network network;
    private final LabelledBatch batch;
    private final float[] stepped;

    Part(Architecture wider, Loss loss, int neurons) {
      this.loss = loss;
      stack = CompactStack.of(wider.stack(), UnitMasks.ofWidth(wider.stack(), neurons));
      architecture = new Architecture(wider.network(), stack.stack(), null);
      network = Network.forTraining(stack.stack(), batchSize, KernelPolicy.DEFAULT);
      batch = new LabelledBatch(architecture, network, loss);
      stepped = new float[network.layout().size()];
    }

    /** Changes the parameters in place, and returns the batch's summed loss. */
    double step(Dataset data, int[] samples, int from, double rate, float[] parameters) {
      network.load(parameters, stack.mask());
      batch.forward(data, samples, from);
      network.train(batch.logitGradient(), (float) rate, Collect.NOTHING);
      // The engine never writes a gradient down, so the step itself is measured and shortened.
      network.store(stepped);
      float squares = 0;
      for (int i = 0; i < stepped.length; i++) {
        stepped[i] -= parameters[i];
        squares += stepped[i] * stepped[i];
      }
      double limit = MAX_GRADIENT * rate;
      float factor = squares > limit * limit ? (float) (limit / Math.sqrt(squares)) : 1;
      for (int i = 0; i < stepped.length; i++) {
        parameters[i] += factor * stepped[i];
      }
      return batch.lossSum();
    }
  }
}
