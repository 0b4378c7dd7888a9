package io.coppice.engine;

import io.coppice.common.model.Mask;
import io.coppice.engine.kernels.GradientTarget;
import java.util.Arrays;

/** What normalisations have in common: tensors of one size, first a scale, then a bias. */
abstract class NormLayer extends Layer {

  /** In layout order. They lie side by side, from {@link #offset} on. */
  private final float[][] tensors;

  private final int offset;

  /** Sums of the gradients over the steps of a round. */
  private final float[] scaleGradients;

  private final float[] biasGradients;

  /**
   * @param offset of the layer's first parameter
   * @param count number of tensors, at least 2
   * @param size values of a tensor
   */
  NormLayer(FeatureMaps in, FeatureMaps out, int offset, int count, int size) {
    super(in, out);
    this.offset = offset;
    this.tensors = new float[count][size];
    this.scaleGradients = new float[size];
    this.biasGradients = new float[size];
  }

  /** One of the tensors, to be read and changed in place. */
  final float[] tensor(int number) {
    return tensors[number];
  }

  @Override
  final void load(float[] model, Mask mask) {
    int from = offset;
    for (float[] tensor : tensors) {
      System.arraycopy(model, from, tensor, 0, tensor.length);
      from += tensor.length;
    }
  }

  @Override
  final void store(float[] model) {
    store(model, offset);
  }

  private int store(float[] target, int at) {
    int next = at;
    for (float[] tensor : tensors) {
      System.arraycopy(tensor, 0, target, next, tensor.length);
      next += tensor.length;
    }
    return next;
  }

  @Override
  final int delta(float[] model, float[] active, int at) {
    int end = store(active, at);
    for (int i = at; i < end; i++) {
      active[i] -= model[offset + i - at];
    }
    return end;
  }

  /** A step of SGD on one scale and its bias. */
  final void learn(int index, float byScale, float byBias, TrainingStep step) {
    tensors[0][index] -= step.learningRate() * byScale;
    tensors[1][index] -= step.learningRate() * byBias;
    scaleGradients[index] += step.summand(byScale);
    biasGradients[index] += step.summand(byBias);
  }

  @Override
  final void forgetGradients() {
    Arrays.fill(scaleGradients, 0f);
    Arrays.fill(biasGradients, 0f);
  }

  /** Only scale and bias have gradients. */
  @Override
  final void addGradients(GradientTarget target) {
    target.add(offset, scaleGradients);
    target.add(offset + scaleGradients.length, biasGradients);
    forgetGradients();
  }
}
