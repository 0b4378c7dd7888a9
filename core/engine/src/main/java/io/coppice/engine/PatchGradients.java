package io.coppice.engine;

import io.coppice.engine.kernels.Kernels;
import java.util.Objects;
import java.util.Queue;
import java.util.concurrent.ConcurrentLinkedQueue;

/**
 * Computes the gradient of all weights of a convolution with the patch method.
 *
 * <p>A following ReLU or max-pooling makes the gradient of most output values zero. Each of the
 * others adds its gradient times the patch of the input that it was computed from. The input is
 * first copied to channels-last order, so that every row of a patch is contiguous.
 */
final class PatchGradients {

  /**
   * The number of output channels that process a sample in turn, while it is still in the cache.
   */
  private static final int OUTPUTS_A_BLOCK = 16;

  /**
   * Samples with small maps are grouped up to this many pixels, so that a sum is not loaded and
   * stored for only a handful of pixels.
   */
  private static final int PIXELS_A_GROUP = 128;

  private final WeightedLayer layer;
  private final Window window;

  /** The padded input as {@code [sample][row][column][channel]}. */
  private final float[] patches;

  private final int rowPitch;

  private final int samplePitch;

  private final int samplesAGroup;
  private final int groups;

  /** The capacity of one list of gradients: one output channel's pixels in a group of samples. */
  private final int listSize;

  /** The distance between two kernel rows in the result, in floats, including the slack. */
  private final int gradientPitch;

  /** A pool of unused buffers. It grows to the number of threads that compute at the same time. */
  private final Queue<Block> idle = new ConcurrentLinkedQueue<>();

  PatchGradients(WeightedLayer layer, Window window) {

    this.layer = layer;
    this.window = window;
    FeatureMaps in = layer.in;
    this.rowPitch = window.columns().padded(in.shape().width()) * channels();
    this.samplePitch = window.rows().padded(in.shape().height()) * rowPitch;
    this.patches = new float[Math.multiplyExact(in.samples(), samplePitch) + Kernels.SLACK];
    this.gradientPitch = Kernels.withSlack(window.columns().size() * channels());
    int pixels = layer.out.shape().positions();
    this.samplesAGroup = Math.clamp(PIXELS_A_GROUP / pixels, 1, in.samples());
    this.groups = Math.ceilDiv(in.samples(), samplesAGroup);
    this.listSize = samplesAGroup * pixels;
  }

  /** The length of the array that {@link #compute} fills, with slack after every kernel row. */
  int size() {
    return window.outputs() * window.rows().size() * gradientPitch;
  }

  private int channels() {
    return layer.in.shape().channels();
  }

  /**
   * Adds the weight gradients to {@code target}, laid out as {@code [output][kernel row][kernel
   * column][channel]}. The caller clears it first.
   */
  void compute(float[] target) {
    Cores.split(
        layer.in.shape().height(), (long) Cores.WORK_PER_VALUE * patches.length, this::layOut);
    Cores.forEach(
        Math.ceilDiv(window.outputs(), OUTPUTS_A_BLOCK),
        layer.work(window.weights()),
        number -> {
          Block block = Objects.requireNonNullElseGet(idle.poll(), Block::new);
          block.compute(number * OUTPUTS_A_BLOCK, target);
          idle.add(block);
        });
  }

  private void layOut(int fromRow, int toRow) {
    FeatureMaps in = layer.in;
    int channels = channels();
    int batch = in.batch();
    int top = window.rows().before();
    int left = window.columns().before();
    for (int c = 0; c < channels; c++) {
      for (int y = fromRow; y < toRow; y++) {
        int p = in.row(c, y);
        int q = (y + top) * rowPitch + left * channels + c;
        for (int n = 0; n < in.samples(); n++) {
          for (int x = 0; x < in.shape().width(); x++) {
            patches[q + n * samplePitch + x * channels] = in.values()[p + x * batch + n];
          }
        }
      }
    }
  }

  /** The non-zero gradients of a block of output channels, by group of samples and channel. */
  private final class Block {
    private final int[] starts = new int[groups * OUTPUTS_A_BLOCK * listSize];
    private final float[] values = new float[starts.length];
    private final int[] counts = new int[groups * OUTPUTS_A_BLOCK];

    void compute(int first, float[] target) {
      int outputs = Math.min(OUTPUTS_A_BLOCK, window.outputs() - first);
      for (int i = 0; i < outputs; i++) {
        collect(first + i, i);
      }
      for (int group = 0; group < groups; group++) {
        for (int i = 0; i < outputs; i++) {
          accumulate(group * OUTPUTS_A_BLOCK + i, first + i, target);
        }
      }
    }

    /**
     * Lists an output channel's non-zero gradients and their patches, for every group of samples.
     */
    private void collect(int output, int inBlock) {
      for (int group = 0; group < groups; group++) {
        int list = group * OUTPUTS_A_BLOCK + inBlock;
        int start = list * listSize;
        int end = start;
        int behind = Math.min((group + 1) * samplesAGroup, layer.in.samples());
        for (int n = group * samplesAGroup; n < behind; n++) {
          end = collect(output, n, end);
        }
        counts[list] = end - start;
      }
    }

    /** Appends one sample's non-zero gradients to a list, and returns the list's new end. */
    private int collect(int output, int sample, int end) {
      FeatureMaps by = layer.outGradient();
      int batch = by.batch();
      int step = window.columns().stride() * channels();
      float[] from = by.values();
      int next = end;
      for (int y = 0; y < by.shape().height(); y++) {
        int p = by.row(output, y) + sample;
        int patch = sample * samplePitch + y * window.rows().stride() * rowPitch;
        for (int x = 0; x < by.shape().width(); x++) {
          float g = from[p + x * batch];
          starts[next] = patch + x * step;
          values[next] = g;
          next += NonZero.flag(g);
        }
      }
      return next;
    }

    private void accumulate(int list, int output, float[] target) {
      Kernels now = layer.kernels();
      int from = list * listSize;
      int origin = output * window.rows().size() * gradientPitch;
      for (int row = 0; row < window.rows().size(); row++) {
        now.addRuns(
            starts,
            values,
            from,
            from + counts[list],
            patches,
            row * rowPitch,
            target,
            origin + row * gradientPitch,
            window.columns().size() * channels());
      }
    }
  }

  /** Maps a weight's row-major index to the index of its gradient in the result. */
  int index(int weight) {
    int channel = window.input(weight);
    return (window.output(weight) * window.rows().size() + window.row(weight)) * gradientPitch
        + window.column(weight) * channels()
        + channel;
  }
}
