package io.coppice.data.image;

import static io.coppice.common.Preconditions.format;

import com.drew.imaging.FileType;
import com.drew.imaging.FileTypeDetector;
import io.coppice.common.user.DataFormatException;
import io.coppice.data.DataFiles;
import io.coppice.data.GuardedInput;
import java.io.BufferedInputStream;
import java.io.EOFException;
import java.io.IOException;
import java.io.InputStream;
import java.io.OutputStream;
import java.nio.ByteBuffer;
import java.nio.ByteOrder;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.EnumSet;
import java.util.HashSet;
import java.util.Iterator;
import java.util.Optional;
import java.util.Set;
import javax.imageio.ImageIO;
import javax.imageio.ImageReadParam;
import javax.imageio.ImageReader;
import javax.imageio.stream.ImageInputStream;
import javax.imageio.stream.MemoryCacheImageInputStream;

/**
 * An image file. Its format is detected from the content, because the extension may be wrong.
 *
 * @param name the file's name in messages
 * @param part the region to cut out; empty for the whole image
 */
public record ImageFile(String name, Content content, Optional<Photo.Part> part) {

  public ImageFile(String name, Content content) {
    this(name, content, Optional.empty());
  }

  /** Opens a file. */
  public interface Content {
    InputStream open() throws IOException;
  }

  /** The size of an image after its EXIF orientation is applied. */
  record Size(int height, int width) {}

  /** A file without a usable image. The message is a sentence that names it. */
  static final class UnusableException extends Exception {
    UnusableException(ImageFile file, String problem) {
      super(file.name + " " + problem + ".");
    }
  }

  private static final Set<FileType> READABLE =
      EnumSet.of(
          FileType.Jpeg, FileType.Png, FileType.WebP, FileType.Gif, FileType.Bmp, FileType.Tiff);

  private static final String USUAL_NAMES =
      "(?i).*\\.(jpe?g|jfif|png|webp|gif|bmp|tiff?|hei[cf]|avif|psd|arw|crw|cr2|nef|orf|raf|rw2)";

  /** Subsampling keeps at least this many rows and columns per output pixel, to avoid aliasing. */
  private static final int OVERSAMPLING = 4;

  /**
   * Subsampling keeps at least this side length, so all default sizes come from the same pixels.
   */
  private static final int MIN_KEPT = OVERSAMPLING * Images.DEFAULT_MAX_SIDE;

  /** The limit of JPEG. */
  private static final int MAX_SIDE = 65_535;

  /** The largest cameras have 200 million. */
  private static final int MAX_PIXELS = 250_000_000;

  public static ImageFile at(Path path, String name) {
    return new ImageFile(name, () -> Files.newInputStream(path));
  }

  /** Whether the file was meant to be an image. It may be broken, or in an unsupported format. */
  public boolean isImage() {
    try {
      return name.matches(USUAL_NAMES) || READABLE.contains(type());
    } catch (IOException e) {
      return false;
    }
  }

  private FileType type() throws IOException {
    try (InputStream in = new BufferedInputStream(content.open(), 64)) {
      FileType type = FileTypeDetector.detectFileType(in);
      // The detector mistakes most TIFF files for Sony's raw format.
      return type == FileType.Arw && !name.matches("(?i).*\\.arw") ? FileType.Tiff : type;
    }
  }

  /** The image's size, read without decoding its pixels. */
  Size size() throws UnusableException {
    if (part.isPresent()) {
      return part.get().size();
    }
    return read(
        (reader, orientation) -> {
          int height = reader.getHeight(0);
          int width = reader.getWidth(0);
          return orientation < 5 ? new Size(height, width) : new Size(width, height);
        });
  }

  /**
   * Decodes the image, and turns it upright. Of a large JPEG or PNG, only every n-th row and column
   * is kept.
   *
   * @param side the longer side that it will be scaled to, in pixels
   */
  Image decode(int side) throws UnusableException {
    if (part.isPresent()) {
      return part.get().decode(side);
    }
    return read(
        (reader, orientation) -> {
          // Even with subsampling, a progressive JPEG is held whole, outside the heap.
          DataFiles.checkClaim(name, 4.0 * reader.getHeight(0) * reader.getWidth(0));
          ImageReadParam kept = reader.getDefaultReadParam();
          int step =
              Math.min(reader.getHeight(0), reader.getWidth(0))
                  / Math.max(MIN_KEPT, OVERSAMPLING * side);
          boolean isThinned = step > 1 && reader.getFormatName().matches("(?i)jpe?g|png");
          if (isThinned) {
            kept.setSourceSubsampling(step, step, step / 2, step / 2);
          }
          try (var _ = DecodingMemory.reserve(name, reader, isThinned ? step : 1)) {
            return ImageColours.of(reader.read(0, kept)).turned(orientation);
          }
        });
  }

