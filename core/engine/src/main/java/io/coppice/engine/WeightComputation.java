package io.coppice.engine;

import io.coppice.engine.kernels.GradientTarget;
import java.util.BitSet;

/** One way to compute with a layer's weight. Arrays of parameters are in layout order. */
interface WeightComputation {

  /**
   * Sets which weights are active.
   *
   * @param active in row-major order; null: all
   */
  void prune(BitSet active);

  /** Takes the values of the active weights. */
  void load(float[] parameters, int offset);

  /** Writes the active weights' values to their places. */
  void store(float[] parameters, int offset);

  /** As {@link Layer#delta}, for the weight. */
  int delta(float[] model, int offset, float[] active, int at);

  void forward(float[] bias);

  /** {@link Layer#backward} without the bias. */
  void backward(Collect collect);

  /** As {@link Layer#squaredGradientNorm}, for the weight. */
  double squaredGradientNorm();

  /** As {@link Layer#step}, for the weight. */
  void step(float rate);

  /** As {@link Layer#forgetGradients}, for the weight. */
  void forgetGradients();

  /** As {@link Layer#addGradients}, for the weight. */
  void addGradients(GradientTarget target, int offset);
}
