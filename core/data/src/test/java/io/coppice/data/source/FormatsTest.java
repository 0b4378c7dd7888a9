package io.coppice.data.source;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;
import static org.assertj.core.api.Assertions.within;

import io.coppice.common.user.DataFormatException;
import io.coppice.data.DataSpec;
import io.coppice.data.Dataset;
import io.coppice.data.Feature;
import io.coppice.data.ImageFit;
import java.io.ByteArrayOutputStream;
import java.io.IOException;
import java.nio.ByteBuffer;
import java.nio.ByteOrder;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.Arrays;
import java.util.List;
import java.util.Optional;
import java.util.OptionalDouble;
import java.util.stream.IntStream;
import java.util.zip.ZipEntry;
import java.util.zip.ZipOutputStream;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;
import org.junit.jupiter.params.provider.ValueSource;

/** Reads files of NumPy, pandas, pyarrow and Pillow. The script make.py wrote them. */
class FormatsTest {

  private static final Path FILES = Path.of("src", "test", "resources", "data");

  @TempDir private Path directory;

  @ParameterizedTest
  @ValueSource(
      strings = {
        "numpy/doubles.npz",
        "numpy/fortran.npz",
        "numpy/files",
        "csv/index.csv",
        "csv/european.csv",
        "csv/packed.csv.gz",
        "csv/excel.xlsx",
        "csv/records.json",
        "parquet/pandas.parquet"
      })
  void allFormatsGiveTheSameTable(String file) {
    assertIsTheTable(Datasets.open(FILES.resolve(file), Split.TRAIN), List.of("b", "a", "b", "c"));
  }

  @ParameterizedTest
  @ValueSource(strings = {"numpy/big-endian.npz", "numpy/half.npz", "parquet/zstd.parquet"})
  void numbersMayNameClasses(String file) {
    assertIsTheTable(Datasets.open(FILES.resolve(file), Split.TRAIN), List.of("1", "0", "1", "2"));
  }

  private static void assertIsTheTable(Dataset data, List<String> classes) {
    assertThat(data.shape()).isEqualTo(new Dataset.Shape(3, 1, 1, 3));
    assertThat(IntStream.range(0, data.size()).mapToObj(data::className)).isEqualTo(classes);
    assertThat(sample(data, 0)).containsExactly(0.5f, 1.5f, 2.5f);
    assertThat(sample(data, 3)).containsExactly(30.5f, 31.5f, 32.5f);
    if (!data.features().isEmpty()) {
      assertThat(data.features()).containsExactly("size", "mean radius", "x,y");
    }
    DataSpec spec = data.spec();
    assertThat(spec.classes()).isSorted().containsOnlyOnceElementsOf(classes);
    if (data.features().isEmpty()) {
      assertThat(spec.means()).containsExactly(15.5, 16.5, 17.5);
      assertThat(spec.deviations()).containsOnly(11.18);
    } else {
      assertThat(spec.columns())
          .containsExactly(number("size", 15.5), number("mean radius", 16.5), number("x,y", 17.5));
    }
  }

  private static Feature number(String name, double mean) {
    return new Feature.Number(name, mean, 11.18, OptionalDouble.empty());
  }

  @Test
  void archivesMayHaveParts() {
    Path file = FILES.resolve("numpy/parts.npz");
    assertThat(Datasets.open(file, Split.TRAIN).size()).isEqualTo(3);
    assertThat(Datasets.open(file, Split.TEST).className(0)).isEqualTo("c");
    assertThat(Datasets.parts(file, Optional.empty()).isHeldOut()).isFalse();
  }

