package io.coppice.console.predict;

import java.io.ByteArrayOutputStream;
import java.io.IOException;
import java.io.InputStream;
import java.util.Optional;

/**
 * Cuts a stream into its JPEG images. Ignores what is between them, such as the headers that
 * network cameras send.
 *
 * <p>An image is a list of segments. Each starts with FF and its kind. Compressed pixels follow
 * after the segment that starts a scan; an FF in them is followed by 0 or a restart marker.
 */
final class JpegStream {

  private static final int START = 0xd8;
  private static final int END = 0xd9;

  private final InputStream in;
  private final ByteArrayOutputStream image = new ByteArrayOutputStream();

  JpegStream(InputStream in) {
    this.in = in;
  }

  /** The next whole image; empty if the stream ends before. */
  Optional<byte[]> next() throws IOException {
    for (int previous = 0, next = in.read(); next >= 0; previous = next, next = in.read()) {
      if (previous == 0xff && next == START) {
        image.reset();
        image.write(0xff);
        image.write(START);
        return readSegments() ? Optional.of(image.toByteArray()) : Optional.empty();
      }
    }
    return Optional.empty();
  }

  /** Whether the image is whole. */
  private boolean readSegments() throws IOException {
    int kind = marker();
    while (kind >= 0 && kind != END) {
      if (kind == START) { // the image before it is not whole
        image.reset();
        image.write(0xff);
        image.write(START);
        kind = marker();
        continue;
      }
      int high = copy();
      int low = copy();
      byte[] content = in.readNBytes(Math.max(0, (high << 8 | low) - 2));
      image.write(content);
      kind = low < 0 ? low : marker();
    }
    return kind == END;
  }

  /** Copies everything up to the next marker, and returns its kind; -1 at the end. */
  private int marker() throws IOException {
    int previous = copy();
    int next = copy();
    while (next >= 0 && !(previous == 0xff && isMarker(next))) {
      previous = next;
      next = copy();
    }
    return next;
  }

  private static boolean isMarker(int kind) {
    boolean isRestart = kind >= 0xd0 && kind < START;
    return kind != 0 && kind != 0xff && !isRestart;
  }

  private int copy() throws IOException {
    int next = in.read();
    if (next >= 0) {
      image.write(next);
    }
    return next;
  }
}
