package io.coppice.engine.nn;

import static io.coppice.common.Preconditions.checkArgument;

import java.util.stream.IntStream;

/**
 * How the window of a convolution or pooling layer slides along one axis of the feature maps. A
 * window never reaches beyond the padding, so a stride that does not fit evenly drops the last
 * pixels.
 *
 * @param size the kernel size in pixels, at least 1
 * @param stride pixels from one window to the next, at least 1
 * @param before pixels of padding before the maps, at least 0
 * @param after pixels of padding after the maps, at least 0
 * @param dilation distance between the pixels that a window sees, 1 for neighbours
 */
public record Axis(int size, int stride, int before, int after, int dilation) {

  /** Size 1 and stride 1, without padding. A 1-D convolution uses this for its other axis. */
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

  /** The extent of a window in pixels, including the gaps that dilation leaves. */
  public int span() {
    return Math.addExact(Math.multiplyExact(size - 1, dilation), 1);
  }

  /** The length of a map along this axis after padding, in pixels. */
  public int padded(int pixels) {
    return Math.addExact(Math.addExact(before, pixels), after);
  }

  /** The output length for an input of this many pixels. 0 if not even one window fits. */
  public int windows(int pixels) {
    return padded(pixels) < span() ? 0 : (padded(pixels) - span()) / stride + 1;
  }

  /** The index of the first input pixel that a window sees, skipping any padding. */
  public int first(int window) {
    int start = window * stride - before;
    return start < 0 ? start + Math.ceilDiv(-start, dilation) * dilation : start;
  }

  /** The exclusive end of a window in a map of this many pixels, not counting any padding. */
  public int end(int window, int pixels) {
    return Math.min(window * stride - before + span(), pixels);
  }

  /** Whether every window sees at least one pixel that is not padding. */
  boolean seesPixels(int pixels) {
    return IntStream.range(0, windows(pixels)).allMatch(w -> first(w) < end(w, pixels));
  }
}
