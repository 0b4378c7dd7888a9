package io.coppice.data.source;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.coppice.common.user.DataFormatException;
import io.coppice.data.Dataset;
import io.coppice.data.Preprocessing;
import io.coppice.testing.Repository;
import java.io.ByteArrayOutputStream;
import java.io.IOException;
import java.nio.ByteBuffer;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.Arrays;
import java.util.zip.GZIPOutputStream;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

class DatasetsTest {

  private static final String IMAGES = "train-images-idx3-ubyte";
  private static final String LABELS = "train-labels-idx1-ubyte";

  @TempDir private Path directory;

  @Test
  void readsTheMnistOfThisRepository() {
    Path mnist = Repository.file("data/mnist");
    Dataset train = Datasets.open(mnist, Split.TRAIN);
    assertThat(train.size()).isEqualTo(12_000);
    assertThat(train.shape()).isEqualTo(new Dataset.Shape(1, 28, 28, 10));
    assertThat(histogram(train))
        .containsExactly(1185, 1348, 1192, 1226, 1168, 1084, 1184, 1253, 1170, 1190);
    assertThat(mean(train)).isBetween(0.129, 0.132);
    Dataset test = Datasets.open(mnist, Split.TEST);
    assertThat(histogram(test)).containsExactly(196, 227, 206, 202, 196, 178, 192, 206, 195, 202);
    assertThat(mean(test)).isBetween(0.129, 0.135);
  }

  @Test
  void readsPlainAndCompressedIdx() throws IOException {
    write(IMAGES, images(2, 2, 3, 0, 51, 255, 0, 0, 0, 102, 0, 0, 0, 0, 1));
    write(LABELS + ".gz", gzip(labels(2, 7, 9)));
    Dataset data = Datasets.open(directory, Split.TRAIN);
    assertThat(data.shape()).isEqualTo(new Dataset.Shape(1, 2, 3, 10));
    assertThat(data.label(0)).isEqualTo(7);
    assertThat(data.label(1)).isEqualTo(9);
    float[] target = new float[8];
    data.copySample(0, target, 1);
    assertThat(target).containsExactly(0, 0, 0.2f, 1, 0, 0, 0, 0);
    data.copySample(1, target, 1);
    assertThat(target).containsExactly(0, 0.4f, 0, 0, 0, 0, 1 / 255f, 0);
  }

  @Test
  void rejectsBrokenIdxInOneSentence() throws IOException {
    byte[] images = images(2, 1, 1, 0, 0);
    byte[] labels = labels(2, 1, 2);
    assertIdxRefused(labels, labels, "is not a file of images (idx3-ubyte).");
    assertIdxRefused(images, images, "is not a file of labels (idx1-ubyte).");
    assertIdxRefused(new byte[0], labels, "is not a file of");
    assertIdxRefused(Arrays.copyOf(images, 7), labels, "is not a file of");
    assertIdxRefused(
        Arrays.copyOf(images, 17), labels, "is shorter than its header says: 2 bytes.");
    assertIdxRefused(Arrays.copyOf(images, 19), labels, "is longer than its header says: 2 bytes.");
    assertIdxRefused(gzip(images, 5), labels, "is truncated");
    assertIdxRefused(images(-1, 1, 1), labels, "claims a size of -1.");
    assertIdxRefused(images(1 << 30, 1 << 30, 1 << 30), labels, "with this much memory");
    assertIdxRefused(images, labels(3, 1, 2, 3), "holds 2 images, but");
    assertIdxRefused(images, labels(2, 1, 10), "label 1 is 10, which is not in 0 to 9.");
  }

  private void assertIdxRefused(byte[] images, byte[] labels, String message) throws IOException {
    write(IMAGES, images);
    write(LABELS, labels);
    assertThatThrownBy(() -> Datasets.open(directory, Split.TRAIN))
        .isInstanceOf(DataFormatException.class)
        .hasMessageStartingWith(directory.toString())
        .hasMessageContaining(message);
  }

  @Test
  void rejectsImagesWithoutLabels() throws IOException {
    write(IMAGES, images(1, 1, 1, 0));
    assertThatThrownBy(() -> Datasets.open(directory, Split.TRAIN))
        .hasMessage(directory + " has no file " + LABELS + ".");
  }

