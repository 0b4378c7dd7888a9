package io.coppice.data.image;

import io.coppice.common.user.DataFormatException;
import io.coppice.data.ImageFit;
import io.coppice.data.PixelScaling;
import io.coppice.data.image.ImageFile.UnusableException;
import io.coppice.engine.nn.Shape;
import java.io.ByteArrayInputStream;

/**
 * Turns single images into inputs of a trained network, as {@code Datasets} does with whole data
 * sets.
 *
 * @param shape the network's input shape
 * @param fit how images with another aspect ratio are resized
 * @param scaling the normalisation of each channel
 */
public record ImageInput(Shape shape, ImageFit fit, PixelScaling scaling) {

  /**
   * Validates the components.
   *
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
   * @param name the image's name in messages
   * @param file the content of a JPEG, PNG, WebP, GIF, BMP or TIFF file
   * @return the network's input, in the order channel, row, column
   * @throws DataFormatException if it is not an image, or damaged
   */
  public float[] read(String name, byte[] file) {
    return read(new ImageFile(name, () -> new ByteArrayInputStream(file)));
  }

  /**
   * Decodes a region of an image.
   *
   * @param isObject whether the region is an object's bounding box, which is first widened to a
   *     {@linkplain Box#crop square with a margin}
   * @throws DataFormatException if it is not an image, or the region is not inside it
   */
  public float[] read(String name, byte[] file, Box region, boolean isObject) {
    Photo photo = new Photo(new ImageFile(name, () -> new ByteArrayInputStream(file)));
    return read(photo.part(region, isObject, region.toString()));
  }

  private float[] read(ImageFile file) {
    try {
      return values(file.decode(Math.max(shape.height(), shape.width())));
    } catch (UnusableException e) {
      throw new DataFormatException(e, e.getMessage());
    }
  }

  /**
   * Turns a region of a frame into the network's input.
   *
   * @throws DataFormatException if the region is not inside the frame
   */
  public float[] read(Frame frame, Box region, boolean isObject) {
    if (!frame.box().contains(region)) {
      throw new DataFormatException(
          "The region %s is not inside the frame of %d x %d pixels.",
          region, frame.width(), frame.height());
    }
    int side = Math.max(shape.height(), shape.width());
    return values(
        isObject
            ? frame.part(region.crop(frame.box())).fitted(ImageFit.STRETCH, side, side)
            : frame.part(region));
  }

  /**
   * The share of a picture that the network does not see, from 0 to 1.
   *
   * @param proportions the picture's width, divided by its height
   */
  public double cutOff(double proportions) {
    double ratio = proportions * shape.height() / shape.width();
    return fit == ImageFit.CROP ? 1 - Math.min(ratio, 1 / ratio) : 0;
  }

  private float[] values(Image image) {
    float[] values = new float[shape.size()];
    image.fitted(fit, shape.height(), shape.width()).in(shape.channels()).copy(values, 0);
    scaling.apply(values, 0, shape.positions());
    return values;
  }
}
