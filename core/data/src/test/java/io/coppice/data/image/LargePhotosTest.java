package io.coppice.data.image;

import static org.assertj.core.api.Assertions.assertThat;

import io.coppice.common.Diagnostic;
import io.coppice.data.Dataset;
import io.coppice.data.ImageFit;
import io.coppice.data.PixelScaling;
import io.coppice.data.source.Datasets;
import io.coppice.data.source.Split;
import io.coppice.engine.nn.Shape;
import java.awt.image.BufferedImage;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.stream.IntStream;
import javax.imageio.ImageIO;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

class LargePhotosTest {

  @TempDir private Path directory;

  private Path photo(String format) throws IOException {
    BufferedImage image = new BufferedImage(2000, 1600, BufferedImage.TYPE_BYTE_GRAY);
    for (int y = 0; y < image.getHeight(); y++) {
      for (int x = 0; x < image.getWidth(); x++) {
        image.getRaster().setSample(x, y, 0, (x / 200 + y / 300) % 2 * 200);
      }
    }
    Path file = Files.createDirectory(directory.resolve("tiles")).resolve("a." + format);
    ImageIO.write(image, format, file.toFile());
    return file;
  }

  @ParameterizedTest
  @ValueSource(strings = {"jpg", "png"})
  void fewerPixelsGiveAlmostTheSameImage(String format) throws Exception {
    ImageFile file = ImageFile.at(photo(format), "a");

    Image few = file.decode(96);

    assertThat(few.height()).isEqualTo(533);
    byte[] found = few.fitted(ImageFit.CROP, 96, 96).pixels();
    byte[] exact = file.decode(2000).fitted(ImageFit.CROP, 96, 96).pixels();
    assertThat(
            IntStream.range(0, exact.length)
                .map(i -> Math.abs((found[i] & 0xff) - (exact[i] & 0xff)))
                .average()
                .orElseThrow())
        .isLessThan(2);
  }

  @Test
  void advisesOnTheSizeOnlyUntilANetworkHasChosenIt() throws IOException {
    photo("jpg");
    Dataset data = Datasets.open(directory, Split.TRAIN);
    Dataset shaped = data.shaped(new Shape(1, 96, 96), ImageFit.CROP);

    assertThat(data.proposal().notes())
        .map(Diagnostic::toString)
        .anyMatch(note -> note.contains("96 x 96"));
    assertThat(shaped.proposal().notes())
        .map(Diagnostic::toString)
        .noneMatch(note -> note.contains("96 x 96"));
  }

  @Test
  void trainingDecodesOnceAndSeesWhatPredictionsSee() throws IOException {
    Path file = photo("jpg");
    Shape input = new Shape(3, Images.PHOTO_SIDE, Images.PHOTO_SIDE);
    float[] predicted =
        new ImageInput(input, ImageFit.CROP, PixelScaling.none(3))
            .read("a", Files.readAllBytes(file));
    Dataset data = Datasets.open(directory, Split.TRAIN);
    Files.delete(file);

    float[] trained = new float[input.size()];
    data.shaped(input, ImageFit.CROP).copySample(0, trained, 0);

    assertThat(trained).isEqualTo(predicted);
  }
}
