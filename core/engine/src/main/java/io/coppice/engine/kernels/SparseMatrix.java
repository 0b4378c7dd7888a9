package io.coppice.engine.kernels;

import java.util.Arrays;

/**
 * The active weights of a linear layer as compressed sparse rows. They are cut into blocks of
 * columns, so that a block's inputs and gradients stay in the first-level cache while all rows use
 * them.
 *
 * <p>A column index takes two bytes. That saves a quarter of the memory traffic, which limits the
 * speed.
 */
public final class SparseMatrix {

  public static final int MAX_COLUMNS = 1 << Character.SIZE;

  /** The number of input floats that fit into the L1 cache together with their gradients. */
  private static final int FLOATS_A_BLOCK = 2560;

  /**
   * The least average number of weights per row and block. With fewer, loading and storing the sums
   * would dominate.
   */
  private static final int WEIGHTS_A_BLOCK = 48;

  private final int rows;
  private final int[] starts;
  private final char[] columns;
  private final float[] values;
  private final int[] indices;
  private final int[] ranks;

  /**
   * A matrix in blocks, for training.
   *
   * @param rows outputs of the layer
   * @param columns inputs of the layer, at most {@link #MAX_COLUMNS}
   * @param active index of every active weight in the row-major matrix, ascending
   * @param batch samples that are computed at a time
   */
  public static SparseMatrix inBlocks(int rows, int columns, int[] active, int batch) {
    int mostBlocks = Math.ceilDiv(columns, Math.max(1, FLOATS_A_BLOCK / batch));
    int blocksWanted = active.length / rows / WEIGHTS_A_BLOCK;
    return new SparseMatrix(
        rows, columns, active, Math.ceilDiv(columns, Math.clamp(blocksWanted, 1, mostBlocks)));
  }

  /**
   * Creates a matrix without blocks, for inference. The arguments are those of {@link #inBlocks}.
   */
  public static SparseMatrix inOneBlock(int rows, int columns, int[] active) {
    return new SparseMatrix(rows, columns, active, columns);
  }

  private SparseMatrix(int rows, int columnCount, int[] active, int columnsABlock) {
    this.rows = rows;
    this.starts = new int[Math.ceilDiv(columnCount, columnsABlock) * rows + 1];
    for (int index : active) {
      starts[segment(index, columnCount, columnsABlock) + 1]++;
    }
    Arrays.parallelPrefix(starts, Integer::sum);
    this.columns = new char[active.length];
    this.values = new float[active.length];
    this.indices = new int[active.length];
    this.ranks = new int[active.length];
    int[] next = starts.clone();
    for (int rank = 0; rank < active.length; rank++) {
      int index = active[rank];
      int k = next[segment(index, columnCount, columnsABlock)]++;
      columns[k] = (char) (index % columnCount);
      indices[k] = index;
      ranks[k] = rank;
    }
  }

  private int segment(int index, int columnCount, int columnsABlock) {
    return index % columnCount / columnsABlock * rows + index / columnCount;
  }

  /** The active weights' values, to be read and changed in place. */
  public float[] values() {
    return values;
  }

  /** For each of the {@link #values}, its index in the row-major matrix. */
  public int[] indices() {
    return indices;
  }

  /**
   * For each of the {@link #values}, the number of active weights before it in the row-major
   * matrix.
   */
  public int[] ranks() {
    return ranks;
  }

  int rows() {
    return rows;
  }

  /**
   * The number of column blocks. A <em>segment</em> holds one row's weights in one block, and has
   * the number {@code block * rows + row}.
   */
  public int blocks() {
    return (starts.length - 1) / rows;
  }

  int row(int segment) {
    return segment % rows;
  }

  /** Index of a segment's first weight. */
  int start(int segment) {
    return starts[segment];
  }

  /** Index after a segment's last weight. */
  int end(int segment) {
    return starts[segment + 1];
  }

  char[] columns() {
    return columns;
  }
}
