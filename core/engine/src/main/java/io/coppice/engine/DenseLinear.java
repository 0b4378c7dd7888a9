package io.coppice.engine;

import io.coppice.engine.kernels.GradientTarget;
import io.coppice.engine.kernels.Kernels;
import io.coppice.engine.kernels.Rows;
import java.util.Arrays;
import java.util.BitSet;
import java.util.stream.IntStream;

/**
 * A linear layer with all its weights; pruned ones are zero.
 *
 * <p>A step of SGD adds each sample's input, times its output gradient, to the weights. The
 * gradient itself, which is as large as the weights, is never written.
 */
final class DenseLinear implements WeightComputation {

  /** Rows that the backward pass takes at a time, so that it reads them from memory only once. */
  private static final int BLOCK = 32;

  /** Columns of such a block, so that inputs and their gradients stay in the caches, too. */
  private static final int WIDTH = 512;

  /** Servers use ND4J, for networks that only infer. Partners lack it, or turn it off. */
  private static final boolean HAS_ND4J =
      !Boolean.getBoolean("coppice.without-nd4j")
          && DenseLinear.class.getResource("/org/nd4j/linalg/factory/Nd4j.class") != null;

  /** Loading ND4J takes seconds and over 100 MB, which smaller layers never earn back. */
  private static final int MIN_NATIVE_WEIGHTS = 1 << 20;

  private final WeightedLayer layer;
  private final int rows;
  private final int columns;
  private final int batch;

  /** A row of weights, with slack. */
  private final int pitch;

  private final float[] weights;

  /** 1 for an active weight, 0 for a pruned one. Null if all are active. */
  private float[] factors;

  /** The squared gradients of all weights, summed over steps. Null if there were none. */
  private float[] squares;

  /** Multiples of the batch. */
  private final int[] columnStarts;

  /** For the step of a row of weights, and for the input gradient of a sample. */
  private final Gradients byRow;

  private final Gradients bySample;

  /** The outputs as {@code [row][sample]}, with slack. */
  private final float[] y;

  /** Inputs and their gradients as {@code [sample][column]}, with slack. */
  private final float[] x;

  private final float[] xGradient;

  /** Null in a network that only infers. */
  private final LinearGradients allGradients;

  /** Null unless ND4J computes the forward pass. */
  private final NativeProduct product;

  DenseLinear(WeightedLayer layer, LinearGradients allGradients) {

    this.layer = layer;
    this.allGradients = allGradients;
    this.rows = layer.out.shape().channels();
    this.columns = layer.in.shape().channels();
    this.batch = layer.in.batch();
    this.pitch = Kernels.withSlack(columns);
    this.weights = new float[Math.multiplyExact(rows, pitch)];
    this.columnStarts = IntStream.range(0, columns).map(column -> column * batch).toArray();
    this.byRow = new Gradients();
    this.bySample = new Gradients();
    this.y = new float[rows * Kernels.withSlack(batch)];
    this.x = allGradients == null ? null : new float[batch * pitch];
    this.xGradient = layer.inGradient() == null ? null : new float[batch * pitch];
    boolean isNative = allGradients == null && HAS_ND4J && weights.length >= MIN_NATIVE_WEIGHTS;
    this.product = isNative ? new NativeProduct(rows, pitch, batch) : null;
  }

  @Override
  public void prune(BitSet active) {
    factors = null;
    if (active != null && active.cardinality() < rows * columns) {
      factors = new float[weights.length];
      active.stream().forEach(i -> factors[i / columns * pitch + i % columns] = 1);
    }
  }

  @Override
  public void load(float[] parameters, int offset) {
    for (int row = 0; row < rows; row++) {
      System.arraycopy(parameters, offset + row * columns, weights, row * pitch, columns);
    }
    for (int i = 0; factors != null && i < weights.length; i++) {
      // Not a product: a pruned parameter may be anything, even NaN.
      weights[i] = factors[i] == 0 ? 0 : weights[i];
    }
    if (product != null) {
      product.load(weights);
    }
  }

