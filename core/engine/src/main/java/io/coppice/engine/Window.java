package io.coppice.engine;

import io.coppice.engine.nn.Axis;

/**
 * The windows of a convolution.
 *
 * @param depthwise whether output channel c only sees input channel c
 */
record Window(int inputs, int outputs, Axis rows, Axis columns, boolean depthwise) {

  static Window pointwise(int inputs, int outputs) {
    Axis pixel = new Axis(1, 1, 0);
    return new Window(inputs, outputs, pixel, pixel, false);
  }

  /** Pixels that the kernel sees. */
  int pixels() {
    return rows.size() * columns.size();
  }

  /** Weights of an output channel. */
  int weightsAnOutput() {
    return (depthwise ? 1 : inputs) * pixels();
  }

  /** Number of weights, {@code [outputs][inputs][rows][columns]}. */
  int weights() {
    return outputs * weightsAnOutput();
  }

  int output(int weight) {
    return weight / weightsAnOutput();
  }

  int input(int weight) {
    return depthwise ? output(weight) : weight / pixels() % inputs;
  }

  /** The row that a weight sees, counted from the first row of the kernel. */
  int row(int weight) {
    return weight / columns.size() % rows.size() * rows.dilation();
  }

  /** The column that a weight sees, counted from the first column of the kernel. */
  int column(int weight) {
    return weight % columns.size() * columns.dilation();
  }

  boolean strided() {
    return rows.stride() > 1 || columns.stride() > 1;
  }

  /** Whether all channels of the pixels in a row of the kernel lie side by side in a patch. */
  boolean seesPatches() {
    return !depthwise && rows.dilation() == 1 && columns.dilation() == 1;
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
