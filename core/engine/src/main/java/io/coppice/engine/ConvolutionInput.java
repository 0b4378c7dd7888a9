package io.coppice.engine;

import java.util.stream.IntStream;

/**
 * A convolution's input, or its gradient, arranged so that each weight sees one run per output row.
 */
final class ConvolutionInput {

  private final FeatureMaps maps;
  private final Window window;

  /** Null if the maps are used as they are. */
  private final Phases phases;

  /**
   * @param copied whether to work on a copy, as strides need, and maps without the window's margin
   */
  ConvolutionInput(FeatureMaps maps, Window window, boolean copied) {
    this.maps = maps;
    this.window = window;
    this.phases = copied ? new Phases(maps, window.rows(), window.columns()) : null;
  }

  /** Brings any copy up to date. */
  void read() {
    if (phases != null) {
      phases.split(maps);
    }
  }

  /** Writes any copy back to the maps. */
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

  /** Where a weight sees the first output pixel's input, relative to {@link #origin}. */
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

  /** The matrix {@code [weight of an output channel][output pixel and sample]} of im2col. */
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
