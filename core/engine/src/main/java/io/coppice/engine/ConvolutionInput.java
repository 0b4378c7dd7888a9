package io.coppice.engine;

import java.util.stream.IntStream;

/**
 * Arranges a convolution's input, or its input gradient, so that the values which one weight
 * multiplies for one output row are contiguous in memory.
 */
final class ConvolutionInput {

  private final FeatureMaps maps;
  private final Window window;

  /** Null if the maps are used as they are. */
  private final Phases phases;

  /**
   * @param copied whether to work on a padded copy. That is necessary for a strided convolution,
   *     and for maps that lack the margin which the window needs
   */
  ConvolutionInput(FeatureMaps maps, Window window, boolean copied) {
    this.maps = maps;
    this.window = window;
    this.phases = copied ? new Phases(maps, window.rows(), window.columns()) : null;
  }

  /** Refreshes the copy from the maps, if there is a copy. */
  void read() {
    if (phases != null) {
      phases.split(maps);
    }
  }

  /** Writes the copy back to the maps, if there is a copy. */
  void write() {
    if (phases != null) {
      phases.join(maps);
    }
  }

  float[] values() {
    return phases == null ? maps.values() : phases.values();
  }

  int origin() {
    return phases == null ? maps.row(0, 0) : 0;
  }

  int rowPitch() {
    return phases == null ? maps.rowPitch() : phases.rowPitch();
  }

  /**
   * The index of the input value that a weight multiplies for the first output pixel, relative to
   * {@link #origin}.
   */
  int offset(int weight) {
    int row = window.row(weight);
    int column = window.column(weight);
    int channel = window.input(weight);
    if (phases == null) {
      return channel * maps.planePitch()
          + (row - window.rows().before()) * maps.rowPitch()
          + (column - window.columns().before()) * maps.batch();
    }
    return phases.at(channel, row, column);
  }

  /** The {@link #offset} of each weight of one output channel. */
  int[] offsets() {
    return IntStream.range(0, window.weightsAnOutput()).map(this::offset).toArray();
  }

  /**
   * Views the input as the im2col matrix {@code [weight of an output channel][output pixel and
   * sample]}, without copying it.
   */
  MatrixView unfolded(FeatureMaps out) {
    int[] offsets = offsets();
    int origin = origin();
    return new MatrixView(
        values(),
        offsets.length,
        out.shape().height() * out.runLength(),
        weight -> origin + offsets[weight],
        out.runLength(),
        rowPitch());
  }
}
