package io.coppice.engine;

import io.coppice.engine.kernels.Kernels;
import io.coppice.engine.kernels.Rows;
import io.coppice.engine.nn.Shape;
import java.util.Arrays;

/**
 * A batch of feature maps as {@code [channel][row][column][sample]}, with a margin of zeros around
 * every map. The kernels need 1 sample or a multiple of four, so empty samples fill up the batch.
 *
 * <p>Rounded maps have room for whole vectors after every row, so a convolution can write them.
 * Tight maps have no gaps between rows, so they are also the features of a linear layer.
 *
 * @param samples samples in the batch, without the empty ones
 * @param batch samples in the batch, with the empty ones
 * @param margin zeros around every map
 * @param rowPitch floats from a row to the next
 * @param planePitch floats from a map to the next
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

  /** Number of samples, including the empty ones. */
  static int paddedBatch(int samples) {
    return samples == 1 ? 1 : (samples + 3) / 4 * 4;
  }

  /**
   * Maps with a margin and room after the rows, which are at least {@code rowPitch} floats apart.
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

  /** Maps without gaps between the rows. */
  static FeatureMaps tight(Shape shape, int samples) {
    int run = shape.width() * paddedBatch(samples);
    return create(shape, samples, Margin.NONE, run, Math.multiplyExact(shape.height(), run));
  }

  /** Maps without gaps between the rows, but with room for whole vectors after every map. */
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

  /** Whether there is room for whole vectors after every row. */
  boolean isRounded() {
    return rowPitch >= margin.columns() * batch + Kernels.withSlack(runLength());
  }

  /** The rows of a map. */
  Rows rows(int channel) {
    return new Rows(values, row(channel, 0), rowPitch);
  }

  /** Floats of a row, without margin and slack. */
  int runLength() {
    return shape.width() * batch;
  }

  /** Values without margin and slack. */
  int size() {
    return shape.channels() * shape.height() * runLength();
  }

  /** Index of the first value of a row. */
  int row(int channel, int y) {
    return channel * planePitch() + (y + margin.rows()) * rowPitch + margin.columns() * batch;
  }

  /**
   * Index of a value's first sample.
   *
   * @param value counted in row-major order
   */
  int place(int value) {
    int y = value / shape.width() % shape.height();
    return row(value / shape.positions(), y) + value % shape.width() * batch;
  }

  /** Reads {@code [sample][channel][row][column]}. The empty samples stay empty. */
  void importSamples(float[] source) {
    importSamples(source, shape.size());
  }

  /**
   * Reads {@code [sample][channel][row][column]}, with {@code pitch} floats from one sample to the
   * next.
   */
  void importSamples(float[] source, int pitch) {
    if (isTight()) { // as for tables, where the loops below would take longer than the layers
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

  /** Writes {@code [sample][channel][row][column]}, without the empty samples. */
  void exportSamples(float[] target) {
    exportSamples(target, shape.size());
  }

  /**
   * Writes {@code [sample][channel][row][column]}, with {@code pitch} floats from one sample to the
   * next.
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

  /** Copies one sample, whose values are a step apart. */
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

  /** Copies maps of the same shape in another form. */
  void copyFrom(FeatureMaps source) {
    copyChannels(source, 0, 0, shape.channels());
  }

  /**
   * Copies some channels of maps of the same size.
   *
   * @param from the first of them in the source
   * @param to the first of them in these maps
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

  /** Adds maps of the same shape in any form. */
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
