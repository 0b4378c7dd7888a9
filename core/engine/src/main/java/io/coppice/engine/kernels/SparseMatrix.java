package io.coppice.engine.kernels;

import java.util.Arrays;

/**
 * The active weights of a linear layer as compressed sparse rows. They are cut into blocks of
 * columns, so that a block's inputs and gradients stay in the first-level cache while all rows use
 * them.
 *
 * <p>A column index counts from the start of its block, so that it fits into two bytes. That saves
 * a quarter of the memory traffic, which limits the speed.
 */
public final class SparseMatrix {

  private static final int MAX_COLUMNS_A_BLOCK = 1 << Character.SIZE;

  /** The number of input floats that fit into the L1 cache together with their gradients. */
  private static final int FLOATS_A_BLOCK = 2560;

  /**
   * The least average number of weights per row and block. With fewer, loading and storing the sums
   * would dominate.
   */
  private static final int WEIGHTS_A_BLOCK = 48;

  private final int rows;
  private final int columnsABlock;
  private final int[] starts;
  private final char[] columns;
  private final float[] values;
  private final int[] indices;
  private final int[] ranks;

  /**
   * A matrix in blocks, for training.
   *
   * @param rows outputs of the layer
   * @param columns inputs of the layer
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
   * Creates a matrix with as few blocks as possible, for inference. The arguments are those of
   * {@link #inBlocks}.
   */
  public static SparseMatrix inFewestBlocks(int rows, int columns, int[] active) {
    return new SparseMatrix(rows, columns, active, columns);
  }

  private SparseMatrix(int rows, int columnCount, int[] active, int wantedWidth) {
    this.rows = rows;
    this.columnsABlock = Math.min(wantedWidth, MAX_COLUMNS_A_BLOCK);
    this.starts = new int[Math.ceilDiv(columnCount, columnsABlock) * rows + 1];
    for (int index : active) {
      starts[segment(index, columnCount) + 1]++;
    }
    Arrays.parallelPrefix(starts, Integer::sum);
    this.columns = new char[active.length];
    this.values = new float[active.length];
    this.indices = new int[active.length];
    this.ranks = new int[active.length];
    int[] next = starts.clone();
    for (int rank = 0; rank < active.length; rank++) {
      int index = active[rank];
      int k = next[segment(index, columnCount)]++;
      columns[k] = (char) (index % columnCount % columnsABlock);
      indices[k] = index;
      ranks[k] = rank;
    }
  }

  private int segment(int index, int columnCount) {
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

  /** The column at which a segment's block starts. */
  int firstColumn(int segment) {
    return segment / rows * columnsABlock;
  }

  /** For each of the {@link #values}, its column minus the {@link #firstColumn} of its segment. */
  char[] columns() {
    return columns;
  }
}
