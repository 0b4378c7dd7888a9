package io.coppice.data.image;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.within;

import io.coppice.data.ImageFit;
import java.util.Arrays;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;

/** Turns and resizes images as Pillow does, which computed the right answers. */
class ImageTest {

  @ParameterizedTest
  @CsvSource(
      delimiter = '|',
      textBlock =
          """
          1 | 12 34 56
          2 | 21 43 65
          3 | 65 43 21
          4 | 56 34 12
          5 | 135 246
          6 | 531 642
          7 | 642 531
          8 | 246 135
          """)
  void turnsPhotosAsTheCameraWasHeld(int orientation, String rows) {
    Image upright =
        new Image(1, 3, 2, new byte[] {1, 2, 3, 4, 5, 6}, new byte[0]).turned(orientation);
    assertThat(upright.pixels())
        .containsExactly(rows.replace(" ", "").chars().map(c -> c - '0').toArray());
    assertThat(upright.height()).isEqualTo(rows.split(" ").length);
  }

  @ParameterizedTest
  @CsvSource(
      delimiter = '|',
      textBlock =
          """
          CROP    | 3 | 3 | 139 124 108  134 119 112  139 129 138
          STRETCH | 4 | 4 | 61 150 93 132  120 131 116 117  147 118 112 121  138 156 139 108
          PAD     | 6 | 3 | 0 0 0  0 0 0  110 121 121  145 125 119  0 0 0  0 0 0
          """)
  void resizesImages(ImageFit fit, int height, int width, String pixels) {
    Image image = new Image(1, 6, 9);
    for (int i = 0; i < 54; i++) {
      int row = i / 9;
      int column = i % 9;
      image.pixels()[i] = (byte) (row * 37 + column * 53 + row * column * 11);
    }
    Image resized = image.fitted(fit, height, width);
    int[] expected = Arrays.stream(pixels.split(" +")).mapToInt(Integer::parseInt).toArray();
    for (int i = 0; i < expected.length; i++) {
      assertThat(resized.pixels()[i] & 0xff).isCloseTo(expected[i], within(1)); // rounding
    }
    assertThat(resized.fitted(fit, height, width)).isSameAs(resized);
  }
}
