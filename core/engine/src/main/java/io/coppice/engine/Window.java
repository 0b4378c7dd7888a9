package io.coppice.engine;

import io.coppice.engine.nn.Axis;

/**
 * The geometry of a convolution: its input and output channels, and how the kernel slides along
 * rows and columns. Methods identify a weight by its row-major index.
 *
 * @param groups an output channel only sees the inputs of its own group; 1 if it sees all
 */
record Window(int inputs, int outputs, Axis rows, Axis columns, int groups) {

  static Window pointwise(int inputs, int outputs) {
    Axis pixel = new Axis(1, 1, 0);
    return new Window(inputs, outputs, pixel, pixel, 1);
  }

  /** Whether there are several groups, as in a depthwise convolution. */
  boolean isGrouped() {
    return groups > 1;
  }

  /** The number of positions in the kernel: its height times its width. */
  int pixels() {
    return rows.size() * columns.size();
  }

  /** The number of weights per output channel. */
  int weightsAnOutput() {
    return inputs / groups * pixels();
  }

  /** Number of weights, {@code [outputs][inputs][rows][columns]}. */
  int weights() {
    return outputs * weightsAnOutput();
  }

  int output(int weight) {
    return weight / weightsAnOutput();
  }

  int input(int weight) {
    int seen = inputs / groups;
    int inGroup = weight / pixels() % seen;
    return isGrouped() ? output(weight) / (outputs / groups) * seen + inGroup : inGroup;
  }

  /** The input row that a weight reads, relative to the window's first row, with dilation. */
  int row(int weight) {
    return weight / columns.size() % rows.size() * rows.dilation();
  }

  /** The input column that a weight reads, relative to the window's first column, with dilation. */
  int column(int weight) {
    return weight % columns.size() * columns.dilation();
  }

  boolean strided() {
    return rows.stride() > 1 || columns.stride() > 1;
  }

  /**
   * Whether the patch method applies. It needs each kernel row to cover a contiguous range of a
   * channels-last input, which rules out dilated and grouped convolutions.
   */
  boolean seesPatches() {
    return !isGrouped() && rows.dilation() == 1 && columns.dilation() == 1;
  }

  /** Margin around the input that the forward pass needs. */
  Margin margin() {
    return strided()
        ? Margin.NONE
        : new Margin(
            Math.max(rows.before(), rows.after()), Math.max(columns.before(), columns.after()));
  }

  /** Margin around the output gradient that the input gradient needs. */
  Margin gradientMargin() {
    return new Margin(gradientMargin(rows), gradientMargin(columns));
  }

  private int gradientMargin(Axis axis) {
    return strided()
        ? (axis.span() - 1) / axis.stride() + 1
        : Math.max(axis.span() - 1 - Math.min(axis.before(), axis.after()), 0);
  }
}
