package io.coppice.testing;

import java.io.DataInputStream;
import java.io.DataOutputStream;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.zip.GZIPInputStream;

/** The first images of the MNIST subset that comes with Coppice. */
public final class SmallMnist {

  private static final Path MNIST = Repository.file("data/mnist");
  private static final int PIXELS = 28 * 28;

  private SmallMnist() {}

  /** Writes IDX files with this many training and test images. Returns their directory. */
  public static Path write(Path directory, int train, int test) throws IOException {
    Files.createDirectories(directory);
    copy(directory, "train-images-idx3-ubyte", 2, train, PIXELS);
    copy(directory, "train-labels-idx1-ubyte", 0, train, 1);
    copy(directory, "t10k-images-idx3-ubyte", 2, test, PIXELS);
    copy(directory, "t10k-labels-idx1-ubyte", 0, test, 1);
    return directory;
  }

  /**
   * @param dimensions how many numbers follow the count in the header
   * @param bytes size of an item
   */
  private static void copy(Path directory, String name, int dimensions, int count, int bytes)
      throws IOException {
    try (var in =
            new DataInputStream(
                new GZIPInputStream(Files.newInputStream(MNIST.resolve(name + ".gz"))));
        var out = new DataOutputStream(Files.newOutputStream(directory.resolve(name)))) {
      out.writeInt(in.readInt());
      in.readInt();
      out.writeInt(count);
      for (int i = 0; i < dimensions; i++) {
        out.writeInt(in.readInt());
      }
      out.write(in.readNBytes(count * bytes));
    }
  }
}
