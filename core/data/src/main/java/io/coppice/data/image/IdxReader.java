package io.coppice.data.image;

import io.coppice.common.user.DataFormatException;
import io.coppice.data.DataFiles;
import io.coppice.data.Dataset;
import io.coppice.data.Labels;
import io.coppice.data.Samples;
import java.io.IOException;
import java.io.InputStream;
import java.nio.ByteBuffer;
import java.nio.file.Path;
import java.util.Arrays;

/**
 * Reads images in IDX form, like MNIST: a big-endian header (magic number, size of every
 * dimension), then one byte per value, row-major. Ink is 255 and becomes 1.
 */
final class IdxReader {

  private static final int IMAGES_MAGIC = 0x0803;
  private static final int LABELS_MAGIC = 0x0801;

  private IdxReader() {}

  /**
   * Reads grey images and their labels.
   *
   * @param images an idx3-ubyte file, plain or gzip
   * @param labels an idx1-ubyte file, plain or gzip
   * @param classes labels must be in [0, classes)
   * @throws DataFormatException if a file cannot be read or is broken, or the files do not match
   */
  static Dataset read(Path images, Path labels, int classes) {
    Idx pixels = idx(images, IMAGES_MAGIC, 3, "images (idx3-ubyte)");
    Idx labelled = idx(labels, LABELS_MAGIC, 1, "labels (idx1-ubyte)");
    if (pixels.sizes()[0] != labelled.sizes()[0]) {
      throw new DataFormatException(
          "%s holds %d images, but %s holds %d labels.",
          images, pixels.sizes()[0], labels, labelled.sizes()[0]);
    }
    int[] values = new int[labelled.bytes().length];
    Arrays.setAll(values, i -> labelled.bytes()[i] & 0xff);
    Dataset.Shape shape = new Dataset.Shape(1, pixels.sizes()[1], pixels.sizes()[2], classes);
    Labels numbered = Labels.numbered(labels + ": ", values, classes);
    return new Dataset(shape, new Samples.OfBytes(pixels.bytes(), shape.sampleSize()), numbered);
  }

  @SuppressWarnings("ArrayRecordComponent") // equals and hashCode are never used
  private record Idx(int[] sizes, byte[] bytes) {}

  private static Idx idx(Path file, int magic, int dimensions, String what) {
    try (InputStream in = DataFiles.open(file)) {
      ByteBuffer header = ByteBuffer.wrap(in.readNBytes(4 + 4 * dimensions));
      if (header.remaining() < 4 + 4 * dimensions || header.getInt() != magic) {
        throw new DataFormatException("%s is not a file of %s.", file, what);
      }
      int[] sizes = new int[dimensions];
      double length = 1;
      for (int d = 0; d < dimensions; d++) {
        sizes[d] = header.getInt();
        length *= sizes[d];
        if (sizes[d] < 1) {
          throw new DataFormatException("%s claims a size of %d.", file, sizes[d]);
        }
      }
      return new Idx(sizes, DataFiles.rest(in, file.toString(), length));
    } catch (IOException e) {
      throw DataFormatException.unreadable(file.toString(), e);
    }
  }
}
