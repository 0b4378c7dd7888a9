package io.coppice.engine;

import io.coppice.engine.nn.Shape;

/**
 * The memory layout of {@link FeatureMaps}.
 *
 * @param tight whether there are no gaps between the rows
 * @param margin the border of zeros around every map; none in tight maps
 * @param rowPitch the least distance between two rows, in floats; 0 for just enough to hold margin
 *     and slack
 */
record Form(boolean tight, Margin margin, int rowPitch) {

  /** What a convolution writes: no margin, but slack for whole SIMD vectors after every row. */
  static final Form ROUNDED = new Form(false, Margin.NONE, 0);

  /** No gaps: what a linear layer reads and writes. */
  static final Form TIGHT = new Form(true, Margin.NONE, 0);

  /** A margin around every map: what a convolution reads. */
  static Form padded(Margin margin) {
    return new Form(false, margin, 0);
  }

  /**
   * Returns this form with the row distance of the given maps, so that a convolution between the
   * two can process several rows as one run.
   */
  Form inStepWith(FeatureMaps maps) {
    return tight ? this : new Form(false, margin, maps.rowPitch());
  }

  /** The form of the gradient of these maps. */
  static Form of(FeatureMaps maps) {
    return maps.isTight() ? TIGHT : ROUNDED;
  }

  /** Whether a layer that wants its input in this form can read these maps. */
  boolean isServedBy(FeatureMaps maps) {
    return tight ? maps.isTight() : maps.isRounded() && maps.margin().contains(margin);
  }

  /**
   * A form for maps that two layers read, one in this form and one in the other. If either is
   * tight, so is the result, because tight maps cannot have a margin.
   */
  Form with(Form other) {
    return tight ? this : other.tight ? other : padded(margin.with(other.margin));
  }

  FeatureMaps create(Shape shape, int samples) {
    return tight
        ? FeatureMaps.tight(shape, samples)
        : FeatureMaps.padded(shape, samples, margin, rowPitch);
  }
}
