package io.coppice.data.image;

import io.coppice.data.DataFiles;
import java.io.IOException;
import java.util.concurrent.Semaphore;
import java.util.stream.IntStream;
import javax.imageio.ImageReader;

/**
 * The memory that is reserved for decoding one image. Images are decoded in parallel, so several
 * that each fit could otherwise fill the heap together.
 */
record DecodingMemory(int megabytes) implements AutoCloseable {

  /** An image that needs more is decoded alone. */
  private static final int SHARED =
      Math.clamp(Runtime.getRuntime().maxMemory() / 6 / (1 << 20), 1, Integer.MAX_VALUE);

  private static final Semaphore FREE = new Semaphore(SHARED, true);

  /** The decoded image, and the decoder's buffers or the converted and turned copies. */
  private static final int COPIES = 3;

  /**
   * Waits for the memory.
   *
   * @param step only every so many rows and columns are kept
   * @throws io.coppice.common.user.DataFormatException if the heap is too small
   */
  static DecodingMemory reserve(String name, ImageReader reader, int step) throws IOException {
    double pixels = (double) reader.getWidth(0) * reader.getHeight(0);
    if (reader.isImageTiled(0)) { // a tile is decoded whole, even if it is larger than the image
      pixels = Math.max(pixels, (double) reader.getTileWidth(0) * reader.getTileHeight(0));
    }
    int bits = IntStream.of(reader.getImageTypes(0).next().getSampleModel().getSampleSize()).sum();
    // A palette's index becomes three bytes.
    double bytes = pixels / step / step * COPIES * Math.max(3, bits / 8.0);
    DecodingMemory memory = new DecodingMemory((int) Math.min(SHARED, bytes / (1 << 20)));
    FREE.acquireUninterruptibly(memory.megabytes);
    try {
      DataFiles.checkRoom(name, bytes);
      return memory;
    } catch (RuntimeException e) {
      memory.close();
      throw e;
    }
  }

  @Override
  public void close() {
    FREE.release(megabytes);
  }
}
