package io.coppice.serving;

import io.coppice.data.image.Box;
import io.coppice.data.image.Frame;
import java.text.Normalizer;
import java.util.HexFormat;
import java.util.Locale;

/**
 * Draws labelled boxes into frames. It has its own bitmap font, because the Java runtime in the
 * partners' archive has no fonts.
 */
final class Painter {

  private static final String LETTERS = "?0123456789ABCDEFGHIJKLMNOPQRSTUVWXYZ .,-_:";

  /**
   * The font: five bytes for each of the {@link #LETTERS}, one per column. A byte's lowest bit is
   * the top row.
   */
  private static final byte[] COLUMNS =
      HexFormat.of()
          .parseHex(
              "0201510906"
                  + "3e5149453e00427f400042615149462141454b311814127f10"
                  + "27454545393c4a49493001710905033649494936064949291e"
                  + "7e1111117e7f494949363e414141227f4141221c7f494949417f090909013e4149497a"
                  + "7f0808087f00417f41002040413f017f081422417f404040407f020c027f7f0408107f"
                  + "3e4141413e7f090909063e4151215e7f09192946464949493101017f01013f4040403f"
                  + "1f2040201f3f4038403f631408146307087008076151494543"
                  + "000000000000606000000050300000080808080840404040400036360000");

  /**
   * Bright enough for black letters, and distinguishable for colour-blind people (after Okabe and
   * Ito).
   */
  private static final int[] COLOURS = {0xf0e442, 0x56b4e9, 0xe69f00, 0x2fd0a0, 0xe79ac4, 0xffffff};

  private Painter() {}

  /**
   * Draws a box and its name into the frame's pixels.
   *
   * @param number chooses the colour
   */
  static void draw(Frame frame, Box box, String name, int number) {
    int dot = Math.max(1, frame.height() / 270);
    int colour = COLOURS[number % COLOURS.length];
    fill(frame, box.left(), box.top(), box.width(), dot, colour);
    fill(frame, box.left(), box.bottom() - dot, box.width(), dot, colour);
    fill(frame, box.left(), box.top(), dot, box.height(), colour);
    fill(frame, box.right() - dot, box.top(), dot, box.height(), colour);
    String text =
        Normalizer.normalize(name.toUpperCase(Locale.ROOT), Normalizer.Form.NFD)
            .replaceAll("\\p{M}", "");
    int width = (6 * text.length() + 1) * dot;
    int left = Math.max(0, Math.min(box.left(), frame.width() - width));
    int top = Math.max(0, box.top() - 9 * dot);
    fill(frame, left, top, width, 9 * dot, colour);
    for (int i = 0; i < 5 * text.length(); i++) {
      int column = COLUMNS[5 * Math.max(0, LETTERS.indexOf(text.charAt(i / 5))) + i % 5];
      for (int row = 0; row < 7; row++) {
        if ((column >> row & 1) != 0) {
          fill(frame, left + (1 + i + i / 5) * dot, top + (1 + row) * dot, dot, dot, 0);
        }
      }
    }
  }

  private static void fill(Frame frame, int left, int top, int width, int height, int colour) {
    for (int y = Math.max(0, top); y < Math.min(top + height, frame.height()); y++) {
      for (int x = Math.max(0, left); x < Math.min(left + width, frame.width()); x++) {
        for (int c = 0; c < 3; c++) {
          frame.rgb()[3 * (y * frame.width() + x) + c] = (byte) (colour >> 16 - 8 * c);
        }
      }
    }
  }
}
