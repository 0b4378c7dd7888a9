package io.coppice.engine.nn;

import static io.coppice.common.Preconditions.checkArgument;

import java.util.stream.IntStream;

/**
 * How the windows of a convolution or a pool lie along one axis of the maps. There is no window
 * where it would exceed the padding. So a stride that does not divide the maps drops their last
 * pixels.
 *
 * @param size pixels that a window sees, at least 1
 * @param stride pixels from one window to the next, at least 1
 * @param before pixels of padding before the maps, at least 0
 * @param after pixels of padding after the maps, at least 0
 * @param dilation distance between the pixels that a window sees, 1 for neighbours
 */
public record Axis(int size, int stride, int before, int after, int dilation) {

  /** Every pixel is a window: what a 1-D convolution does along the other axis. */
  public static final Axis SINGLE = new Axis(1, 1, 0);

  public Axis {
    checkArgument(
        size >= 1 && stride >= 1 && before >= 0 && after >= 0 && dilation >= 1,
        "windows need a size, stride and dilation of at least 1 pixel and a padding of at"
            + " least 0, not %d, %d, %d and %d",
        size,
        stride,
        dilation,
        Math.min(before, after));
  }

  /** Creates an axis with equal padding at both ends, and no dilation. */
  public Axis(int size, int stride, int padding) {
    this(size, stride, padding, padding, 1);
  }

  /** Pixels from the first that a window sees to the last, both included. */
  public int span() {
    return Math.addExact(Math.multiplyExact(size - 1, dilation), 1);
  }

  /** Pixels of a map with its padding. */
  public int padded(int pixels) {
    return Math.addExact(Math.addExact(before, pixels), after);
  }

  /** Number of windows along so many pixels of a map. 0 if there is no room for one. */
  public int windows(int pixels) {
    return padded(pixels) < span() ? 0 : (padded(pixels) - span()) / stride + 1;
  }

  /** The first pixel that a window sees in a map, without the padding. */
  public int first(int window) {
    int start = window * stride - before;
    return start < 0 ? start + Math.ceilDiv(-start, dilation) * dilation : start;
  }

  /** The pixel of a map after which a window sees nothing more. */
  public int end(int window, int pixels) {
    return Math.min(window * stride - before + span(), pixels);
  }

  /** Whether every window sees at least one pixel that is not padding. */
  boolean seesPixels(int pixels) {
    return IntStream.range(0, windows(pixels)).allMatch(w -> first(w) < end(w, pixels));
  }
}
