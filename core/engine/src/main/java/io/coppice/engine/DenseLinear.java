package io.coppice.engine;

import io.coppice.engine.kernels.GradientTarget;
import io.coppice.engine.kernels.Kernels;
import io.coppice.engine.kernels.Rows;
import java.util.Arrays;
import java.util.stream.IntStream;

/**
 * Computes a linear layer as a dense matrix, in which pruned weights are zero.
 *
 * <p>A step of SGD adds the outer product of each sample's output gradient and input directly to
 * the weights. The weight gradient is as large as the weights, so it is stored only if gradient
 * clipping needs its norm and there is no cheaper way to get it.
 */
final class DenseLinear extends DenseWeights {

  /** The number of weight rows processed at a time, so that each is read from memory only once. */
  private static final int BLOCK = 32;

  /**
   * The number of columns processed at a time, so that inputs and their gradients stay in cache.
   */
  private static final int WIDTH = 512;

  /**
   * From this number of weights on, a single sample is computed with dot products. They add in
   * another order than a batch does, so the last bits may differ.
   */
  private static final int LARGE_WEIGHTS = 1 << 20;

  private final int batch;

  /** The squared gradients of all weights, summed over steps. Null if there were none. */
  private float[] squares;

  /** The weight gradient, laid out like the weights. Null until needed. */
  private float[] gradient;

  /** Whether {@link #gradient} belongs to the last backward pass. */
  private boolean hasGradient;

  /** For each column, the index at which its samples start in the input. */
  private final int[] columnStarts;

  /** The outputs as {@code [row][sample]}. Each row is padded to whole SIMD vectors. */
  private final float[] y;

  /**
   * The inputs as {@code [sample][column]}, padded to whole SIMD vectors; likewise their gradient.
   */
  private final float[] x;

  private final float[] xGradient;

  /** Sums the gradients of all weights, pruned or not. Null in a network for inference only. */
  private final LinearGradients allGradients;

  DenseLinear(WeightedLayer layer, LinearGradients allGradients) {
    super(layer, layer.window.inputs(), Kernels.withSlack(layer.window.inputs()));
    this.allGradients = allGradients;
    this.batch = layer.in.batch();
    this.columnStarts = IntStream.range(0, columns).map(column -> column * batch).toArray();
    this.y = new float[rows * Kernels.withSlack(batch)];
    this.x = allGradients == null ? null : new float[batch * pitch];
    this.xGradient = layer.inGradient() == null ? null : new float[batch * pitch];
  }

  @Override
  public void forward(float[] bias) {
    Cores.split(rows, layer.work(weights.length), (from, to) -> forward(bias, from, to));
  }

  private void forward(float[] bias, int from, int to) {
    Kernels now = layer.kernels();
    float[] in = layer.in.values();
    float[] out = layer.out.values();
    if (batch == 1 && weights.length >= LARGE_WEIGHTS) {
      for (int row = from; row < to; row++) {
        out[row] = now.centredDot(weights, row * pitch, 0, in, 0, 0, columns) + bias[row];
      }
      return;
    }
    int yPitch = Kernels.withSlack(batch);
    Arrays.fill(y, from * yPitch, to * yPitch, 0f);
    Rows factors = new Rows(weights, from * pitch, pitch);
    Rows sums = new Rows(y, from * yPitch, yPitch);
    now.addProduct(factors, to - from, columnStarts, columns, in, 0, sums, batch);
    for (int row = from; row < to; row++) {
      for (int n = 0; n < batch; n++) {
        out[row * batch + n] = y[row * yPitch + n] + bias[row];
      }
    }
  }

  @Override
  public void backward(Collect collect) {
    if (collect != Collect.NOTHING) {
      allGradients.record(layer.in, layer.outGradient());
    }
    if (collect == Collect.ACTIVE_SQUARES) {
      if (squares == null) {
        squares = new float[rows * columns];
      }
      allGradients.addTo(new GradientTarget(squares, true, 1), 0);
    }

    layer.in.exportSamples(x, pitch);
    hasGradient = false;
    if (xGradient != null) {
      Cores.split(
          Math.ceilDiv(columns, WIDTH),
          layer.work(weights.length),
          (from, to) -> inputGradient(from * WIDTH, Math.min(to * WIDTH, columns)));
      layer.inGradient().importSamples(xGradient, pitch);
      Arrays.fill(xGradient, 0f);
    }
  }

