package io.coppice.learning.data.image;

import io.coppice.learning.data.DataFormatException;
import io.coppice.learning.data.ImageFit;
import io.coppice.learning.data.PixelScaling;
import io.coppice.learning.data.image.ImageFile.UnusableException;
import io.coppice.learning.nn.Shape;
import java.io.ByteArrayInputStream;

/**
 * Turns single images into inputs of a trained network, as {@code Datasets} does with whole data
 * sets.
 *
 * @param shape of the network's input
 * @param fit what happens to images with other proportions
 * @param scaling of the pixels, by channel
 */
public record ImageInput(Shape shape, ImageFit fit, PixelScaling scaling) {

  /**
   * @throws DataFormatException if the network does not take images
   */
  public ImageInput {
    if (shape.height() < 2 || (shape.channels() != 1 && shape.channels() != 3)) {
      throw new DataFormatException(
          "The model takes %d x %d x %d values (channels, rows, columns), not images.",
          shape.channels(), shape.height(), shape.width());
    }
    if (!scaling.means().stream().allMatch(mean -> mean >= 0 && mean <= 1)) {
      throw new DataFormatException(
          "The model was trained on numbers with the means %s, not on images, whose pixels are"
              + " from 0 to 1.",
          scaling.means());
    }
  }

  /**
   * Decodes an image.
   *
   * @param name for messages
   * @param file JPEG, PNG, WebP, GIF, BMP or TIFF
   * @return the network's input, in the order channel, row, column
   * @throws DataFormatException if it is not an image, or damaged
   */
  public float[] read(String name, byte[] file) {
    try {
      Image decoded =
          new ImageFile(name, () -> new ByteArrayInputStream(file))
              .decode(Math.max(shape.height(), shape.width()));
      return values(decoded.fitted(fit, shape.height(), shape.width()));
    } catch (UnusableException e) {
      throw new DataFormatException(e, e.getMessage());
    }
  }

  /**
   * Reads a frame that already has the network's height and width.
   *
   * @param rgb in the order row, column, colour; three colours even for a grey network
   * @return the network's input, in the order channel, row, column
   */
  public float[] read(byte[] rgb) {
    Image image = new Image(3, shape.height(), shape.width());
    int plane = shape.positions();
    for (int c = 0; c < 3; c++) {
      for (int i = 0; i < plane; i++) {
        image.pixels()[c * plane + i] = rgb[3 * i + c];
      }
    }
    return values(image);
  }

  private float[] values(Image fitted) {
    float[] values = new float[shape.size()];
    fitted.in(shape.channels()).copy(values, 0);
    scaling.apply(values, 0, shape.positions());
    return values;
  }
}
