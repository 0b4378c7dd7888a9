package io.coppice.learning.data;

import io.coppice.learning.data.PictureFile.UnusableException;
import io.coppice.learning.nn.Shape;
import java.io.ByteArrayInputStream;

/**
 * Turns single pictures into inputs of a trained network, as {@link Datasets} does with whole data
 * sets.
 *
 * @param shape of the network's input
 * @param fit what happens to pictures with other proportions
 * @param scaling of the pixels, by channel
 */
public record PictureInput(Shape shape, PictureFit fit, PixelScaling scaling) {

  /**
   * @throws DataFormatException if the network does not take pictures
   */
  public PictureInput {
    if (shape.height() < 2 || (shape.channels() != 1 && shape.channels() != 3)) {
      throw new DataFormatException(
          "The model takes %d x %d x %d values (channels, rows, columns), not pictures.",
          shape.channels(), shape.height(), shape.width());
    }
    if (!scaling.means().stream().allMatch(mean -> mean >= 0 && mean <= 1)) {
      throw new DataFormatException(
          "The model was trained on numbers with the means %s, not on pictures, whose pixels are"
              + " from 0 to 1.",
          scaling.means());
    }
  }

  /**
   * Decodes a picture.
   *
   * @param name for messages
   * @param file JPEG, PNG, WebP, GIF, BMP or TIFF
   * @return the network's input, in the order channel, row, column
   * @throws DataFormatException if it is not a picture, or damaged
   */
  public float[] read(String name, byte[] file) {
    try {
      Picture decoded = new PictureFile(name, () -> new ByteArrayInputStream(file)).decode();
      byte[] pixels =
          fit.apply(decoded, shape.height(), shape.width()).in(shape.channels()).pixels();
      float[] values = new float[pixels.length];
      new Samples.OfBytes(pixels, pixels.length).copy(0, values, 0);
      scaling.apply(values, 0, shape.height() * shape.width());
      return values;
    } catch (UnusableException e) {
      throw new DataFormatException(e, e.getMessage());
    }
  }
}
