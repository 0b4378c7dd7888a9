package io.coppice.console.data;

import io.coppice.data.Dataset;
import java.io.PrintWriter;

/** Draws an image in a terminal, from dark to bright. Each character shows two rows of pixels. */
final class TextImage {

  private static final String SHADES = " .:-=+*#%@";
  private static final int COLUMNS = 32;

  private TextImage() {}

  static void print(Dataset data, int image, PrintWriter out) {
    float[] pixels = new float[data.sampleSize()];
    data.copySample(image, pixels, 0);
    int plane = data.height() * data.width();
    double step = Math.max(1, (double) data.width() / COLUMNS);
    float least = Float.MAX_VALUE;
    float greatest = -Float.MAX_VALUE;
    for (float pixel : pixels) {
      least = Math.min(least, pixel);
      greatest = Math.max(greatest, pixel);
    }
    for (double row = 0; row < data.height(); row += 2 * step) {
      StringBuilder line = new StringBuilder("  ");
      for (double column = 0; column < data.width(); column += step) {
        double sum = 0;
        for (int c = 0; c < data.channels(); c++) {
          sum += pixels[c * plane + (int) row * data.width() + (int) column];
        }
        double bright = (sum / data.channels() - least) / Math.max(1e-9, greatest - least);
        line.append(SHADES.charAt((int) Math.round(bright * (SHADES.length() - 1))));
      }
      out.println(line.toString().stripTrailing());
    }
  }
}
