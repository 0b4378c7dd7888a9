package io.coppice.data.table.reading;

import static org.assertj.core.api.Assertions.assertThat;

import io.coppice.common.Diagnostic;
import io.coppice.data.source.Datasets;
import java.awt.image.BufferedImage;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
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

  /** Twenty images of ten patients. The table has the last ones, and the last one first. */
  private void classFolders(String part, int rows) throws IOException {
    List<String> lines = new ArrayList<>(List.of("image,label,site,patient"));
    for (int i = 29; i >= 10; i--) {
      String name = "%s/kind%d/%d.png".formatted(part, i % 2, i);
      image("photos/" + name, i);
      lines.add(
          "%s,kind%d,%s,%s%d".formatted(name, i % 2, i < 20 ? "north" : "south", part, i / 2));
    }
    Files.write(directory.resolve(part + ".csv"), lines.subList(0, 1 + rows));
  }

  @Test
  void aTableBesideFoldersOfClassesGivesSitesAndPeople() throws IOException {
    classFolders("train", 20);
    classFolders("test", 20);

    Datasets.Parts parts = read();

    assertThat(parts.train().people()).isEqualTo(10);
    assertThat(parts.train().cell(0, "site")).isEqualTo("north");
    assertThat(parts.test().cell(19, "patient")).isEqualTo("test14");
    assertThat(parts.notes()).map(Diagnostic::toString).noneMatch(note -> note.contains("Skipped"));
  }

  @Test
  void tablesThatCannotBeUsedAreNamed() throws IOException {
    classFolders("train", 19);
    Files.writeString(directory.resolve("broken.xlsx"), "PK");

    assertThat(read().notes().toString())
        .contains("No table lists all 20 images", "non-image file (broken.xlsx)");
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
