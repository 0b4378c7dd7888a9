package io.coppice.learning.data.table;

import static org.assertj.core.api.Assertions.assertThat;

import io.coppice.learning.data.source.Datasets;
import java.awt.image.BufferedImage;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.Optional;
import javax.imageio.ImageIO;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

class ImageTableTest {

  @TempDir private Path directory;

  private void image(String name, int grey) throws IOException {
    BufferedImage image = new BufferedImage(2, 2, BufferedImage.TYPE_BYTE_GRAY);
    image.getRaster().setSample(0, 0, 0, grey);
    Files.createDirectories(directory.resolve(name).getParent());
    ImageIO.write(image, "png", directory.resolve(name).toFile());
  }

  private Datasets.Parts read() {
    return Datasets.parts(directory, Optional.empty());
  }

  @Test
  void trainingAndTestImagesMayHaveTheSameNames() throws IOException {
    image("train/1.png", 255);
    image("train/2.png", 255);
    image("test/1.png", 0);
    image("test/2.png", 0);
    Files.writeString(directory.resolve("train.csv"), "image,label\n1.png,a\n2.png,b\n");
    Files.copy(directory.resolve("train.csv"), directory.resolve("test.csv"));
    float[] pixels = new float[8];

    read().train().copySample(0, pixels, 0);
    read().test().copySample(0, pixels, 4);

    assertThat(pixels).containsExactly(1, 0, 0, 0, 0, 0, 0, 0);
  }
}
