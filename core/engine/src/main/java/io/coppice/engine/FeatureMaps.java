package io.coppice.engine;

import io.coppice.engine.kernels.Kernels;
import io.coppice.engine.kernels.Rows;
import io.coppice.engine.nn.Shape;
import java.util.Arrays;

/**
 * A batch of feature maps, stored as {@code [channel][row][column][sample]}. The kernels need a
 * batch of 1 or a multiple of 4, so the batch is filled up with padding samples.
 *
 * <p><em>Rounded</em> maps have slack after every row, so that a convolution can write whole SIMD
 * vectors. <em>Tight</em> maps have no gaps, so a linear layer can read them as its input features.
 *
 * @param samples the number of real samples
 * @param batch the number of samples, including the padding samples
 * @param margin the border of zeros around every map, which serves as a convolution's padding
 * @param rowPitch the distance between two rows, in floats
 * @param planePitch the distance between the maps of two channels, in floats
 */
@SuppressWarnings("ArrayRecordComponent") // never compared
record FeatureMaps(
    Shape shape,
    int samples,
    int batch,
    Margin margin,
    int rowPitch,
    int planePitch,
    float[] values) {

  /** The batch size that the kernels need: 1, or the next multiple of 4. */
  static int paddedBatch(int samples) {
    return samples == 1 ? 1 : (samples + 3) / 4 * 4;
  }

  /**
   * Allocates maps with a margin, and with slack after every row. The rows are at least {@code
   * rowPitch} floats apart.
   */
  static FeatureMaps padded(Shape shape, int samples, Margin margin, int rowPitch) {
    int batch = paddedBatch(samples);
    int run = shape.width() * batch;
    int side = margin.columns() * batch;
    int needed = side + Math.max(run + side, Kernels.withSlack(run));
    int pitch = Math.max(needed, rowPitch);
    int plane = Math.multiplyExact(shape.height() + 2 * margin.rows(), pitch);
    return create(shape, samples, margin, pitch, plane);
  }

  /** Allocates maps without gaps between rows or channels. */
  static FeatureMaps tight(Shape shape, int samples) {
    int run = shape.width() * paddedBatch(samples);
    return create(shape, samples, Margin.NONE, run, Math.multiplyExact(shape.height(), run));
  }

  /** Allocates maps without gaps between the rows, but with slack after each channel's map. */
  static FeatureMaps oneRunEach(Shape shape, int samples) {
    int run = shape.width() * paddedBatch(samples);
    int plane = Kernels.withSlack(Math.multiplyExact(shape.height(), run));
    return create(shape, samples, Margin.NONE, run, plane);
  }

  private static FeatureMaps create(
      Shape shape, int samples, Margin margin, int rowPitch, int plane) {
    int size =
        Math.addExact(
            Math.multiplyExact(shape.channels(), plane), 2 * Kernels.SLACK + 2 * rowPitch);
    return new FeatureMaps(
        shape, samples, paddedBatch(samples), margin, rowPitch, plane, new float[size]);
  }

  /** Views the values as one vector of features, without copying them. */
  FeatureMaps flattened() {
    if (!isTight()) {
      throw new IllegalStateException("Only tight feature maps are already a vector.");
    }
    return new FeatureMaps(
        new Shape(shape.size(), 1, 1), samples, batch, Margin.NONE, batch, batch, values);
  }

  /** Views the values in the shape of other maps: unchanged, or flattened. */
  FeatureMaps shapedAs(FeatureMaps other) {
    return shape.equals(other.shape) ? this : flattened();
  }

  /** Whether there are no gaps between rows or maps. */
  boolean isTight() {
    return margin.equals(Margin.NONE) && planePitch == shape.height() * runLength();
  }

  /** Whether every row is followed by enough slack to write it as whole SIMD vectors. */
  boolean isRounded() {
    return rowPitch >= margin.columns() * batch + Kernels.withSlack(runLength());
  }

  /** Views one channel's map as the rows of a matrix. */
  Rows rows(int channel) {
    return new Rows(values, row(channel, 0), rowPitch);
  }

  /** The length of one row over all samples, in floats, without margin and slack. */
  int runLength() {
    return shape.width() * batch;
  }

  /** The number of floats in the whole batch, without margin and slack. */
  int size() {
    return shape.channels() * shape.height() * runLength();
  }

  /** Index of the first value of a row. */
  int row(int channel, int y) {
    return channel * planePitch() + (y + margin.rows()) * rowPitch + margin.columns() * batch;
  }

  /**
   * The array index of a value in the first sample. The other samples follow it directly.
   *
   * @param value the value's row-major index in {@code [channel][row][column]}
   */
  int place(int value) {
    int y = value / shape.width() % shape.height();
    return row(value / shape.positions(), y) + value % shape.width() * batch;
  }

  /**
   * Copies a batch in from {@code [sample][channel][row][column]}. Padding samples are untouched.
   */
  void importSamples(float[] source) {
    importSamples(source, shape.size());
  }

  /**
   * Copies a batch in from {@code [sample][channel][row][column]}, where the samples are {@code
   * pitch} floats apart.
   */
  void importSamples(float[] source, int pitch) {
    if (isTight()) {
      // A fast path for tabular data, where the loops below would take longer than the layers.
      for (int n = 0; n < samples; n++) {
        copy(source, n * pitch, 1, values, n, batch);
      }
      return;
    }
    int width = shape.width();
    for (int c = 0; c < shape.channels(); c++) {
      for (int y = 0; y < shape.height(); y++) {
        int p = (c * shape.height() + y) * width;
        int q = row(c, y);

        for (int n = 0; n < samples; n++, p += pitch) {
          for (int x = 0; x < width; x++) {
            values[q + x * batch + n] = source[p + x];
          }
        }
      }
    }
  }

  /**
   * Copies the batch out as {@code [sample][channel][row][column]}, without the padding samples.
   */
  void exportSamples(float[] target) {
    exportSamples(target, shape.size());
  }

  /**
   * Copies the batch out as {@code [sample][channel][row][column]}, with the samples {@code pitch}
   * floats apart.
   */
  void exportSamples(float[] target, int pitch) {
    if (isTight()) {
      for (int n = 0; n < samples; n++) {
        copy(values, n, batch, target, n * pitch, 1);
      }
      return;
    }
    int width = shape.width();
    for (int c = 0; c < shape.channels(); c++) {
      for (int y = 0; y < shape.height(); y++) {
        int p = (c * shape.height() + y) * width;
        int q = row(c, y);
        for (int x = 0; x < width; x++) {
          for (int n = 0; n < samples; n++) {
            target[p + n * pitch + x] = values[q + x * batch + n];
          }
        }
      }
    }
  }

  /** Copies one sample. The steps are the distances between its values in each array, in floats. */
  private void copy(float[] from, int p, int fromStep, float[] to, int q, int toStep) {
    int size = shape.size();
    if (batch == 1) {
      System.arraycopy(from, p, to, q, size);
      return;
    }
    for (int i = 0; i < size; i++) {
      to[q + i * toStep] = from[p + i * fromStep];
    }
  }

  /** Copies from maps of the same shape, which may have another memory layout. */
  void copyFrom(FeatureMaps source) {
    copyChannels(source, 0, 0, shape.channels());
  }

  /**
   * Copies a range of channels from maps of the same height and width.
   *
   * @param from the first channel in the source
   * @param to the first channel in these maps
   */
  void copyChannels(FeatureMaps source, int from, int to, int channels) {
    int run = runLength();
    Cores.forEach(
        channels,
        (long) Cores.WORK_PER_VALUE * channels * shape.height() * run,
        c -> {
          for (int y = 0; y < shape.height(); y++) {
            System.arraycopy(source.values, source.row(from + c, y), values, row(to + c, y), run);
          }
        });
  }

  /** Adds maps of the same shape element-wise. They may have another memory layout. */
  void add(FeatureMaps summand) {
    Cores.forEachChannel(
        this,
        c -> {
          for (int y = 0; y < shape.height(); y++) {
            int p = summand.row(c, y);
            int q = row(c, y);
            for (int i = 0; i < runLength(); i++) {
              values[q + i] += summand.values[p + i];
            }
          }
        });
  }

  /** Sets all values of a map, but not its margin. */
  void fill(int channel, float value) {
    for (int y = 0; y < shape.height(); y++) {
      Arrays.fill(values, row(channel, y), row(channel, y) + runLength(), value);
    }
  }

  /** Sets all values to 0. */
  void clear() {
    Arrays.fill(values, 0f);
  }
}
