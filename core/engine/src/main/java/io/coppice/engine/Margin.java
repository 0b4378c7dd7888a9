package io.coppice.engine;

/**
 * The border of zeros around every feature map, which serves as a convolution's padding.
 *
 * @param rows number of rows above and below
 * @param columns number of columns on the left and on the right
 */
record Margin(int rows, int columns) {

  static final Margin NONE = new Margin(0, 0);

  boolean contains(Margin other) {
    return rows >= other.rows && columns >= other.columns;
  }

  /** The smallest margin that contains both this one and the other. */
  Margin with(Margin other) {
    return new Margin(Math.max(rows, other.rows), Math.max(columns, other.columns));
  }
}
