package io.coppice.engine;

import io.coppice.engine.nn.Shape;

/**
 * How feature maps lie in memory.
 *
 * @param tight whether there are no gaps between the rows
 * @param margin zeros around every map, none in tight maps
 * @param rowPitch least number of floats from a row to the next; 0 for what margin and slack need
 */
record Form(boolean tight, Margin margin, int rowPitch) {

  /** No margin, and room for whole vectors after every row: what a convolution writes. */
  static final Form ROUNDED = new Form(false, Margin.NONE, 0);

  /** No gaps: what a linear layer reads and writes. */
  static final Form TIGHT = new Form(true, Margin.NONE, 0);

  /** A margin around every map: what a convolution reads. */
  static Form padded(Margin margin) {
    return new Form(false, margin, 0);
  }

  /**
   * Returns this form with rows as far apart as those of other maps, so that a convolution can take
   * several at once.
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

  /** A form for the readers of both. Tight wins, since tight maps have no margin. */
  Form with(Form other) {
    return tight ? this : other.tight ? other : padded(margin.with(other.margin));
  }

  FeatureMaps create(Shape shape, int samples) {
    return tight
        ? FeatureMaps.tight(shape, samples)
        : FeatureMaps.padded(shape, samples, margin, rowPitch);
  }
}
