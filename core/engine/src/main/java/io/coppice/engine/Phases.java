package io.coppice.engine;

import io.coppice.engine.kernels.Kernels;
import io.coppice.engine.nn.Axis;

/**
 * A padded copy of feature maps for a strided convolution (polyphase decomposition). Each map is
 * split into <em>phases</em> by its row and column indices modulo the strides: {@code [channel][row
 * remainder][column remainder][row][column][sample]}. The pixels that one weight multiplies are
 * then contiguous within each row of one phase.
 */
final class Phases {

  private final int rowStride;
  private final int columnStride;
  private final int top;
  private final int left;
  private final int rows;
  private final int columns;
  private final int batch;
  private final int rowPitch;
  private final float[] values;

  Phases(FeatureMaps maps, Axis ofRows, Axis ofColumns) {
    this.rowStride = ofRows.stride();
    this.columnStride = ofColumns.stride();
    this.top = ofRows.before();
    this.left = ofColumns.before();
    this.rows = Math.ceilDiv(ofRows.padded(maps.shape().height()), rowStride);
    this.columns = Math.ceilDiv(ofColumns.padded(maps.shape().width()), columnStride);
    this.batch = maps.batch();
    this.rowPitch = Kernels.withSlack(columns * batch);
    this.values =
        new float
            [Math.multiplyExact(maps.shape().channels() * rowStride * columnStride, rows * rowPitch)
                + 2 * Kernels.SLACK
                + rowPitch];
  }

  float[] values() {
    return values;
  }

  int rows() {
    return rows;
  }

  int rowPitch() {
    return rowPitch;
  }

  int planePitch() {
    return rows * rowPitch;
  }

  /** The length of one row of a phase, in floats, without slack. */
  int runLength() {
    return columns * batch;
  }

  void split(FeatureMaps maps) {
    move(maps, true);
  }

  /** Interleaves the phases back into the maps, and drops the padding. */
  void join(FeatureMaps maps) {
    move(maps, false);
  }

  private void move(FeatureMaps maps, boolean split) {
    int width = maps.shape().width();
    int step = columnStride * batch;
    Cores.forEachChannel(
        maps,
        c -> {
          for (int y = 0; y < maps.shape().height(); y++) {
            for (int x = 0; x < columnStride; x++) {
              int pixels = Math.ceilDiv(width - x, columnStride);
              int whole = maps.row(c, y) + x * batch;
              int part = at(c, y + top, x + left);
              if (split) {
                copy(maps.values(), whole, step, values, part, batch, pixels);
              } else {
                copy(values, part, batch, maps.values(), whole, step, pixels);
              }
            }
          }
        });
  }

  private void copy(float[] from, int p, int fromStep, float[] to, int q, int toStep, int pixels) {
    if (columnStride == 1) {
      System.arraycopy(from, p, to, q, pixels * batch);
      return;
    }
    for (int x = 0; x < pixels; x++, p += fromStep, q += toStep) {
      if (batch == 1) {
        to[q] = from[p];
      } else {
        System.arraycopy(from, p, to, q, batch);
      }
    }
  }

  /** The index of a pixel's first sample. Row and column are coordinates in the padded map. */
  int at(int channel, int row, int column) {
    int part = (channel * rowStride + row % rowStride) * columnStride + column % columnStride;
    return part * planePitch() + row / rowStride * rowPitch + column / columnStride * batch;
  }
}
