package io.coppice.data.image;

import java.awt.image.BufferedImage;
import java.awt.image.ColorModel;
import java.awt.image.DataBuffer;
import java.awt.image.IndexColorModel;
import java.awt.image.Raster;
import java.io.IOException;
import java.util.stream.IntStream;

/**
 * Turns what decoders return into grey, or red, green and blue. Java's own conversion would
 * brighten grey images. What is transparent becomes white, as on paper.
 */
final class ImageColours {

  private static final int WHITE = 255;

  private ImageColours() {}

  static Image of(BufferedImage decoded) throws IOException {
    return decoded.getColorModel() instanceof IndexColorModel palette
        ? ofPalette(decoded.getRaster(), palette)
        : ofSamples(decoded.getRaster(), decoded.getColorModel());
  }

  private static Image ofSamples(Raster raster, ColorModel model) throws IOException {
    if (raster.getTransferType() == DataBuffer.TYPE_FLOAT
        || raster.getTransferType() == DataBuffer.TYPE_DOUBLE) {
      throw new IOException("it has fractions instead of colours; save it as a NumPy array");
    }
    int colours = model.getNumColorComponents();
    boolean isDeep = raster.getSampleModel().getSampleSize(0) > Byte.SIZE;
    Image image = new Image(colours < 3 ? 1 : 3, raster.getHeight(), raster.getWidth(), isDeep);
    long white = image.white();
    int width = raster.getWidth();
    for (int y = 0; y < raster.getHeight(); y++) { // whole planes would take four times the memory
      int[] black = colours == 4 ? samples(raster, y, 3) : new int[0];
      int[] opacity = model.hasAlpha() ? samples(raster, y, colours) : new int[0];
      for (int c = 0; c < image.channels(); c++) {
        int[] samples = samples(raster, y, c);
        for (int x = 0; x < width; x++) {
          int value = samples[x];
          if (black.length > 0) { // CMYK
            value = (int) ((white - value) * (white - black[x]) / white);
          }
          if (opacity.length > 0) {
            value = onWhite(value, opacity[x], white);
          }
          image.set((c * raster.getHeight() + y) * width + x, value);
        }
      }
    }
    return image;
  }

  /** One row of a channel in 8 bits, or in 16 if it has more. */
  private static int[] samples(Raster raster, int row, int channel) {
    int[] samples = raster.getSamples(0, row, raster.getWidth(), 1, channel, (int[]) null);
    int bits = raster.getSampleModel().getSampleSize(channel);
    if (bits > Byte.SIZE) {
      for (int i = 0; i < samples.length; i++) {
        samples[i] = samples[i] << (Integer.SIZE - bits) >>> Short.SIZE;
      }
    }
    return samples;
  }

  private static Image ofPalette(Raster raster, IndexColorModel palette) {
    int[] colours = new int[palette.getMapSize()];
    palette.getRGBs(colours);
    int[][] values = new int[3][colours.length];
    for (int c = 0; c < 3; c++) {
      for (int i = 0; i < colours.length; i++) {
        values[c][i] = onWhite(colours[i] >> 16 - 8 * c & 0xff, colours[i] >>> 24, WHITE);
      }
    }
    boolean isGrey =
        IntStream.range(0, colours.length)
            .allMatch(i -> values[0][i] == values[1][i] && values[1][i] == values[2][i]);
    Image image = new Image(isGrey ? 1 : 3, raster.getHeight(), raster.getWidth());
    int[] indices = raster.getSamples(0, 0, raster.getWidth(), raster.getHeight(), 0, (int[]) null);
    for (int c = 0; c < image.channels(); c++) {
      for (int i = 0; i < indices.length; i++) {
        image.pixels()[c * indices.length + i] = (byte) values[c][indices[i]];
      }
    }
    return image;
  }

  private static int onWhite(int value, int opacity, long white) {
    return (int) (((long) value * opacity + white * (white - opacity)) / white);
  }
}
