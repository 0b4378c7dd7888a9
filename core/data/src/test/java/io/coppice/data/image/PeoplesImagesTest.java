package io.coppice.data.image;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.coppice.common.Diagnostic;
import io.coppice.common.user.DataFormatException;
import io.coppice.data.DataSpec;
import io.coppice.data.Dataset;
import io.coppice.data.Preprocessing;
import io.coppice.data.source.Datasets;
import io.coppice.data.source.Split;
import io.coppice.engine.nn.Shape;
import java.awt.image.BufferedImage;
import java.io.IOException;
import java.nio.ByteBuffer;
import java.nio.ByteOrder;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.Arrays;
import java.util.List;
import java.util.Optional;
import javax.imageio.ImageIO;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;

/** Images and arrays with traits that are common in practice. */
class PeoplesImagesTest {

  private static final Path CASES = Path.of("src", "test", "resources", "data", "cases");

  /** The last column is what people are told. */
  @ParameterizedTest
  @CsvSource(
      delimiter = '|',
      quoteCharacter = '`',
      useHeadersInDisplayName = true,
      textBlock =
          """
          case               | samples | shape       | classes         | told
          phone-photos       | 5       | 3 x 18 x 24 | box, disc       | Warning: Skipped 1 of 6 images. disc/5.jpg is truncated.
          turned-photos      | 4       | 1 x 16 x 16 | down, up        |
          several-formats    | 6       | 3 x 16 x 16 | box, disc, ring |
          nested-twice       | 6       | 3 x 16 x 16 | box, disc       | Warning: Skipped unsorted, which is named neither train nor test.
          hub-repository     | 60      | 3 x 8 x 8   | cat, dog        |
          zstd               | 80      | 3 x 1 x 1   | 0, 1            |
          list-column        | 80      | 8 x 1 x 1   | 0, 1            |
          one-hot            | 60      | 3 x 1 x 1   | 0, 1            |
          signals            | 60      | 1 x 3 x 50  | 0, 1            |
          """)
  void areReadRight(String name, int samples, String shape, String classes, String told) {
    Dataset data = Datasets.open(CASES.resolve(name), Split.TRAIN);
    assertThat(data.size()).isEqualTo(samples);
    assertThat(data.channels() + " x " + data.height() + " x " + data.width()).isEqualTo(shape);
    assertThat(String.join(", ", data.spec().classes())).isEqualTo(classes);
    if (told == null) {
      assertThat(data.notes()).isEmpty();
    } else {
      assertThat(data.notes()).map(Diagnostic::toString).contains(told);
    }
  }

  @ParameterizedTest
  @CsvSource(
      delimiter = '|',
      textBlock =
          """
          class-in-file-name | CASE/train has all its 4 images in one folder; make a folder for each class, as in CASE/train/CLASS/box.0.png.
          """)
  void orTheMessageHelps(String name, String message) {
    Path path = CASES.resolve(name);
    assertThatThrownBy(() -> Datasets.open(path, Split.TRAIN))
        .isInstanceOf(DataFormatException.class)
        .hasMessage(message.replace("CASE/", path + "/"));
  }

  /** Names that end in a slash are empty folders; "a>b" is a link to b. */
  @ParameterizedTest
  @CsvSource(
      delimiter = '|',
      useHeadersInDisplayName = true,
      textBlock =
          """
          files                                                              | classes           | told
          my/cat/1.png, my/dog/1.png, my/.DS_Store, __MACOSX/my/cat/._1.png  | cat, dog          | Skipped 2 non-image files (__MACOSX, .DS_Store).
          cat/1.JPG, dog/1.JPG, dog/Thumbs.db                                | cat, dog          | Skipped 1 non-image file (Thumbs.db).
          car/1.png, train/1.png, plane/1.png                                | car, plane, train |
          cat/1.png, dog/1.png, bird/                                        | cat, dog          | Warning: Skipped 1 folder without further images (bird).
          cat/1.png, dog/1.png, unsorted/                                    | cat, dog          |
          cat/1.png, dog/1.png, dog/again>..                                 | cat, dog          | Warning: Skipped 1 folder without further images (again).
          cat/1.png, dog/1.png, dog/2.png>/dev/zero                          | cat, dog          | Warning: Skipped 1 non-image file (2.png).
          cat/1.png, dog/1.png, bird/1.heic                                  | cat, dog          | Warning: Skipped 1 of 3 images. bird/1.heic has the format HEIF; save it as JPEG or PNG. No image is left of bird.
          cat/1.png, dog/1.png, dog/page.jpg                                 | cat, dog          | Warning: Skipped 1 of 3 images. dog/page.jpg is not an image.
          cat/1.png, dog/1.png, logo.png                                     | cat, dog          | Warning: Skipped 1 image outside the class folders (logo.png).
          training set/cat/1.png, training set/dog/1.png, test set/cat/1.png | cat, dog          |
          cat/siamese/1.png, cat/persian/1.png, dog/pug/1.png, dog/2.png     | cat, dog          |
          cat/images/1.png, dog/images/1.png                                 | cat, dog          |
          cat/1.JPG, cat/1_mask_2.png, cat/seg-1.png, with_mask/1_mask.png   | cat, with_mask    | Warning: Skipped 2 masks (1_mask_2.png, seg-1.png).
          a/images/1.png, a/masks/1.png, b/images/2.png, b/masks/2.png       | a, b              | Warning: Skipped 2 masks (1.png, 2.png).
          ill/1.png                                                          | ill               |
          images_1/1.png, images_2/2.png, names.csv                          | cat, dog          | Warning: Skipped 1 of 3 rows, because their images were not found: 3.png.
          images/1.png, images/2.png, names.csv                              | cat, dog          | Warning: Skipped 1 of 3 rows, because their images were not found: 3.png.
          """)
  void areFoundWhereverPeoplePutThem(
      String files, String classes, String told, @TempDir Path directory) throws IOException {
    for (String file : files.split(", ")) {
      String[] link = file.split(">");
      if (link.length > 1) {
        Files.createSymbolicLink(directory.resolve(link[0]), Path.of(link[1]));
      } else {
        write(file, directory.resolve(file));
      }
    }
    Dataset data = Datasets.open(directory, Split.TRAIN);
    assertThat(String.join(", ", data.spec().classes())).isEqualTo(classes);
    assertThat(data.notes())
        .map(Diagnostic::toString)
        .isEqualTo(told == null ? List.of() : List.of(told));
  }