  private interface Reading<T> {
    T from(ImageReader reader, int orientation) throws IOException;
  }

  private <T> T read(Reading<T> reading) throws UnusableException {
    Set<String> warnings = new HashSet<>();
    try {
      FileType type = type();
      if (!READABLE.contains(type)) {
        throw new UnusableException(
            this,
            type == FileType.Unknown
                ? "is not an image"
                : "has the format " + type.getName() + "; save it as JPEG or PNG");
      }
      if (type == FileType.WebP) {
        checkLength();
      }
      if (type == FileType.Bmp && wrapsAnotherFormat()) {
        throw new UnusableException(this, "is a BMP with a JPEG or PNG inside; save it as that");
      }
      int orientation = orientation(type);
      try (InputStream file = open();
          ImageInputStream in = cached(file, type)) {
        Iterator<ImageReader> readers = ImageIO.getImageReaders(in);
        if (!readers.hasNext()) {
          throw new EOFException();
        }
        ImageReader reader = readers.next();
        try {
          reader.setInput(in, /* seekForwardOnly= */ false, /* ignoreMetadata= */ true);
          reader.addIIOReadWarningListener((source, warning) -> warnings.add(warning));
          checkPixels(reader.getWidth(0), reader.getHeight(0));
          T result = reading.from(reader, orientation);
          if (warnings.stream().anyMatch(ImageFile::isDamage)) {
            throw new EOFException();
          }
          return result;
        } finally {
          reader.dispose();
        }
      }
    } catch (DataFormatException e) {
      throw e;
    } catch (IOException | RuntimeException e) { // decoders throw arbitrary exceptions
      boolean isCutOff = isEnd(e) || warnings.stream().anyMatch(ImageFile::isDamage);
      throw new UnusableException(
          this,
          isCutOff ? "is truncated" : "is damaged, or a kind of image that Coppice cannot decode");
    }
  }

  /** The file's bytes. Reading them stops before the heap is full. */
  InputStream open() throws IOException {
    return new GuardedInput(new BufferedInputStream(content.open()), name);
  }

  /** The TIFF decoder allocates whatever a file claims, unless it knows the file's length. */
  private ImageInputStream cached(InputStream file, FileType type) throws IOException {
    if (type != FileType.Tiff) {
      return new MemoryCacheImageInputStream(file);
    }
    try (InputStream whole = content.open()) {
      long length = whole.transferTo(OutputStream.nullOutputStream());
      return new MemoryCacheImageInputStream(file) {
        @Override
        public long length() {
          return length;
        }
      };
    }
  }

  /** Only printers use such a BMP. Its decoder would read the inner image without any limit. */
  private boolean wrapsAnotherFormat() throws IOException {
    try (InputStream in = content.open()) {
      ByteBuffer start = ByteBuffer.wrap(in.readNBytes(34)).order(ByteOrder.LITTLE_ENDIAN);
      return start.getInt(14) >= 40 && (start.getInt(30) == 4 || start.getInt(30) == 5);
    }
  }

  private void checkPixels(int width, int height) throws UnusableException {
    if (Math.max(width, height) > MAX_SIDE || (long) width * height > MAX_PIXELS) {
      throw new UnusableException(
          this,
          format(
              "has %,d x %,d pixels; the limit is %,d a side, and %,d in all",
              width, height, MAX_SIDE, MAX_PIXELS));
    }
  }

  /** Fails for a truncated WebP file, whose missing pixels the decoder would silently invent. */
  private void checkLength() throws IOException {
    try (InputStream in = content.open()) {
      ByteBuffer start = ByteBuffer.wrap(in.readNBytes(8)).order(ByteOrder.LITTLE_ENDIAN);
      in.skipNBytes(Integer.toUnsignedLong(start.getInt(4)));
    }
  }

  /**
   * Whether a decoder's warning means damage. The JPEG decoder only warns about a truncated file.
   */
  private static boolean isDamage(String warning) {
    return warning.matches("(?i).*(truncated|premature|corrupt).*")
        && !warning.contains("extraneous bytes");
  }

  private static boolean isEnd(Throwable failure) {
    return failure != null
        && (failure instanceof EOFException
            || String.valueOf(failure.getMessage())
                .matches("(?i).*(invalid (chunk|block) length|segment out of stream).*")
            || isEnd(failure.getCause()));
  }

  private int orientation(FileType type) throws IOException {
    try (InputStream in = open()) {
      return Orientation.of(in, type);
    }
  }
}
