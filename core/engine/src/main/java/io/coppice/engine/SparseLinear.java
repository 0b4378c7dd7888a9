package io.coppice.engine;

import io.coppice.engine.kernels.GradientTarget;
import io.coppice.engine.kernels.Kernels;
import io.coppice.engine.kernels.Range;
import io.coppice.engine.kernels.SparseMatrix;
import java.util.Arrays;
import java.util.BitSet;

/** A linear layer with its active weights only. */
final class SparseLinear implements WeightComputation {

  private final WeightedLayer layer;
  private final int rows;
  private final int columns;
  private final LinearGradients allGradients;
  private final ActiveSquares squares = new ActiveSquares();

  private SparseMatrix matrix;

  /**
   * @param allGradients sums up the gradients of all weights; null in a network that only infers
   */
  SparseLinear(WeightedLayer layer, LinearGradients allGradients) {

    this.layer = layer;
    this.rows = layer.out.shape().channels();
    this.columns = layer.in.shape().channels();
    this.allGradients = allGradients;
  }

  @Override
  public void prune(BitSet active) {
    int[] all = ActiveWeights.indices(active, rows * columns);
    // Blocks only pay with a backward pass.
    matrix =
        allGradients == null
            ? SparseMatrix.inOneBlock(rows, columns, all)
            : SparseMatrix.inBlocks(rows, columns, all, layer.in.batch());
  }

  @Override
  public void load(float[] parameters, int offset) {
    ActiveWeights.gather(parameters, offset, matrix.indices(), matrix.values());
  }

  @Override
  public void store(float[] parameters, int offset) {
    ActiveWeights.scatter(matrix.values(), matrix.indices(), parameters, offset);
  }

  @Override
  public int delta(float[] model, int offset, float[] active, int at) {
    float[] values = matrix.values();
    int[] indices = matrix.indices();
    int[] ranks = matrix.ranks();
    for (int k = 0; k < values.length; k++) {
      active[at + ranks[k]] = values[k] - model[offset + indices[k]];
    }
    return at + values.length;
  }

  @Override
  public void forward(float[] bias) {
    Kernels now = layer.kernels();
    Cores.split(
        rows,
        layer.work(matrix.values().length),
        (from, to) ->
            now.multiply(
                matrix,
                bias,
                layer.in.values(),
                layer.out.values(),
                layer.in.batch(),
                new Range(from, to)));
  }

  @Override
  public void backward(TrainingStep step) {
    Kernels now = layer.kernels();
    if (step.collect() == Collect.GRADIENTS) {
      allGradients.record(layer.in, layer.outGradient());
    }
    float[] inGradient = layer.inGradient() == null ? null : layer.inGradient().values();
    if (inGradient != null) {
      Arrays.fill(inGradient, 0f);
    }
    int weights = matrix.values().length;
    float[] sums = step.collect() == Collect.ACTIVE_SQUARES ? squares.sums(weights) : null;
    Cores.split(
        matrix.blocks(),
        2 * layer.work(weights),
        (from, to) ->
            now.backward(
                matrix,
                layer.in.values(),
                layer.outGradient().values(),
                inGradient,
                layer.in.batch(),
                step.learningRate(),
                sums,
                new Range(from, to)));
  }

  @Override
  public void forgetGradients() {
    squares.forget();
    if (allGradients != null) {
      allGradients.forget();
    }
  }

  @Override
  public void addGradients(GradientTarget target, int offset) {
    squares.addTo(target, offset, matrix.indices());
    allGradients.addTo(target, offset);
  }
}