  @Test
  void arraysMayHaveNumbersInsteadOfClasses(@TempDir Path directory) throws IOException {
    writeArray(directory.resolve("x.npy"), "30, 2");
    writeArray(directory.resolve("y.npy"), "30, 1");
    writeArray(directory.resolve("weights.npy"), "30,");
    Datasets.Parts parts = Datasets.parts(directory, Optional.empty());
    assertThat(parts.test().size()).isEqualTo(6);
    assertThat(parts.train().spec().target()).isPresent();
    assertThat(parts.notes())
        .map(Diagnostic::toString)
        .containsExactly("Warning: Skipped these arrays: weights.");
  }

  /** 30 different numbers, or twice as many. */
  private static void writeArray(Path file, String shape) throws IOException {
    String header = "{'descr': '<f4', 'fortran_order': False, 'shape': (" + shape + ")}\n";
    ByteBuffer bytes = ByteBuffer.allocate(500).order(ByteOrder.LITTLE_ENDIAN);
    bytes.put("\u0093NUMPY\1\0".getBytes(StandardCharsets.ISO_8859_1));
    bytes.putShort((short) header.length()).put(header.getBytes(StandardCharsets.US_ASCII));
    for (int i = 0; i < (shape.endsWith("2") ? 60 : 30); i++) {
      bytes.putFloat(i * 1.5f);
    }
    Files.write(file, Arrays.copyOf(bytes.array(), bytes.position()));
  }

  /** As in many competitions. */
  @Test
  void aTableMayNameImagesToPredict(@TempDir Path directory) throws IOException {
    write("1.png", directory.resolve("train/1.png"));
    write("2.png", directory.resolve("train/2.png"));
    write("7.png", directory.resolve("test/7.png"));
    Files.writeString(directory.resolve("train.csv"), "id,label\n1,cat\n2,dog\n");
    Files.writeString(directory.resolve("test.csv"), "id\n7\n");
    assertThat(Datasets.open(directory, Split.TRAIN).spec().classes())
        .containsExactly("cat", "dog");
    Dataset test = Datasets.open(directory, Split.TEST);
    Shape input = new Shape(3, 8, 8);
    assertThat(new Preprocessing(DataSpec.numbered(2)).toPredict(test, input).name(0))
        .isEqualTo("7");
    Dataset table = Datasets.open(directory.resolve("test.csv"), Split.TEST);
    assertThatThrownBy(() -> new Preprocessing(DataSpec.numbered(2)).toPredict(table, input))
        .hasMessage(
            "The run takes images, and these data are a table; name the folder with the"
                + " images.");
  }

  @Test
  void pathsMayNamePeople(@TempDir Path directory) throws IOException {
    for (int i = 0; i < 20; i++) {
      write("1.png", directory.resolve("%d/patient%d_%d.png".formatted(i / 10, i / 2, i % 2)));
    }
    Datasets.Parts parts = Datasets.parts(directory, Optional.empty());
    assertThat(parts.train().people()).isEqualTo(8);
    assertThat(parts.test().people()).isEqualTo(2);
  }

  @Test
  void masksAreNoClass(@TempDir Path directory) throws IOException {
    write("1.png", directory.resolve("images/1.png"));
    write("1.png", directory.resolve("masks/1.png"));
    assertThatThrownBy(() -> Datasets.open(directory, Split.TRAIN))
        .isInstanceOf(DataFormatException.class)
        .hasMessageStartingWith(directory + " has images with segmentation masks,");
  }

  private static void write(String name, Path path) throws IOException {
    Files.createDirectories(name.endsWith("/") ? path : path.getParent());
    switch (name.replaceFirst(".*[./]", "")) {
      case "" -> {}
      case "png", "JPG" -> {
        BufferedImage image = new BufferedImage(8, 8, BufferedImage.TYPE_3BYTE_BGR);
        image.setRGB(4, 4, 0xffffff);
        ImageIO.write(image, "png", path.toFile());
      }
      case "heic" -> Files.writeString(path, "\0\0\0\30ftypheic\0\0\0\0mif1heic");
      case "csv" -> Files.writeString(path, "file,label\n1.png,cat\n2.png,dog\n3.png,dog\n");
      default -> Files.writeString(path, "<html>Not found</html>");
    }
  }
}
