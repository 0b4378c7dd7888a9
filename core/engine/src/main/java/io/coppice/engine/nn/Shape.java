package io.coppice.engine.nn;

import java.util.List;
import java.util.stream.Stream;

/**
 * The shape of one sample between two layers. A vector of features has height and width 1.
 *
 * @param channels channels or features, at least 1
 * @param height in pixels, at least 1
 * @param width in pixels, at least 1
 */
public record Shape(int channels, int height, int width) {

  /** Number of values. */
  public int size() {
    return Math.multiplyExact(Math.multiplyExact(channels, height), width);
  }

  /** Number of positions, height x width. */
  public int positions() {
    return Math.multiplyExact(height, width);
  }

  /** Returns a shape with the same height and width, but another number of channels. */
  public Shape withChannels(int others) {
    return new Shape(others, height, width);
  }

  /**
   * Whether two shapes are equal apart from axes of length 1, so that the same values fit both. For
   * example, a signal of 6 channels and 100 steps is also an image of 6 x 100 pixels.
   */
  public boolean isLike(Shape other) {
    return lengths().equals(other.lengths());
  }

  private List<Integer> lengths() {
    return Stream.of(channels, height, width).filter(length -> length > 1).toList();
  }

  @Override
  public String toString() {
    return channels + " x " + height + " x " + width;
  }
}
