package io.coppice.engine;

import io.coppice.engine.kernels.GradientTarget;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.List;

/**
 * Sums the gradients of all weights of a linear layer, pruned or not, over the steps of a round.
 *
 * <p>A step's gradient is the product of its output gradients and its inputs. So each step only
 * stores these two, and one matrix product over all samples of the round replaces one per step.
 * Zero gradients, such as the half that a ReLU blocks, are skipped.
 */
final class LinearGradients {

  /**
   * The most samples in a round. It is limited because all their inputs and gradients are stored.
   */
  static final int MAX_SAMPLES = 1 << 16;

  /** The number of columns computed at a time, so that their inputs stay in the L1 cache. */
  private static final int WIDTH = 64;

  private final WeightedLayer layer;
  private final int rows;
  private final int columns;

  /** The samples in a step: first without the padding samples, then with them. */
  private final int samples;

  private final int batch;

  /**
   * For every step, the inputs {@code [columns][batch]} and output gradients {@code [rows][batch]}.
   */
  private final List<float[]> inputs = new ArrayList<>();

  private final List<float[]> outGradients = new ArrayList<>();

  LinearGradients(WeightedLayer layer) {
    this.layer = layer;
    this.rows = layer.out.shape().channels();
    this.columns = layer.in.shape().channels();
    this.samples = layer.in.samples();
    this.batch = layer.in.batch();
  }

  /**
   * Stores copies of one step's inputs and output gradients.
   *
   * @throws IllegalStateException if {@link #MAX_SAMPLES} would be exceeded
   */
  void record(FeatureMaps in, FeatureMaps outGradient) {
    if ((inputs.size() + 1) * samples > MAX_SAMPLES) {
      throw new IllegalStateException(
          "The gradients of all parameters can be summed over at most "
              + MAX_SAMPLES
              + " samples.");
    }
    inputs.add(Arrays.copyOf(in.values(), columns * batch));
    outGradients.add(Arrays.copyOf(outGradient.values(), rows * batch));
  }

  void forget() {
    inputs.clear();
    outGradients.clear();
  }

  /** Adds every weight's sum to the target, and forgets the steps. */
  void addTo(GradientTarget target, int offset) {
    if (inputs.isEmpty()) {
      return;
    }
    int all = inputs.size() * samples;
    // For each output, list its non-zero gradients, and where their samples start in a block.
    int[] ends = new int[rows];
    int[] places = new int[Math.multiplyExact(rows, all)];
    float[] gradients = new float[places.length];
    for (int row = 0; row < rows; row++) {
      ends[row] = collect(row, row * all, places, gradients);
    }

    Cores.split(
        Math.ceilDiv(columns, WIDTH),
        (long) rows * columns * all,
        (from, to) -> {
          float[] block = new float[all * WIDTH];
          float[] sums = new float[WIDTH];
          for (int column = from * WIDTH; column < to * WIDTH; column += WIDTH) {
            int length = Math.min(WIDTH, columns - column);
            pack(column, length, block);
            for (int row = 0; row < rows; row++) {
              if (ends[row] > row * all) {
                Arrays.fill(sums, 0f);
                layer
                    .kernels()
                    .addRuns(places, gradients, row * all, ends[row], block, 0, sums, 0, WIDTH);
                target.add(offset + row * columns + column, sums, length);
              }
            }
          }
        });
    forget();
  }

  /**
   * Lists one output's non-zero gradients over all steps, starting at index {@code next}. Returns
   * the index after the last entry.
   */
  private int collect(int row, int next, int[] places, float[] gradients) {
    int end = next;
    for (int step = 0; step < outGradients.size(); step++) {
      float[] of = outGradients.get(step);
      for (int n = 0; n < samples; n++) {
        float g = of[row * batch + n];
        places[end] = (step * samples + n) * WIDTH;
        gradients[end] = g;
        end += NonZero.flag(g);
      }
    }
    return end;
  }

  /** Copies a range of columns of all stored inputs into a block, as {@code [sample][column]}. */
  private void pack(int column, int length, float[] block) {
    for (int step = 0; step < inputs.size(); step++) {
      float[] of = inputs.get(step);
      for (int n = 0; n < samples; n++) {
        int p = (step * samples + n) * WIDTH;
        for (int i = 0; i < length; i++) {
          block[p + i] = of[(column + i) * batch + n];
        }
      }
    }
  }
}
