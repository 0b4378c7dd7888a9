package io.coppice.data.source;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.coppice.data.Dataset;
import io.coppice.data.image.Images;
import io.coppice.data.partition.Partitioners;
import java.awt.Color;
import java.awt.Graphics2D;
import java.awt.image.BufferedImage;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.List;
import java.util.Optional;
import java.util.Set;
import java.util.stream.Collectors;
import java.util.stream.IntStream;
import javax.imageio.ImageIO;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;

/**
 * Each photo has 200 x 100 pixels, with a red box at 20,10,40,30 and a blue one at 150,50,190,90.
 */
@Tag("slow")
class BoxFoldersTest {

  private static final String YOLO = "1 0.15 0.2 0.1 0.2\n0 0.75 0.5 0.95 0.5 0.95 0.9 0.75 0.9\n";

  private static final String VOC =
      """
      <annotation><filename>old.jpg</filename><size><width>400</width><height>200</height></size>
      <object><name>red</name><part><name>head</name><bndbox><xmin>1</xmin></bndbox></part>
      <bndbox><xmin>40</xmin><ymin>20</ymin><xmax>80.0</xmax><ymax>60</ymax></bndbox></object>
      <object><name>blue</name>
      <bndbox><xmin>300</xmin><ymin>100</ymin><xmax>380</xmax><ymax>180</ymax></bndbox></object>
      </annotation>
      """;

  private static final String COCO =
      """
      {"annotations": [{"image_id": 7, "category_id": 9, "bbox": [20, 10, 20, 20], "segmentation": [[1]]},
        {"image_id": 7, "category_id": 2, "bbox": [150, 50, 40, 40]},
        {"id": 3, "image_id": 7, "category_id": 2, "bbox": [0, 0, 9, 9], "iscrowd": 1}],
       "images": [{"id": 7, "file_name": "%s", "width": 200, "height": 100}],
       "categories": [{"id": 2, "name": "blue"}, {"id": 9, "name": "red"}]}
      """;

  @TempDir private Path directory;
  private int photos;

  private void photo(String name) throws IOException {
    BufferedImage image = new BufferedImage(200, 100, BufferedImage.TYPE_INT_RGB);
    Graphics2D pen = image.createGraphics();
    pen.setColor(new Color(0, 100 + photos++, 0));
    pen.fillRect(0, 0, 200, 100);
    pen.setColor(Color.RED);
    pen.fillRect(20, 10, 20, 20);
    pen.setColor(Color.BLUE);
    pen.fillRect(150, 50, 40, 40);
    ImageIO.write(image, "png", write(name, "").toFile());
  }

  private Path write(String name, String text) throws IOException {
    Files.createDirectories(directory.resolve(name).getParent());
    return Files.writeString(directory.resolve(name), text);
  }

  private Datasets.Parts parts() {
    return Datasets.parts(directory, Optional.empty());
  }

  /** Each sample shows its class in the middle, and the green around it in a corner. */
  private static void assertShows(Dataset data, String photo) {
    List<String> colours = List.of("red", Images.BACKGROUND, "blue");
    assertThat(data.classNames()).containsExactlyInAnyOrderElementsOf(colours);
    assertThat(data.size()).isEqualTo(3);
    float[] pixels = new float[3 * 96 * 96];
    for (int i = 0; i < data.size(); i++) {
      data.copySample(i, pixels, 0);
      int plane = 96 * 96 * colours.indexOf(data.className(i));
      assertThat(data.name(i)).isEqualTo(photo);
      assertThat(List.of(pixels[plane + 97 * 12], pixels[plane + 97 * 83], pixels[96 * 96]))
          .allMatch(value -> value > 0.3);
    }
  }