  @Test
  void bytesInArchivesArePixels() {
    Dataset colours = Datasets.open(FILES.resolve("numpy/colours.npz"), Split.TRAIN);
    assertThat(colours.shape()).isEqualTo(new Dataset.Shape(3, 2, 5, 3));
    assertThat(sample(colours, 0)[1]).isEqualTo(3 / 255f); // red of the second pixel
    assertThat(sample(colours, 1)[2 * 10]).isEqualTo(32 / 255f); // blue of the first one
    assertThat(colours.spec().classes()).containsExactly("0", "1", "2");
    assertThat(colours.spec().means()).containsExactly(0.23, 0.23, 0.24);
    Dataset small = colours.shaped(new io.coppice.engine.nn.Shape(1, 2, 2), ImageFit.CROP);
    assertThat(small.shape()).isEqualTo(new Dataset.Shape(1, 2, 2, 3));
    Dataset grey = Datasets.open(FILES.resolve("numpy/fortran-grey.npz"), Split.TRAIN);
    assertThat(grey.shape()).isEqualTo(new Dataset.Shape(1, 2, 5, 3));
    assertThat(sample(grey, 2)).isEqualTo(Arrays.copyOf(sample(colours, 2), 10));
  }

  @Test
  void readsImagesOfTheHubWithNamedClasses() {
    Path hub = FILES.resolve("parquet/hub");
    Dataset data = Datasets.open(hub, Split.TRAIN);
    assertThat(data.shape()).isEqualTo(new Dataset.Shape(3, 2, 3, 2));
    assertThat(data.className(0)).isEqualTo("dog");
    assertThat(data.className(1)).isEqualTo("cat");
    assertThat(bytes(data, 0)).containsExactly(RED);
    assertThat(bytes(data, 1)).startsWith(GREY).endsWith(GREY).hasSize(18);
    assertThat(Datasets.open(hub, Split.TEST).shape()).isEqualTo(new Dataset.Shape(1, 2, 3, 1));
  }

  private static final int[] GREY = {0, 100, 255, 7, 50, 200};
  private static final int[] RED = {
    0, 100, 255, 7, 50, 200, 0, 50, 127, 3, 25, 100, 0, 0, 0, 0, 0, 0
  };

  @Test
  void allKindsOfImagesGiveTheSamePixels() {
    Dataset data = Datasets.open(FILES.resolve("pictures"), Split.TRAIN);
    assertThat(data.spec().classes()).containsExactly("grey", "red");
    assertThat(data.size()).isEqualTo(8);
    for (int i = 0; i < data.size(); i++) {
      int[] expected =
          data.className(i).equals("red")
              ? RED
              : IntStream.range(0, 18).map(pixel -> GREY[pixel % 6]).toArray();
      int[] found = bytes(data, i);
      for (int pixel = 0; pixel < 18; pixel++) {
        // JPEG loses a little.
        assertThat(found[pixel]).isCloseTo(expected[pixel], within(i == 6 ? 4 : 0));
      }
    }
  }

  private static int[] bytes(Dataset data, int image) {
    float[] pixels = sample(data, image);
    return IntStream.range(0, pixels.length).map(i -> Math.round(pixels[i] * 255)).toArray();
  }

  private static float[] sample(Dataset data, int index) {
    float[] values = new float[data.sampleSize()];
    data.copySample(index, values, 0);
    return values;
  }

  @ParameterizedTest
  @CsvSource(
      delimiter = '|',
      textBlock =
          """
          numpy/objects.npz       | numpy/objects.npz: x has pickled Python objects; save an array of numbers or texts.
          numpy/nan.npz           | numpy/nan.npz: x: Sample 2 has a value that is not a finite number: NaN. np.nan_to_num replaces it.
          numpy/files/x.npy       | numpy/files/x.npy is a single array; name the directory with x.npy and y.npy.
          numpy                   | numpy has several archives, such as numpy/big-endian.npz; name one.
          parquet/hub/none        | There is no file or directory parquet/hub/none.
          make.py                 | make.py must end in .csv, .tsv, .txt, .xlsx, .json, .jsonl, .avro, .parquet or .npz.
          """)
  void namesUnreadableFiles(String file, String message) {
    assertThatThrownBy(() -> Datasets.open(FILES.resolve(file), Split.TRAIN).spec())
        .isInstanceOf(DataFormatException.class)
        .hasMessage(message.replaceAll("(?<!\\.)\\b(numpy|parquet|make)(?=[ ./])", FILES + "/$1"));
  }

