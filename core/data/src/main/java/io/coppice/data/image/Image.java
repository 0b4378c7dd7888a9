package io.coppice.data.image;

import io.coppice.data.ImageFit;

/**
 * A decoded image.
 *
 * @param channels 1 for grey, 3 for red, green, blue
 * @param pixels one byte per value, in the order channel, row, column
 * @param lowBytes the lower halves of 16-bit values, in the same order; empty with 8 bits
 */
@SuppressWarnings("ArrayRecordComponent") // equals and hashCode are never used
record Image(int channels, int height, int width, byte[] pixels, byte[] lowBytes) {

  /** A rectangle in pixel coordinates, which may be fractional. */
  record Area(double left, double top, double width, double height) {}

  Image(int channels, int height, int width) {
    this(channels, height, width, false);
  }

  Image(int channels, int height, int width, boolean isDeep) {
    this(
        channels,
        height,
        width,
        new byte[channels * height * width],
        new byte[isDeep ? channels * height * width : 0]);
  }

  /** Whether values have 16 bits. */
  boolean isDeep() {
    return lowBytes.length > 0;
  }

  int white() {
    return isDeep() ? 0xffff : 0xff;
  }

  private int get(int index) {
    int high = pixels[index] & 0xff;
    return isDeep() ? high << 8 | (lowBytes[index] & 0xff) : high;
  }

  void set(int index, int value) {
    pixels[index] = (byte) (isDeep() ? value >> 8 : value);
    if (isDeep()) {
      lowBytes[index] = (byte) value;
    }
  }

  /** Writes all values, from 0 to 1. */
  void copy(float[] target, int offset) {
    for (int i = 0; i < pixels.length; i++) {
      target[offset + i] = get(i) / (float) white();
    }
  }

  /**
   * Rotates or mirrors the image so that it is upright.
   *
   * @param orientation EXIF's number for how the camera was held; 1 is upright
   */
  Image turned(int orientation) {
    if (orientation < 2 || orientation > 8) {
      return this;
    }
    boolean isOnItsSide = orientation >= 5;
    boolean startsAtLastRow = "3467".indexOf('0' + orientation) >= 0;
    boolean startsAtLastColumn = "2378".indexOf('0' + orientation) >= 0;
    Image turned =
        new Image(channels, isOnItsSide ? width : height, isOnItsSide ? height : width, isDeep());
    int next = 0;
    for (int c = 0; c < channels; c++) {
      for (int y = 0; y < turned.height; y++) {
        for (int x = 0; x < turned.width; x++) {
          int row = isOnItsSide ? x : y;
          int column = isOnItsSide ? y : x;
          row = startsAtLastRow ? height - 1 - row : row;
          column = startsAtLastColumn ? width - 1 - column : column;
          turned.set(next++, get((c * height + row) * width + column));
        }
      }
    }
    return turned;
  }

  /** Converts the image to grey (1 channel) or RGB (3 channels). */
  Image in(int wanted) {
    if (wanted == channels) {
      return this;
    }
    Image converted = new Image(wanted, height, width, isDeep());
    int plane = height * width;
    for (int i = 0; i < plane; i++) {
      if (wanted == 1) { // luma, as in ITU-R BT.601
        int sum = 299 * get(i) + 587 * get(plane + i) + 114 * get(2 * plane + i);
        converted.set(i, (sum + 500) / 1000);
      } else {
        for (int c = 0; c < wanted; c++) {
          converted.set(c * plane + i, get(i));
        }
      }
    }
    return converted;
  }

  /** Crops the image to a box, which must lie inside it. */
  Image part(Box box) {
    Image part = new Image(channels, box.height(), box.width(), isDeep());
    for (int line = 0; line < channels * part.height; line++) {
      int from =
          (line / part.height * height + box.top() + line % part.height) * width + box.left();
      System.arraycopy(pixels, from, part.pixels, line * part.width, part.width);
      if (isDeep()) {
        System.arraycopy(lowBytes, from, part.lowBytes, line * part.width, part.width);
      }
    }
    return part;
  }