  @Override
  public void store(float[] parameters, int offset) {
    for (int row = 0; row < rows; row++) {
      if (factors == null) {
        System.arraycopy(weights, row * pitch, parameters, offset + row * columns, columns);
        continue;
      }
      for (int column = 0; column < columns; column++) {
        if (factors[row * pitch + column] != 0) {
          parameters[offset + row * columns + column] = weights[row * pitch + column];
        }
      }
    }
  }

  @Override
  public int delta(float[] model, int offset, float[] active, int at) {
    int next = at;
    for (int row = 0; row < rows; row++) {
      // No branch: which weights are active cannot be predicted.
      for (int column = 0; column < columns && next < active.length; column++) {
        active[next] = weights[row * pitch + column] - model[offset + row * columns + column];
        next += factors == null ? 1 : (int) factors[row * pitch + column];
      }
    }
    return next;
  }

  @Override
  public void forward(float[] bias) {
    float[] in = layer.in.values();
    Rows sums = new Rows(y, 0, product == null ? Kernels.withSlack(batch) : batch);
    if (product == null) {
      Arrays.fill(y, 0f);
      Rows all = new Rows(weights, 0, pitch);
      layer.kernels().addProduct(all, rows, columnStarts, columns, in, 0, sums, batch);
    } else {
      product.compute(in, columns * batch, y);
    }
    float[] out = layer.out.values();
    for (int row = 0; row < rows; row++) {
      for (int n = 0; n < batch; n++) {
        out[row * batch + n] = y[row * sums.pitch() + n] + bias[row];
      }
    }
  }

  @Override
  public void backward(TrainingStep step) {
    if (step.collect() != Collect.NOTHING) {
      allGradients.record(layer.in, layer.outGradient());
    }
    if (step.collect() == Collect.ACTIVE_SQUARES) {
      if (squares == null) {
        squares = new float[rows * columns];
      }
      allGradients.addTo(new GradientTarget(squares, true, 1), 0);
    }
    int samples = layer.in.samples();
    layer.in.exportSamples(x, pitch);
    for (int i = 0; i < x.length; i++) {
      x[i] *= -step.learningRate();
    }
    float[] gradients = layer.outGradient().values();
    for (int row = 0; row < rows; row += BLOCK) {
      int count = Math.min(BLOCK, rows - row);
      bySample.list(gradients, row * batch, samples, 1, count, batch);
      byRow.list(gradients, row * batch, count, batch, samples, 1);
      for (int column = 0; column < columns; column += WIDTH) {
        int length = Math.min(WIDTH, columns - column);
        int block = row * pitch + column;
        if (xGradient != null) {
          bySample.addRuns(weights, block, xGradient, column, length);
        }
        byRow.addRuns(x, column, weights, block, length);
      }
      mask(row * pitch, (row + count) * pitch);
    }
    if (xGradient != null) {
      layer.inGradient().importSamples(xGradient, pitch);
      Arrays.fill(xGradient, 0f);
    }
  }

  /** Sets pruned weights back to zero after a step has moved them. */
  private void mask(int from, int to) {
    for (int i = from; factors != null && i < to; i++) {
      weights[i] *= factors[i];
    }
  }

  /** The output gradients of a block that are not zero. After a ReLU, most are zero. */
  private final class Gradients {
    private final int[] starts = new int[BLOCK * batch];
    private final float[] values = new float[starts.length];
    private final int[] ends = new int[Math.max(BLOCK, batch) + 1];
    private int lists;

    /** Entry i of a list is {@code all[origin + list * listPitch + i * step]}. */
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

    /** For each list, adds rows of {@code in} times its gradients to a row of sums. */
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

  @Override
  public void close() {
    if (product != null) {
      product.close();
    }
  }
}
