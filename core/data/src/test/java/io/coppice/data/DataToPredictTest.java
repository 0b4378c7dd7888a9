package io.coppice.data;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.coppice.data.source.Datasets;
import io.coppice.data.source.Split;
import io.coppice.engine.nn.Shape;
import java.awt.image.BufferedImage;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.List;
import java.util.Optional;
import java.util.OptionalDouble;
import java.util.stream.IntStream;
import javax.imageio.ImageIO;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

/** Samples whose classes nobody knows yet. A model predicts all of them, in their order. */
class DataToPredictTest {

  private static final DataSpec ILLNESS =
      DataSpec.ofTable(
          Optional.of("ill"),
          List.of("no", "yes"),
          List.of(new Feature.Number("age", 40, 10, OptionalDouble.empty())));

  @TempDir private Path directory;

  private Dataset table(String text) throws IOException {
    Path file = Files.writeString(directory.resolve("new.csv"), text);
    return new Preprocessing(ILLNESS)
        .toPredict(Datasets.open(file, Split.TEST), new Shape(1, 1, 1));
  }

  @Test
  void rowsNeedNoClass() throws IOException {
    for (String text : List.of("id,age\n7,50\n8,30\n", "age\n50\n30\n")) {
      Dataset data = table(text);
      assertThat(data.size()).isEqualTo(2);
      assertThat(data.isKnown(0)).isFalse();
      assertThat(value(data, 1)).isEqualTo(-1);
    }
  }

  @Test
  void rowsKeepTheirOrderIfSomeClassesAreUnknown() throws IOException {
    Dataset data = table("age,ill\n50,yes\n60,\n70,perhaps\n80,no\n");
    assertThat(IntStream.range(0, 4).mapToObj(data::isKnown))
        .containsExactly(true, false, false, true);
    assertThat(value(data, 3)).isEqualTo(4);
  }

  @Test
  void numbersToPredictMayBeUnknown() throws IOException {
    Dataset found =
        Datasets.open(
            Files.writeString(directory.resolve("new.csv"), "age,price\n50,7\n60,\n"), Split.TEST);
    DataSpec price =
        DataSpec.ofTable(Optional.of("price"), List.of(), ILLNESS.columns())
            .predicting(new Target(10, 3, "EUR"));
    Dataset data = new Preprocessing(price).toPredict(found, new Shape(1, 1, 1));
    assertThat(data.targetValue(0)).isEqualTo(-1);
    assertThat(IntStream.range(0, 2).mapToObj(data::isKnown)).containsExactly(true, false);
  }

  @Test
  void imagesNeedNoFolders() throws IOException {
    BufferedImage image = new BufferedImage(8, 6, BufferedImage.TYPE_BYTE_GRAY);
    ImageIO.write(image, "png", directory.resolve("a.png").toFile());
    ImageIO.write(image, "png", directory.resolve("b.png").toFile());
    assertThatThrownBy(() -> Datasets.open(directory, Split.TRAIN))
        .hasMessageContaining("has all its 2 images in one folder;");
    Dataset data =
        new Preprocessing(DataSpec.numbered(2))
            .toPredict(Datasets.open(directory, Split.TEST), new Shape(3, 4, 4));
    assertThat(data.sampleSize()).isEqualTo(48);
    assertThat(data.name(1)).isEqualTo("b.png");
  }

  @Test
  void arraysNeedNoLabels() {
    Path file = Path.of("src", "test", "resources", "data", "numpy", "files", "x.npy");
    Dataset data =
        new Preprocessing(DataSpec.numbered(3))
            .toPredict(Datasets.open(file, Split.TEST), new Shape(3, 1, 1));
    assertThat(data.size()).isEqualTo(4);
    assertThat(data.isKnown(0)).isFalse();
  }

  private static float value(Dataset data, int sample) {
    float[] values = new float[1];
    data.copySample(sample, values, 0);
    return values[0];
  }
}
