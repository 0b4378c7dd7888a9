package io.coppice.engine.kernels;

/**
 * The arithmetic of layers. {@link VectorKernels} uses the Vector API. {@link ScalarKernels} has
 * plain loops for a Java runtime without that module.
 *
 * <p>A <em>run</em> is a contiguous range of floats. Activations are stored as {@code
 * [channel][row][column][sample]}, so one row of a map, with all samples, is one run. A shift by a
 * pixel only moves the start of that run. Therefore one active weight of a convolution is one
 * multiply-add of two runs, whatever the pattern of the active weights. The same memory is also the
 * input of a linear layer. Sparse kernels never look at a pruned weight.
 *
 * <p>To work in whole SIMD vectors, kernels may read arrays and write runs up to {@link #SLACK}
 * floats beyond their end. The caller allocates this extra room, which is called <em>slack</em>.
 */
public interface Kernels {

  /** The most floats that a kernel may touch beyond the end of a run: one 512-bit vector. */
  int SLACK = 16;

  /** The implementation for this Java runtime, chosen at the first call. */
  static Kernels best() {
    return KernelsHolder.BEST;
  }

  /** The implementation in plain loops, which runs everywhere. */
  static Kernels scalar() {
    return new ScalarKernels();
  }

  /** Rounds a length up to a multiple of {@link #SLACK}, so that it holds whole SIMD vectors. */
  static int withSlack(int length) {
    return (length + SLACK - 1) / SLACK * SLACK;
  }

  /** A description of the implementation, for the log. */
  String description();

  /**
   * A convolution's forward pass, or its input gradient: every output run is the bias of its map
   * plus the weighted sum of the input runs that the map's active weights see.
   *
   * <p>{@code out[outOrigin + m * outPlane + y * outPitch + i] = bias[m] + sum over k of map m:
   * values[k] * in[inOrigin + offsets[k] + y * inPitch + i]}
   *
   * <p>What lies between the rows of the output may be overwritten.
   *
   * @param taps the active weights, by output map
   * @param bias one value per map, or null for none
   * @param sweep rows and runs of a map
   * @param maps the output maps to compute. Other threads may compute the others
   */
  void correlate(
      Taps taps,
      float[] bias,
      float[] in,
      int inOrigin,
      float[] out,
      int outOrigin,
      Sweep sweep,
      Range maps);

  /**
   * Like {@link #correlate}, but dense: it multiplies all weights, including the pruned ones.
   *
   * @param weights {@code [map][offset]}
   * @param offsets each weight's offset into the input, the same for every output map
   */
  default void correlateAll(
      float[] weights,
      int[] offsets,
      float[] bias,
      float[] in,
      int inOrigin,
      float[] out,
      int outOrigin,
      Sweep rows,
      Range maps) {
    Sweep sweep = rows.merged(4 * SLACK);
    sweep.fill(out, outOrigin, maps, bias);
    Rows all = new Rows(weights, maps.from() * offsets.length, offsets.length);
    int first = outOrigin + maps.from() * sweep.outPlane();
    for (int y = 0; y < sweep.rows(); y++) {
      Rows sums = new Rows(out, first + y * sweep.outPitch(), sweep.outPlane());
      int p = inOrigin + y * sweep.inPitch();
      addProduct(all, maps.size(), offsets, offsets.length, in, p, sums, sweep.runLength());
    }
  }

  /**
   * The gradient of the active weights of a convolution: {@code gradient[k] = sum over y and i of
   * outGradient[outOrigin + m * outPlane + y * outPitch + i] * in[inOrigin + offsets[k] + y *
   * inPitch + i]} for k of map m.
   *
   * @param outGradient must be zero in the slack after every run
   * @param gradient receives one value per active weight
   */
  void correlateGradient(
      Taps taps,
      float[] in,
      int inOrigin,
      float[] outGradient,
      int outOrigin,
      Sweep sweep,
      Range maps,
      float[] gradient);

  /**
   * Adds weighted runs: {@code sums[o + i] += factors[j] * in[p + starts[j] + i]} for j from {@code
   * from} to {@code to} and i below {@code length}. The kernel may round the length up to {@link
   * #withSlack}, and so change the sums' slack.
   */
  void addRuns(
      int[] starts,
      float[] factors,
      int from,
      int to,
      float[] in,
      int p,
      float[] sums,
      int o,
      int length);

