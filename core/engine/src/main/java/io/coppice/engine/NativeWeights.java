package io.coppice.engine;

import io.coppice.engine.kernels.GradientTarget;
import io.coppice.engine.kernels.Kernels;
import java.util.Arrays;

/**
 * Computes a dense convolution with three matrix products in ND4J. With the weights W, the unfolded
 * input X and the output gradient G, they are the output {@code W X}, the input gradient {@code W^T
 * G} and the weight gradient {@code G X^T}. A linear layer is a convolution of one pixel.
 */
final class NativeWeights extends DenseWeights {

  private final Window window;
  private final MatrixView matrix = MatrixView.of(weights, rows, columns);
  private final ConvolutionInput input;
  private final MatrixView unfolded;

  /** Null if no input gradient is needed, because no earlier layer has trainable parameters. */
  private final ConvolutionInput inputGradient;

  private final MatrixView unfoldedGradient;

  /** The weight gradient of the last step. Null in a network for inference only. */
  private final float[] gradient;

  /**
   * Each weight's gradients or squared gradients, summed over steps. Null until some are collected.
   */
  private float[] sums;

  NativeWeights(WeightedLayer layer, Window window) {
    super(layer, window.weightsAnOutput(), window.weightsAnOutput());
    this.window = window;
    this.gradient = layer.isTraining() ? new float[weights.length] : null;
    this.input = new ConvolutionInput(layer.in, window, window.strided());
    this.unfolded = input.unfolded(layer.out);
    FeatureMaps to = layer.inGradient();
    // The padding gets a gradient, too, which must not end up in the margin of the maps.
    boolean copied = window.strided() || !window.margin().equals(Margin.NONE);
    this.inputGradient = to == null ? null : new ConvolutionInput(to, window, copied);
    this.unfoldedGradient = to == null ? null : inputGradient.unfolded(layer.out);
  }

  /** The gradient of all weights, as {@code [output][weight of that output]}. */
  static NativeProduct weightGradient(WeightedLayer layer, MatrixView unfoldedInput) {
    return new NativeProduct(MatrixView.of(layer.outGradient()), false, unfoldedInput, true);
  }

  @Override
  public void forward(float[] bias) {
    input.read();
    FeatureMaps out = layer.out;
    Cores.forEachChannel(out, c -> out.fill(c, bias[c]));
    new NativeProduct(matrix, false, unfolded, false)
        .compute(MatrixView.of(out).adder(layer.kernels()));
  }

  @Override
  public void backward(Collect collect) {
    Kernels now = layer.kernels();
    if (inputGradient != null) {
      Arrays.fill(inputGradient.values(), 0f);
      new NativeProduct(matrix, true, MatrixView.of(layer.outGradient()), false)
          .computeByRows(window.pixels(), unfoldedGradient.adder(now));
      inputGradient.write();
    }
    if (collect != Collect.NOTHING && sums == null) {
      sums = new float[weights.length];
    }
    weightGradient(layer, unfolded)
        .compute(
            (row, column, values, length) ->
                take(row * columns + column, values, length, collect, now));
  }

  private void take(int from, float[] values, int length, Collect collect, Kernels now) {
    System.arraycopy(values, 0, gradient, from, length);
    zeroPruned(gradient, from, length);
    if (collect == Collect.ACTIVE_SQUARES) {
      for (int i = 0; i < length; i++) {
        values[i] *= values[i];
      }
    }
    if (collect != Collect.NOTHING) {
      now.add(1, values, 0, sums, from, length);
    }
  }

  @Override
  public double squaredGradientNorm() {
    return layer.kernels().squaredNorm(gradient, 0, gradient.length);
  }

  @Override
  public void step(float rate) {
    descend(gradient, rate);
  }

  @Override
  public void forgetGradients() {
    sums = null;
  }

  @Override
  public void addGradients(GradientTarget target, int offset) {
    if (sums != null) {
      target.add(offset, sums);
    }
  }
}