  @ParameterizedTest
  @CsvSource(
      delimiter = '|',
      textBlock =
          """
      images/train/1.png | labels/train/1.txt | images/val/1.png | labels/val/1.txt | data.yaml | names: {0: blue, 1: red}
      a/train/images/1.png | a/train/labels/1.txt | a/valid/images/1.png | a/valid/labels/1.txt | a/data.yaml | {train: ../train/images, val: ../valid/images, names: [blue, red]}
      images/may/1.png | labels/may/1.txt | images/june/1.png | labels/june/1.txt | own.yml | {train: images/may, val: images/june, names: [blue, red]}
      obj_train_data/1.png | obj_train_data/1.txt | obj_test_data/2.png | obj_test_data/2.txt | obj.names | blue;red
      JPEGImages/1.png | Annotations/1.xml | JPEGImages/2.5.png | Annotations/2.5.xml | ImageSets/Main/test.txt | 2.5
      train/1.png | train/1.xml | test/1.png | test/1.xml | README.txt | text
      train2017/1.png | annotations/instances_train2017.json | val2017/1.png | annotations/instances_val2017.json | README.txt | text
      train/1.png | train/_annotations.coco.json | valid/1.png | valid/_annotations.coco.json | README.txt | text
      train/1.png | train.json | train/2.png | test.json | README.txt | text
      """)
  void readsTheLayoutsOfTheUsualTools(
      String train, String trainLabels, String test, String testLabels, String file, String text)
      throws IOException {
    for (List<String> pair : List.of(List.of(train, trainLabels), List.of(test, testLabels))) {
      photo(pair.getFirst());
      String labels = pair.getLast();
      String coco = COCO.formatted("C:\\\\export\\\\" + Path.of(pair.getFirst()).getFileName());
      write(labels, labels.endsWith("txt") ? YOLO : labels.endsWith("xml") ? VOC : coco);
    }
    write(file, text.replace(';', '\n'));

    assertShows(parts().train(), train);
    assertShows(parts().test(), test);
    assertShows(Datasets.openToPredict(directory, 0, Optional.empty(), Optional.empty()), test);
  }

  @Test
  void countsAndNamesWhatItLeavesOut() throws IOException {
    photo("images/1.png");
    photo("images/empty.png");
    write("images/cut.png", "no image");
    write("labels/cut.txt", YOLO);
    write("labels/gone.txt", YOLO);
    write("data.yaml", "names: [no, red]");
    write(
        "labels/1.txt",
        YOLO
            + "0 0.5 0.5 NaN 0.1\n0 0.5 0.5 -0.1 0.1\n0 30 20 20 20\n0 0.5 0.5 0.01 0.02\n7 0.5 0.5 0.1 0.1\n0 0.02 0.5 0.1 0.2\n1 0.15 0.2 0.1 0.2");

    Dataset data = Datasets.open(directory, Split.TRAIN);

    assertThat(IntStream.range(0, data.size()).mapToObj(data::className))
        .containsExactly("red", "no", "no", Images.BACKGROUND);
    assertThat(data.notes().toString())
        .contains(
            "2 boxes with broken coordinates (labels/1.txt:3; labels/1.txt:4)",
            "1 box mostly outside the photo (labels/1.txt:5)",
            "thinner than 2 (labels/1.txt:6)",
            "whose class has no name (labels/1.txt:7)",
            "partly outside the photo (labels/1.txt:8)",
            "twice (labels/1.txt:9)",
            "without a label file as background (images/empty.png)",
            "images/cut.png is not an image",
            "(labels/gone.txt)");
  }

  @Test
  void numbersWithoutNamesAreRefused() throws IOException {
    photo("images/1.png");
    write("labels/1.txt", YOLO);

    assertThatThrownBy(this::parts).hasMessageContaining("classes.txt with one name per line");
  }

  @Test
  void xmlLoadsNoEntities() throws IOException {
    photo("1.png");
    Path secret = write("secret", "password");
    write(
        "1.xml",
        "<!DOCTYPE a [<!ENTITY x SYSTEM '" + secret.toUri() + "'>]>" + VOC.replace("red", "&x;"));

    assertThatThrownBy(() -> Datasets.open(directory, Split.TRAIN))
        .hasMessageContaining("or a DOCTYPE (1.xml)");
  }

  @Test
  void aPhotoIsOnePersonAndSmallSitesJoinTheNextLargerOne() throws IOException {
    StringBuilder sites = new StringBuilder("photo,site\n");
    for (int i = 0; i < 20; i++) {
      photo("images/a" + i + ".png");
      write("labels/a" + i + ".txt", YOLO);
      sites.append("a" + i + "," + (i < 3 ? "small" : i < 14 ? "large" : "middle") + "\n");
    }
    write("sites.csv", sites.toString());
    write("data.yaml", "{train: images, val: images, names: [blue, red]}");

    Dataset all = Datasets.open(directory, Split.TRAIN);
    Datasets.Parts parts = Datasets.holdOut(all);

    assertThat(List.of(all.people(), all.records().length)).containsOnly(20);
    assertThat(names(parts.test())).isNotEmpty().doesNotContainAnyElementsOf(names(parts.train()));
    assertThat(Partitioners.parse("by:site").joiningSites(all, 5).sites(all))
        .containsOnlyKeys("large", "middle + small");
  }

  private static Set<String> names(Dataset data) {
    return IntStream.range(0, data.size()).mapToObj(data::name).collect(Collectors.toSet());
  }
}
