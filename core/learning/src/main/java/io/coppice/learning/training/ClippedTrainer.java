package io.coppice.learning.training;

import io.coppice.common.model.Mask;
import io.coppice.data.Dataset;
import io.coppice.engine.Collect;
import io.coppice.engine.KernelPolicy;
import io.coppice.engine.Network;
import io.coppice.engine.kernels.GradientTarget;
import io.coppice.engine.nn.Architecture;
import io.coppice.engine.nn.Loss;
import java.util.function.BooleanSupplier;

/**
 * SGD with clipped gradients, which allows large learning rates. Each step copies all parameters,
 * so it suits only small networks. Not thread-safe.
 */
public final class ClippedTrainer {

  /** The largest Euclidean norm of a step's gradient over the active parameters. */
  public static final double MAX_GRADIENT = 2;

  private final Network network;
  private final LabelledBatch batch;

  /**
   * @param batchSize samples per step, at least 1
   */
  public ClippedTrainer(Architecture architecture, Loss loss, int batchSize) {
    network =
        Network.forTraining(architecture.stack(), batchSize, KernelPolicy.of(architecture.stack()));
    batch = new LabelledBatch(architecture, network, loss);
  }

  /**
   * Takes one step for each batch.
   *
   * @param samples indices into {@code data}, batch after batch
   * @param model all parameters, in layout order. Not changed
   * @param importance an accumulator for all parameters in layout order; null if not needed. It is
   *     increased by the square of the summed clipped gradients, times the number of samples
   * @param hasTime asked before every step but the first; false ends the training
   */
  public LocalUpdate train(
      Dataset data,
      int[] samples,
      float[] model,
      Mask mask,
      double learningRate,
      float[] importance,
      BooleanSupplier hasTime) {
    float[] trained = model.clone();
    float[] stepped = model.clone();
    float[] gradients = new float[model.length];
    double lossSum = 0;
    int used = 0;
    do {
      network.load(trained, mask);
      batch.forward(data, samples, used);
      lossSum += batch.lossSum();
      network.train(
          batch.logitGradient(),
          (float) learningRate,
          importance == null ? Collect.NOTHING : Collect.GRADIENTS);
      // The engine applies a gradient without storing it, so we clip the resulting step instead.
      network.store(stepped);
      float share = moveTowards(stepped, MAX_GRADIENT * learningRate, trained);
      if (importance != null) {
        network.addGradients(new GradientTarget(gradients, false, share));
      }
      used += network.batch();
    } while (used < samples.length && hasTime.getAsBoolean());
    if (importance != null) {
      new GradientTarget(importance, true, used).add(0, gradients);
    }
    for (int i = 0; i < trained.length; i++) {
      trained[i] -= model[i];
    }
    return new LocalUpdate(mask.gather(trained), lossSum / used, used / network.batch());
  }

  /**
   * Moves the parameters towards a target by at most a distance, and returns the fraction of the
   * way that they moved.
   */
  private static float moveTowards(float[] target, double distance, float[] parameters) {
    float squares = 0;
    for (int i = 0; i < target.length; i++) {
      squares += (target[i] - parameters[i]) * (target[i] - parameters[i]);
    }
    float share = squares > distance * distance ? (float) (distance / Math.sqrt(squares)) : 1;
    for (int i = 0; i < target.length; i++) {
      parameters[i] += share * (target[i] - parameters[i]);
    }
    return share;
  }
}
