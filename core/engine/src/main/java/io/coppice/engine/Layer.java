package io.coppice.engine;

import io.coppice.common.model.Mask;
import io.coppice.engine.kernels.GradientTarget;
import java.util.Optional;

/** A layer of a {@link Network}, bound to the feature maps that it reads and writes. */
abstract class Layer {

  final FeatureMaps in;
  final FeatureMaps out;
  private FeatureMaps outGradient;
  private FeatureMaps inGradient;

  Layer(FeatureMaps in, FeatureMaps out) {
    this.in = in;
    this.out = out;
  }

  /** The output gradient. */
  final FeatureMaps outGradient() {
    return outGradient;
  }

  /** Takes the input gradient. Null if no earlier layer learns. */
  final FeatureMaps inGradient() {
    return inGradient;
  }

  /**
   * The form in which the layer needs its output gradient.
   *
   * @param following the form in which the next layer needs that output
   */
  Form gradientForm(Form following) {
    return following.tight() ? Form.TIGHT : Form.ROUNDED;
  }

  /** Prepares for training. */
  void connect(FeatureMaps byOutput, FeatureMaps byInput) {
    this.outGradient = byOutput;
    this.inGradient = byInput;
  }

  /**
   * Computes the output from the input.
   *
   * @param training whether a training step follows
   */
  abstract void forward(boolean training);

  /**
   * Computes the gradients of the parameters, and that of the input if it is needed. A layer that
   * does not learn is only called if it has an {@link #inGradient}.
   */
  abstract void backward(Collect collect);

  /** The sum of the active parameters' squared gradients in the last {@link #backward}. */
  double squaredGradientNorm() {
    return 0;
  }

  /** Moves each active parameter by {@code -rate} times its gradient, once per backward pass. */
  void step(float rate) {}

  /** Takes the parameters of a model. Until the next call only steps of SGD change them. */
  void load(float[] parameters, Mask mask) {}

  /** Writes the layer's active parameters to their places. */
  void store(float[] parameters) {}

  /**
   * Writes the difference between the layer's active parameters and a model's, in layout order.
   *
   * @param active takes the differences from index {@code at} on
   * @return the index after the last one
   */
  int delta(float[] model, float[] active, int at) {
    return at;
  }

  /** Forgets the gradients summed so far, for example after an interrupted round. */
  void forgetGradients() {}

  /** Adds the gradients summed so far to the target, and forgets them. */
  void addGradients(GradientTarget target) {}

  /** How it computes its weights; empty if they cannot be pruned. */
  Optional<Network.LayerChoice> choice(Mask mask) {
    return Optional.empty();
  }
}