  @Test
  void rejectsBrokenArraysBeforeAllocating() throws IOException {
    String good = "{'descr': '<f4', 'fortran_order': False, 'shape': (2, 1), }";
    assertRefused(array(good, 8), "y is missing", true);
    assertArrayRefused(array(good, 7), "is shorter than its header says: 8 bytes.");
    assertArrayRefused(array(good, 9), "is longer than its header says: 8 bytes.");
    assertArrayRefused(new byte[20], "is not a NumPy array.");
    assertArrayRefused(Arrays.copyOf(array(good, 0), 30), "has a broken header");
    byte[] wrongLength = array(good, 8);
    wrongLength[8] = (byte) 200;
    assertArrayRefused(wrongLength, "shorter");
    byte[] endless = array(good, 8);
    endless[6] = 2; // in this version, the header's length has four bytes
    assertArrayRefused(endless, "has a broken header: its length is wrong.");
    assertArrayRefused(array(good.replace("(2, 1)", "(900000, 90000)"), 8), "claims 324,000 MB");
    assertArrayRefused(array(good.replace("(2, 1)", "(99999999999,)"), 8), "claims 400,000 MB");
    assertArrayRefused(array(good.replace("'<f4'", "[('a', '<f4')]"), 8), "a structured array");
    assertArrayRefused(array(good.replace("<f4", "<c8"), 16), "has the type c8");
  }

  private void assertArrayRefused(byte[] array, String message) throws IOException {
    assertRefused(array, message, false);
  }

  /** In an archive, a megabyte of zeros takes only a thousand bytes. */
  private void assertRefused(byte[] array, String message, boolean alone) throws IOException {
    Path file = directory.resolve("a.npz");
    try (ZipOutputStream zip = new ZipOutputStream(Files.newOutputStream(file))) {
      for (String name : alone ? List.of("x.npy") : List.of("x.npy", "y.npy")) {
        zip.putNextEntry(new ZipEntry(name));
        zip.write(array);
      }
    }
    assertThatThrownBy(() -> Datasets.open(file, Split.TRAIN).spec())
        .isInstanceOf(DataFormatException.class)
        .hasMessageStartingWith(file.toString())
        .hasMessageContaining(alone ? "needs an array x with the samples" : message);
  }

  private static byte[] array(String header, int values) throws IOException {
    ByteArrayOutputStream out = new ByteArrayOutputStream();
    out.write(new byte[] {(byte) 0x93, 'N', 'U', 'M', 'P', 'Y', 1, 0});
    out.write(
        ByteBuffer.allocate(2)
            .order(ByteOrder.LITTLE_ENDIAN)
            .putShort((short) header.length())
            .array());
    out.write(header.getBytes(StandardCharsets.ISO_8859_1));
    out.write(new byte[values]);
    return out.toByteArray();
  }

  @Test
  void rejectsTruncatedFilesInOneSentence() throws IOException {
    for (String name :
        List.of(
            "numpy/doubles.npz",
            "parquet/pandas.parquet",
            "parquet/hub/test-00000-of-00001.parquet",
            "csv/packed.csv.gz")) {
      byte[] whole = Files.readAllBytes(FILES.resolve(name));
      Path file = directory.resolve(name.replace("/", "-"));
      for (int length = 0; length < whole.length; length += 1 + whole.length / 20) {
        Files.write(file, Arrays.copyOf(whole, length));
        assertThatThrownBy(() -> Datasets.open(file, Split.TRAIN))
            .as("%s, %d bytes", name, length)
            .isInstanceOf(DataFormatException.class)
            .hasMessageContaining(file.toString())
            .hasMessageEndingWith(".");
      }
    }
  }
}