  /**
   * Adds a product of matrices: {@code sums[r][i] += factors[r][j] * in[p + starts[j] + i]} for r
   * below {@code rows}, j below {@code count} and i below {@code length}. As in {@link #addRuns},
   * every row of sums needs slack.
   */
  void addProduct(
      Rows factors, int rows, int[] starts, int count, float[] in, int p, Rows sums, int length);

  /**
   * A linear layer's forward pass, {@code y = W x + bias}.
   *
   * @param x {@code [columns][batch]}
   * @param y receives {@code [rows][batch]}
   * @param batch 1 or a multiple of 4
   */
  void multiply(SparseMatrix matrix, float[] bias, float[] x, float[] y, int batch, Range rows);

  /**
   * A linear layer's backward pass. Adds {@code W^T yGradient} to {@code xGradient}.
   *
   * @param xGradient {@code [columns][batch]}; null if it is not needed
   * @param batch 1 or a multiple of 4
   * @param gradient receives the gradient of each active weight, in the order of the matrix's
   *     values
   * @param blocks the blocks of columns to compute. Other threads may compute the others
   */
  void backward(
      SparseMatrix matrix,
      float[] x,
      float[] yGradient,
      float[] xGradient,
      int batch,
      float[] gradient,
      Range blocks);

  /**
   * {@code out[o + i] = u * a[p + i] + v * (b[q + i] - centre) + shift}. Touches nothing beyond the
   * runs.
   */
  void combine(
      float u,
      float[] a,
      int p,
      float v,
      float[] b,
      int q,
      float centre,
      float shift,
      float[] out,
      int o,
      int length);

  /** {@code sums[o + i] += factor * in[p + i]}. Touches nothing beyond the runs. */
  default void add(float factor, float[] in, int p, float[] sums, int o, int length) {
    combine(factor, in, p, 1, sums, o, 0, 0, sums, o, length);
  }

  /** The sum of {@code (a[p + i] - aCentre) * (b[q + i] - bCentre)}. */
  float centredDot(float[] a, int p, float aCentre, float[] b, int q, float bCentre, int length);

  /** The sum of a run's squares. It adds short pieces, because a long float sum loses precision. */
  default double squaredNorm(float[] values, int from, int length) {
    int piece = 4096;
    double sum = 0;
    for (int i = from; i < from + length; i += piece) {
      sum += centredDot(values, i, 0, values, i, 0, Math.min(piece, from + length - i));
    }
    return sum;
  }

  /** Sets the values of a run to 0 where they are not active, even if they are NaN. */
  void mask(float[] values, boolean[] isActive, int from, int length);

  /** The sum of {@code length} values. It uses four accumulators, so that additions can overlap. */
  default float sum(float[] values, int from, int length) {
    float s0 = 0;
    float s1 = 0;
    float s2 = 0;
    float s3 = 0;
    int i = from;
    for (; i + 4 <= from + length; i += 4) {
      s0 += values[i];
      s1 += values[i + 1];
      s2 += values[i + 2];
      s3 += values[i + 3];
    }
    for (; i < from + length; i++) {
      s0 += values[i];
    }
    return (s0 + s2) + (s1 + s3);
  }

  /**
   * {@code out[r][i] = max(low, min(in[r][i], high))} for r below {@code rows} and i below {@code
   * length}, row after row. The slack after an output row, up to {@link #withSlack}, may be set to
   * 0.
   */
  void clip(Rows in, Rows out, int rows, int length, float low, float high);

  /** {@code inGradient[g + i] = low < out[o + i] < high ? outGradient[p + i] : 0}. */
  void clipGradient(
      float[] out,
      int o,
      float[] outGradient,
      int p,
      float[] inGradient,
      int g,
      int length,
      float low,
      float high);

  /**
   * Computes one output row of max-pooling over 2 x 2 pixels.
   *
   * @param upper where the upper input row starts in {@code in}
   * @param lower where the lower input row starts
   * @param pixels the number of pixels in the output row
   * @param batch samples per pixel
   * @param relu whether a maximum below zero becomes zero
   */
  void maxPool2(
      float[] in, int upper, int lower, float[] out, int o, int pixels, int batch, boolean relu);

  /**
   * The gradient of {@link #maxPool2}. It goes to the first pixel, in row-major order, that has the
   * maximum; to none if {@code relu} and the output is zero. Writes all four pixels.
   */
  void maxPool2Gradient(
      float[] in,
      int upper,
      int lower,
      float[] out,
      int o,
      float[] outGradient,
      int p,
      float[] inGradient,
      int gradientUpper,
      int gradientLower,
      int pixels,
      int batch,
      boolean relu);
}
