package io.coppice.data.image;

import static io.coppice.common.Preconditions.checkArgument;

import io.coppice.data.ImageFit;
import java.awt.image.BufferedImage;

/**
 * One picture of a video.
 *
 * @param rgb {@code [height, width, 3]}, row-major: red, green and blue from 0 to 255, as ffmpeg's
 *     {@code rgb24}. Coppice does not keep the array, so the next frame may reuse it
 */
@SuppressWarnings("ArrayRecordComponent") // equals and hashCode are never used
public record Frame(int width, int height, byte[] rgb) {

  /**
   * Validates the components.
   *
   * @throws IllegalArgumentException if a side is below 1, or the array has another length than
   *     {@code 3 * width * height}
   */
  public Frame {
    checkArgument(
        width > 0 && height > 0 && rgb.length == 3L * width * height,
        "A frame of %d x %d pixels needs 3 bytes for each, not %d in all.",
        width,
        height,
        rgb.length);
  }

  /** Returns the box from (0, 0) to (width, height), which covers the whole frame. */
  public Box box() {
    return new Box(0, 0, width, height);
  }

  /**
   * For Coppice's own commands: crops an object, and resizes it to {@code side} x {@code side}
   * pixels.
   */
  public BufferedImage crop(Box object, int side) {
    byte[] pixels = part(object.crop(box())).fitted(ImageFit.STRETCH, side, side).pixels();
    BufferedImage image = new BufferedImage(side, side, BufferedImage.TYPE_INT_RGB);
    int plane = side * side;
    for (int i = 0; i < plane; i++) {
      int colour = 0;
      for (int c = 0; c < 3; c++) {
        colour = colour << 8 | (pixels[c * plane + i] & 0xff);
      }
      image.setRGB(i % side, i / side, colour);
    }
    return image;
  }

  Image part(Box part) {
    Image image = new Image(3, part.height(), part.width());
    byte[] pixels = image.pixels();
    int next = 0;
    for (int c = 0; c < 3; c++) {
      for (int y = part.top(); y < part.bottom(); y++) {
        for (int x = part.left(); x < part.right(); x++) {
          pixels[next++] = rgb[3 * (y * width + x) + c];
        }
      }
    }
    return image;
  }
}
