package io.coppice.engine;

/**
 * A product of two matrices, which ND4J computes tile by tile. Only the tiles are copied out of the
 * heap, so native memory does not grow with the size or the number of networks.
 */
record NativeProduct(MatrixView a, boolean transposesA, MatrixView b, boolean transposesB) {

  /** Receives the result, one piece of a row at a time. It may overwrite the array. */
  interface Target {
    void accept(int row, int column, float[] values, int length);
  }

  /**
   * The least rows or columns in one thread's strip of the result. Each strip copies one whole
   * factor again, so a narrower strip would spend most of its time copying.
   */
  private static final int MIN_STRIP = 32;

  int rows() {
    return transposesA ? a.columns() : a.rows();
  }

  int columns() {
    return transposesB ? b.rows() : b.columns();
  }

  /** The inner dimension of the product: the number of terms summed for each value. */
  int depth() {
    return transposesA ? a.rows() : a.columns();
  }

  private long work() {
    return (long) rows() * columns() * depth();
  }

  /** Computes strips of the result on several cores. Needs {@link Nd4jSupport#isUsable}. */
  void compute(Target target) {
    if (rows() > columns()) {
      computeByRows(1, target);
    } else {
      split(columns(), 1, (from, to) -> Nd4jTiles.multiply(this, 0, rows(), from, to, target));
    }
  }

  /**
   * Like {@link #compute}, for a target whose rows overlap in memory.
   *
   * @param together the size of the groups of consecutive rows that may overlap. Each group goes to
   *     one thread
   */
  void computeByRows(int together, Target target) {
    split(rows(), together, (from, to) -> Nd4jTiles.multiply(this, from, to, 0, columns(), target));
  }

  private void split(int length, int together, Cores.Part strip) {
    long groups = length / together;
    int perCore = Math.ceilDiv(length, Cores.count() * Nd4jTiles.SIDE);
    int strips =
        Math.clamp(length / MIN_STRIP, 1, (int) Math.min(groups, perCore * (long) Cores.count()));
    Cores.split(
        strips,
        work(),
        (from, to) ->
            strip.compute(
                (int) (groups * from / strips) * together,
                (int) (groups * to / strips) * together));
  }
}