  @Override
  public double squaredGradientNorm() {
    if (isFull() && (long) batch * (rows + columns) < weights.length) {
      return normFromPairs();
    }
    if (gradient == null) {
      gradient = new float[weights.length];
    }
    double[] norms = new double[Math.ceilDiv(rows, BLOCK)];
    forEachBlock(
        (from, to) -> {
          Arrays.fill(gradient, from * pitch, to * pitch, 0f);
          addProducts(gradient, from, to);
          norms[from / BLOCK] =
              layer.kernels().squaredNorm(gradient, from * pitch, (to - from) * pitch);
        });
    hasGradient = true;
    return Arrays.stream(norms).sum();
  }

  /**
   * The gradient is a sum of outer products {@code g x^T}, one per sample. So its squared norm is
   * the sum of {@code (g . g') (x . x')} over all pairs of samples.
   */
  private double normFromPairs() {
    Kernels now = layer.kernels();
    float[] g = y; // free to reuse after the forward pass
    layer.outGradient().exportSamples(g);
    double sum = 0;
    for (int a = 0; a < layer.in.samples(); a++) {
      for (int b = 0; b <= a; b++) {
        double outputs = now.centredDot(g, a * rows, 0, g, b * rows, 0, rows);
        double inputs = now.centredDot(x, a * pitch, 0, x, b * pitch, 0, pitch);
        sum += (a == b ? 1 : 2) * outputs * inputs;
      }
    }
    return Math.max(0, sum);
  }

  @Override
  public void step(float rate) {
    if (hasGradient) {
      descend(gradient, rate);
      return;
    }
    for (int i = 0; i < x.length; i++) {
      x[i] *= -rate;
    }
    forEachBlock((from, to) -> addProducts(weights, from, to));
  }

  private void forEachBlock(Cores.Part ofRows) {
    Cores.forEach(
        Math.ceilDiv(rows, BLOCK),
        layer.work(weights.length),
        block -> ofRows.compute(block * BLOCK, Math.min(rows, (block + 1) * BLOCK)));
  }

  private void inputGradient(int from, int to) {
    Gradients bySample = new Gradients();
    for (int row = 0; row < rows; row += BLOCK) {
      int count = Math.min(BLOCK, rows - row);
      bySample.list(layer.outGradient().values(), row * batch, layer.in.samples(), 1, count, batch);
      for (int column = from; column < to; column += WIDTH) {
        bySample.addRuns(
            weights, row * pitch + column, xGradient, column, Math.min(WIDTH, to - column));
      }
    }
  }

  /**
   * Adds the outer product of each sample's output gradient and input to a range of rows in the
   * target. The entries of pruned weights are set to zero.
   */
  private void addProducts(float[] target, int from, int to) {
    Gradients byRow = new Gradients();
    byRow.list(layer.outGradient().values(), from * batch, to - from, batch, layer.in.samples(), 1);
    for (int column = 0; column < columns; column += WIDTH) {
      byRow.addRuns(x, column, target, from * pitch + column, Math.min(WIDTH, columns - column));
    }
    zeroPruned(target, from * pitch, (to - from) * pitch);
  }

  /** Lists the non-zero output gradients of a block of rows, because a ReLU makes most zero. */
  private final class Gradients {
    private final int[] starts = new int[BLOCK * batch];
    private final float[] values = new float[starts.length];
    private final int[] ends = new int[Math.max(BLOCK, batch) + 1];
    private int lists;

    /**
     * Builds the lists from the non-zero values. Candidate i of a list is {@code all[origin + list
     * * listPitch + i * step]}.
     */
    void list(float[] all, int origin, int lists, int listPitch, int length, int step) {
      this.lists = lists;
      for (int list = 0, next = 0; list < lists; list++) {
        for (int i = 0; i < length; i++) {
          starts[next] = i * pitch;
          values[next] = all[origin + list * listPitch + i * step];
          next += NonZero.flag(values[next]);
        }
        ends[list + 1] = next;
      }
    }

    /**
     * For each list, adds the rows of {@code in}, weighted by its gradients, to its row of sums.
     */
    void addRuns(float[] in, int p, float[] sums, int o, int length) {
      Kernels now = layer.kernels();
      for (int list = 0; list < lists; list++) {
        if (ends[list] < ends[list + 1]) {
          now.addRuns(
              starts, values, ends[list], ends[list + 1], in, p, sums, o + list * pitch, length);
        }
      }
    }
  }

  @Override
  public void forgetGradients() {
    squares = null;
    if (allGradients != null) {
      allGradients.forget();
    }
  }

  @Override
  public void addGradients(GradientTarget target, int offset) {
    if (squares != null) {
      target.add(offset, squares);
    }
    allGradients.addTo(target, offset);
  }
}
