package io.coppice.data.image;

import io.coppice.common.user.DataFormatException;
import io.coppice.data.DataFiles;
import io.coppice.data.Dataset;
import io.coppice.data.Labels;
import io.coppice.data.PixelScaling;
import io.coppice.data.Samples;
import java.io.IOException;
import java.io.InputStream;
import java.nio.ByteBuffer;
import java.nio.file.Path;
import java.util.List;
import java.util.Optional;
import java.util.stream.IntStream;

/**
 * Reads CIFAR-10 in its binary form: an image is its label, then 1,024 bytes each of red, green and
 * blue, row-major (Krizhevsky: Learning Multiple Layers of Features from Tiny Images, 2009).
 */
final class Cifar10Reader {

  static final Dataset.Shape SHAPE = new Dataset.Shape(3, 32, 32, 10);

  private static final int RECORD = 1 + 3 * 32 * 32;

  private Cifar10Reader() {}

  /**
   * Reads batches as one data set.
   *
   * @param batches files, plain or gzip, in order
   * @throws DataFormatException if a file cannot be read, is not a whole number of images, or a
   *     label is out of range
   */
  static Dataset read(List<Path> batches) {
    List<byte[]> contents = batches.stream().map(Cifar10Reader::content).toList();
    long size =
        contents.stream().mapToLong(records -> records.length / RECORD).sum() * SHAPE.sampleSize();
    DataFiles.checkSize(batches.getLast().toString(), (double) size);
    ByteBuffer all = ByteBuffer.allocate((int) size);
    IntStream.Builder labels = IntStream.builder();
    for (byte[] records : contents) {
      for (int i = 0; i < records.length; i += RECORD) {
        labels.add(records[i] & 0xff);
        all.put(records, i + 1, SHAPE.sampleSize());
      }
    }
    String place = batches.getFirst().getParent() + ": ";
    return new Dataset(
        SHAPE,
        new Samples.OfBytes(all.array(), SHAPE.sampleSize(), Optional.of(PixelScaling.CIFAR10)),
        Labels.numbered(place, labels.build().toArray(), SHAPE.classes()));
  }

  private static byte[] content(Path batch) {
    byte[] content;
    try (InputStream in = DataFiles.open(batch)) {
      DataFiles.checkUnpacked(batch);
      content = in.readAllBytes();
    } catch (IOException e) {
      throw DataFormatException.unreadable(batch.toString(), e);
    }
    if (content.length == 0 || content.length % RECORD != 0) {
      throw new DataFormatException(
          "%s has %d bytes, which is not a multiple of CIFAR-10's image size, %d bytes.",
          batch, content.length, RECORD);
    }
    return content;
  }
}
