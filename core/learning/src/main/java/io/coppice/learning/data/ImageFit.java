package io.coppice.learning.data;

import io.coppice.learning.data.Image.Area;

/** What happens to images of another shape than a run wants. */
public enum ImageFit {
  /** Cuts off what is too long, the same on both sides. */
  CROP,
  /** Adds black bars. */
  PAD,
  /** Changes the proportions. */
  STRETCH;

  /** The image in this size. */
  Image apply(Image image, int height, int width) {
    if (image.height() == height && image.width() == width) {
      return image;
    }
    double down = (double) height / image.height();
    double across = (double) width / image.width();
    double most = Math.max(down, across);
    return switch (this) {
      case CROP -> image.scaled(centred(image, width / most, height / most), height, width);
      case PAD -> padded(image, Math.min(down, across), height, width);
      case STRETCH -> image.scaled(new Area(0, 0, image.width(), image.height()), height, width);
    };
  }

  private static Image padded(Image image, double scale, int height, int width) {
    int rows = Math.clamp(Math.round(image.height() * scale), 1, height);
    int columns = Math.clamp(Math.round(image.width() * scale), 1, width);
    Image inner = STRETCH.apply(image, rows, columns);
    Image padded = new Image(image.channels(), height, width);
    int top = (height - rows) / 2;
    int left = (width - columns) / 2;
    for (int line = 0; line < image.channels() * rows; line++) {
      int to = (line / rows * height + top + line % rows) * width + left;
      System.arraycopy(inner.pixels(), line * columns, padded.pixels(), to, columns);
    }
    return padded;
  }

  private static Area centred(Image image, double width, double height) {
    return new Area((image.width() - width) / 2, (image.height() - height) / 2, width, height);
  }
}
