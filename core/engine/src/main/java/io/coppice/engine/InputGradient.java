package io.coppice.engine;

import io.coppice.engine.kernels.Kernels;
import java.util.Arrays;

/**
 * The input gradient of a convolution. Every output pixel adds its channels' weights, times their
 * gradients, to the patch of the input that it was computed from. Most of these gradients are zero
 * after ReLU and max-pooling, and cost nothing.
 */
final class InputGradient {

  private final WeightedLayer layer;
  private final Window window;

  /** {@code [output][row][column][input]}, with zeros after every row. */
  private final float[] weights;

  /** Floats of a kernel's row that has all inputs, and floats to the next one. */
  private final int rowLength;

  private final int kernelPitch;

  /** {@code [sample][row][column][channel]}, with the input's padding. */
  private final float[] sums;

  private final int rowPitch;
  private final int samplePitch;

  /** For the non-zero gradients of a row of output pixels, where their weights start. */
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
   * Writes the gradient.
   *
   * @param values {@code [output][input][row][column]}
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

  /** Lists the non-zero gradients of a row, sample by sample and pixel by pixel. */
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
