package io.coppice.engine;

import io.coppice.engine.kernels.Kernels;
import java.util.Arrays;

/**
 * Computes a convolution's input gradient with the patch method. Each output value adds its kernel,
 * times its gradient, to the patch of the input that it was computed from. A following ReLU or
 * max-pooling makes most of these gradients zero, and those are skipped.
 */
final class InputGradient {

  private final WeightedLayer layer;
  private final Window window;

  /** The weights as {@code [output][row][column][input]}, with zeros after every kernel row. */
  private final float[] weights;

  /**
   * The length of one kernel row over all input channels, and the distance between two rows, in
   * floats.
   */
  private final int rowLength;

  private final int kernelPitch;

  /**
   * The input gradient as {@code [sample][row][column][channel]}, including the input's padding.
   */
  private final float[] sums;

  private final int rowPitch;
  private final int samplePitch;

  /** For each non-zero gradient in one output row, the index of its kernel in {@link #weights}. */
  private final int[] starts;

  private final float[] gradients;
  private final int[] counts;

  InputGradient(WeightedLayer layer, Window window) {

    this.layer = layer;
    this.window = window;
    int inputs = window.inputs();
    this.rowLength = window.columns().size() * inputs;
    this.kernelPitch = Kernels.withSlack(rowLength);
    this.weights =
        new float[Math.multiplyExact(window.outputs() * window.rows().size(), kernelPitch)];
    this.rowPitch = window.columns().padded(layer.in.shape().width()) * inputs;
    // Threads compute different samples, so each sample needs its own slack.
    this.samplePitch = window.rows().padded(layer.in.shape().height()) * rowPitch + Kernels.SLACK;
    this.sums = new float[Math.multiplyExact(layer.in.samples(), samplePitch)];
    this.counts = new int[layer.out.shape().width() * layer.in.samples()];
    this.starts = new int[counts.length * window.outputs()];
    this.gradients = new float[starts.length];
  }

  /**
   * Writes the layer's input gradient.
   *
   * @param values all weights as {@code [output][input][row][column]}, zero where pruned
   */
  void compute(float[] values) {
    Cores.split(
        window.outputs(),
        (long) Cores.WORK_PER_VALUE * weights.length,
        (from, to) -> layOut(values, from, to));
    Cores.split(layer.in.samples(), layer.work(window.weights()), this::computeSamples);
    export();
  }

  private void computeSamples(int first, int end) {
    Arrays.fill(sums, first * samplePitch, end * samplePitch, 0f);
    for (int y = 0; y < layer.out.shape().height(); y++) {
      collect(y, first, end);
      add(y, first, end);
    }
  }

  private void layOut(float[] values, int first, int end) {
    int inputs = window.inputs();
    int next = first * window.weightsAnOutput();
    for (int output = first; output < end; output++) {
      for (int input = 0; input < inputs; input++) {
        for (int row = 0; row < window.rows().size(); row++) {
          int to = (output * window.rows().size() + row) * kernelPitch + input;
          for (int column = 0; column < window.columns().size(); column++) {
            weights[to + column * inputs] = values[next++];
          }
        }
      }
    }
  }

  /** Lists the non-zero gradients of output row y, for each pixel of a range of samples. */
  private void collect(int y, int first, int end) {
    FeatureMaps by = layer.outGradient();
    int width = layer.out.shape().width();
    int outputs = window.outputs();
    Arrays.fill(counts, first * width, end * width, 0);
    for (int output = 0; output < outputs; output++) {
      int row = by.row(output, y);
      for (int x = 0; x < width; x++) {
        for (int n = first; n < end; n++) {
          float gradient = by.values()[row + x * by.batch() + n];
          int pixel = n * width + x;
          int at = pixel * outputs + counts[pixel];
          starts[at] = output * window.rows().size() * kernelPitch;
          gradients[at] = gradient;
          counts[pixel] += NonZero.flag(gradient);
        }
      }
    }
  }

  private void add(int y, int first, int end) {
    Kernels now = layer.kernels();
    int width = layer.out.shape().width();
    int patchPitch = window.columns().stride() * window.inputs();
    for (int pixel = first * width; pixel < end * width; pixel++) {
      int from = pixel * window.outputs();
      int patch =
          pixel / width * samplePitch
              + y * window.rows().stride() * rowPitch
              + pixel % width * patchPitch;
      for (int row = 0; row < window.rows().size() && counts[pixel] > 0; row++) {
        now.addRuns(
            starts,
            gradients,
            from,
            from + counts[pixel],
            weights,
            row * kernelPitch,
            sums,
            patch + row * rowPitch,
            rowLength);
      }
    }
  }

  private void export() {
    FeatureMaps to = layer.inGradient();
    int inputs = window.inputs();
    int top = window.rows().before();
    int left = window.columns().before();
    for (int y = 0; y < to.shape().height(); y++) {
      for (int x = 0; x < to.shape().width(); x++) {
        int pixel = (y + top) * rowPitch + (x + left) * inputs;
        for (int channel = 0; channel < inputs; channel++) {
          int at = to.row(channel, y) + x * to.batch();
          for (int n = 0; n < to.samples(); n++) {
            to.values()[at + n] = sums[n * samplePitch + pixel + channel];
          }
        }
      }
    }
  }
}