  @Test
  void readsPlainAndCompressedCifar10() throws IOException {
    byte[] first = new byte[2 * 3073];
    first[0] = 3;
    first[1] = (byte) 255; // red
    first[1 + 1024 + 33] = 51; // green, second row, second column
    first[3073] = 4;
    byte[] second = new byte[3073];
    second[0] = 9;
    second[3072] = 102; // blue, last
    write("data_batch_1.bin", first);
    write("data_batch_1.bin.gz", gzip(second));
    write("data_batch_2.bin.gz", gzip(second));
    write("test_batch.bin", second);
    Dataset data = Datasets.open(directory, Split.TRAIN);
    assertThat(data.shape()).isEqualTo(new Dataset.Shape(3, 32, 32, 10));
    assertThat(data.size()).isEqualTo(3);
    assertThat(new int[] {data.label(0), data.label(1), data.label(2)}).containsExactly(3, 4, 9);
    float[] image = new float[3072];
    data.copySample(0, image, 0);
    assertThat(image[0]).isEqualTo(1);
    data = new Preprocessing(data.spec()).apply(data);
    data.copySample(0, image, 0);
    assertThat(image[0]).isEqualTo((1 - 0.4914f) / 0.2023f);
    assertThat(image[1024 + 33]).isEqualTo((51 / 255f - 0.4822f) / 0.1994f);
    data.copySample(2, image, 0);
    assertThat(image[3071]).isEqualTo((102 / 255f - 0.4465f) / 0.2010f);
    assertThat(Datasets.open(directory, Split.TEST).size()).isEqualTo(1);
  }

  @Test
  void rejectsBrokenCifar10InOneSentence() throws IOException {
    write("data_batch_1.bin", new byte[3072]);
    assertThatThrownBy(() -> Datasets.open(directory, Split.TRAIN))
        .isInstanceOf(DataFormatException.class)
        .hasMessageContaining("has 3072 bytes, which is not a multiple");
    byte[] labelled = new byte[2 * 3073];
    labelled[3073] = (byte) 200;
    write("data_batch_1.bin", labelled);
    assertThatThrownBy(() -> Datasets.open(directory, Split.TRAIN))
        .isInstanceOf(DataFormatException.class)
        .hasMessageContaining("label 1 is 200, which is not in 0 to 9.");
  }

  @Test
  void emptyDirectoryNamesTheExpectedFiles() {
    assertThatThrownBy(() -> Datasets.open(directory, Split.TEST))
        .isInstanceOf(DataFormatException.class)
        .hasMessage(
            directory
                + " has no data; Coppice reads .csv, .xlsx, .json, .avro, .parquet, .npz and .npy files, a directory of"
                + " images per class, boxes in YOLO, COCO or Pascal VOC format, and the files of MNIST and CIFAR-10.");
    Path missing = directory.resolve("missing");
    assertThatThrownBy(() -> Datasets.open(missing, Split.TEST))
        .hasMessage("There is no file or directory " + missing + ".");
  }

  private static byte[] images(int count, int height, int width, int... pixels) {
    byte[] file = new byte[16 + pixels.length];
    put(ByteBuffer.wrap(file).putInt(0x803).putInt(count).putInt(height).putInt(width), pixels);
    return file;
  }

  private static byte[] labels(int count, int... labels) {
    byte[] file = new byte[8 + labels.length];
    put(ByteBuffer.wrap(file).putInt(0x801).putInt(count), labels);
    return file;
  }

  private static void put(ByteBuffer bytes, int... values) {
    for (int value : values) {
      bytes.put((byte) value);
    }
  }

  private static byte[] gzip(byte[] content) throws IOException {
    return gzip(content, 0);
  }

  private static byte[] gzip(byte[] content, int cut) throws IOException {
    ByteArrayOutputStream bytes = new ByteArrayOutputStream();
    try (GZIPOutputStream out = new GZIPOutputStream(bytes)) {
      out.write(content);
    }
    return Arrays.copyOf(bytes.toByteArray(), bytes.size() - cut);
  }

  private void write(String name, byte[] content) throws IOException {
    Path file = directory.resolve(name);
    Files.createDirectories(file.getParent());
    Files.write(file, content);
  }

  private static int[] histogram(Dataset data) {
    int[] histogram = new int[data.classes()];
    for (int i = 0; i < data.size(); i++) {
      histogram[data.label(i)]++;
    }
    return histogram;
  }

  private static double mean(Dataset data) {
    float[] image = new float[data.sampleSize()];
    double sum = 0;
    for (int i = 0; i < data.size(); i++) {
      data.copySample(i, image, 0);
      for (float value : image) {
        sum += value;
      }
    }
    return sum / data.size() / data.sampleSize();
  }
}