  /** Resamples an area of the image to the given size. */
  Image scaled(Area area, int newHeight, int newWidth) {
    Weights across = Weights.of(area.left, area.width, width, newWidth);
    Weights down = Weights.of(area.top, area.height, height, newHeight);
    Image scaled = new Image(channels, newHeight, newWidth, isDeep());
    float[] narrow = new float[height * newWidth];
    for (int c = 0; c < channels; c++) {
      int plane = c * height * width;
      for (int y = down.first(); y < down.end(); y++) {
        for (int x = 0; x < newWidth; x++) {
          float[] weights = across.weights[x];
          int from = plane + y * width + across.starts[x];
          float sum = 0;
          for (int i = 0; i < weights.length; i++) {
            sum += weights[i] * get(from + i);
          }
          narrow[y * newWidth + x] = sum;
        }
      }
      for (int y = 0; y < newHeight; y++) {
        float[] weights = down.weights[y];
        for (int x = 0; x < newWidth; x++) {
          float sum = 0;
          for (int i = 0; i < weights.length; i++) {
            sum += weights[i] * narrow[(down.starts[y] + i) * newWidth + x];
          }
          scaled.set((c * newHeight + y) * newWidth + x, Math.min(white(), Math.round(sum)));
        }
      }
    }
    return scaled;
  }

  /**
   * The weights of a triangle filter for resizing along one axis. The filter widens when it
   * downscales, to avoid aliasing.
   */
  private record Weights(int[] starts, float[][] weights) {

    static Weights of(double start, double length, int pixels, int newPixels) {
      double step = length / newPixels;
      double reach = Math.max(1, step);
      int[] starts = new int[newPixels];
      float[][] weights = new float[newPixels][];
      for (int i = 0; i < newPixels; i++) {
        double centre = start + (i + 0.5) * step;
        int from = Math.clamp((int) (centre - reach + 0.5), 0, pixels - 1);
        int to = Math.clamp((int) (centre + reach + 0.5), from + 1, pixels);
        double sum = 0;
        for (int p = from; p < to; p++) {
          sum += weight(p, centre, reach);
        }
        starts[i] = from;
        weights[i] = new float[to - from];
        for (int p = from; p < to; p++) {
          weights[i][p - from] = (float) (weight(p, centre, reach) / sum);
        }
      }
      return new Weights(starts, weights);
    }

    private static double weight(int pixel, double centre, double reach) {
      return Math.max(0, 1 - Math.abs(pixel + 0.5 - centre) / reach);
    }

    int first() {
      return starts[0];
    }

    int end() {
      return starts[starts.length - 1] + weights[weights.length - 1].length;
    }
  }

  /**
   * Resizes the image. If the aspect ratio differs, it crops, pads or stretches as {@code fit}
   * says.
   */
  Image fitted(ImageFit fit, int newHeight, int newWidth) {
    if (height == newHeight && width == newWidth) {
      return this;
    }
    double down = (double) newHeight / height;
    double across = (double) newWidth / width;
    double most = Math.max(down, across);
    return switch (fit) {
      case CROP -> scaled(centred(newWidth / most, newHeight / most), newHeight, newWidth);
      case PAD -> padded(Math.min(down, across), newHeight, newWidth);
      case STRETCH -> scaled(new Area(0, 0, width, height), newHeight, newWidth);
    };
  }

  private Image padded(double scale, int newHeight, int newWidth) {
    int rows = Math.clamp(Math.round(height * scale), 1, newHeight);
    int columns = Math.clamp(Math.round(width * scale), 1, newWidth);
    Image inner = fitted(ImageFit.STRETCH, rows, columns);
    Image padded = new Image(channels, newHeight, newWidth, isDeep());
    int top = (newHeight - rows) / 2;
    int left = (newWidth - columns) / 2;
    for (int line = 0; line < channels * rows; line++) {
      int to = (line / rows * newHeight + top + line % rows) * newWidth + left;
      for (int x = 0; x < columns; x++) {
        padded.set(to + x, inner.get(line * columns + x));
      }
    }
    return padded;
  }

  private Area centred(double newWidth, double newHeight) {
    return new Area((width - newWidth) / 2, (height - newHeight) / 2, newWidth, newHeight);
  }
}
