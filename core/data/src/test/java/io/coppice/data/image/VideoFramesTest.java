package io.coppice.data.image;

import static org.assertj.core.api.Assertions.assertThat;

import io.coppice.common.Diagnostic;
import io.coppice.data.Dataset;
import io.coppice.data.source.Datasets;
import java.awt.image.BufferedImage;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.List;
import java.util.Optional;
import java.util.Random;
import java.util.stream.IntStream;
import javax.imageio.ImageIO;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;

/** No clip has frames on both sides of a test. */
class VideoFramesTest {

  @TempDir private Path directory;

  /** Clips of four frames. Their first pixel is their number. */
  private void write(String names, int clips, int motion) throws IOException {
    Random noise = new Random(0);
    for (int i = 0; i < 4 * clips; i++) {
      int clip = i / 4;
      BufferedImage image = new BufferedImage(8, 8, BufferedImage.TYPE_BYTE_GRAY);
      int[] pixels =
          new Random(clip).ints(64, 0, 256 - motion).map(x -> x + noise.nextInt(motion)).toArray();
      pixels[0] = clip;
      image.getRaster().setPixels(0, 0, 8, 8, pixels);
      Path file = directory.resolve(names.formatted(clip % 2, clip, i % 4) + ".png");
      Files.createDirectories(file.getParent());
      ImageIO.write(image, "png", file.toFile());
    }
  }

  private static List<Float> clips(Dataset data) {
    float[] pixels = new float[64];
    return IntStream.range(0, data.size())
        .mapToObj(
            i -> {
              data.copySample(i, pixels, 0);
              return pixels[0];
            })
        .toList();
  }

  @ParameterizedTest
  @CsvSource({
    "%d/yard-%d_frame000%d, 10, 200",
    "%d/yard%d/frame_%d, 6, 200",
    "%d/video%d_%d, 10, 200",
    "%d/IMG_%d%d, 10, 8"
  })
  void framesStayTogetherByNameOrByContent(String names, int clips, int motion) throws IOException {
    write(names, clips, motion);
    Datasets.Parts parts = Datasets.parts(directory, Optional.empty());
    assertThat(clips(parts.test())).isNotEmpty().doesNotContainAnyElementsOf(clips(parts.train()));
    assertThat(parts.notes().toString())
        .contains("stay together, in " + clips)
        .doesNotContain("too good");
  }

  @Test
  void separateTestDataMayHaveTheSameClips() throws IOException {
    write("train/%d/yard%d_frame1%d", 10, 200);
    write("test/%d/yard%d_frame2%d", 2, 100);
    assertThat(Datasets.parts(directory, Optional.empty()).notes())
        .map(Diagnostic::toString)
        .anyMatch(note -> note.startsWith("Warning: 8 of 8 test images are frames"));
  }
}
