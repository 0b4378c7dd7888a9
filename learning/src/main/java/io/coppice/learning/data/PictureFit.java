package io.coppice.learning.data;

import io.coppice.learning.data.Picture.Area;

/** What happens to pictures of another shape than a run wants. */
public enum PictureFit {
  /** Cuts off what is too long, the same on both sides. */
  CROP,
  /** Adds black bars. */
  PAD,
  /** Changes the proportions. */
  STRETCH;

  /** The picture in this size. */
  Picture apply(Picture picture, int height, int width) {
    if (picture.height() == height && picture.width() == width) {
      return picture;
    }
    double down = (double) height / picture.height();
    double across = (double) width / picture.width();
    double most = Math.max(down, across);
    return switch (this) {
      case CROP -> picture.scaled(centred(picture, width / most, height / most), height, width);
      case PAD -> padded(picture, Math.min(down, across), height, width);
      case STRETCH ->
          picture.scaled(new Area(0, 0, picture.width(), picture.height()), height, width);
    };
  }

  private static Picture padded(Picture picture, double scale, int height, int width) {
    int rows = Math.clamp(Math.round(picture.height() * scale), 1, height);
    int columns = Math.clamp(Math.round(picture.width() * scale), 1, width);
    Picture inner = STRETCH.apply(picture, rows, columns);
    Picture padded = new Picture(picture.channels(), height, width);
    int top = (height - rows) / 2;
    int left = (width - columns) / 2;
    for (int line = 0; line < picture.channels() * rows; line++) {
      int to = (line / rows * height + top + line % rows) * width + left;
      System.arraycopy(inner.pixels(), line * columns, padded.pixels(), to, columns);
    }
    return padded;
  }

  private static Area centred(Picture picture, double width, double height) {
    return new Area((picture.width() - width) / 2, (picture.height() - height) / 2, width, height);
  }
}
