package io.coppice.data;

import io.coppice.common.user.DataFormatException;
import java.io.BufferedInputStream;
import java.io.IOException;
import java.io.InputStream;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.List;
import java.util.stream.Stream;
import java.util.zip.CheckedInputStream;
import java.util.zip.GZIPInputStream;
import java.util.zip.ZipEntry;
import java.util.zip.ZipException;

/** Lists and opens the files of data sets, which may be compressed with gzip. */
public final class DataFiles {

  private DataFiles() {}

  /** The entries of a directory, sorted by name, without hidden files and Office's lock files. */
  public static List<Path> children(Path directory) {
    return entries(directory).stream()
        .filter(child -> !child.getFileName().toString().matches("(\\.|~\\$).*"))
        .toList();
  }

  /** The entries of a directory, sorted by name. */
  public static List<Path> entries(Path directory) {
    try (Stream<Path> entries = Files.list(directory)) {
      return entries.sorted().toList();
    } catch (IOException e) {
      throw DataFormatException.unreadable(directory.toString(), e);
    }
  }

  /** A file's content, decompressed if it starts like gzip. */
  public static InputStream open(Path file) throws IOException {
    BufferedInputStream raw = new BufferedInputStream(Files.newInputStream(file), 1 << 16);
    try {
      raw.mark(2);
      byte[] magic = raw.readNBytes(2);
      raw.reset();
      boolean gzip = magic.length == 2 && magic[0] == 0x1f && (magic[1] & 0xff) == 0x8b;
      return gzip ? new Unpacked(file, raw) : raw;
    } catch (IOException e) {
      raw.close();
      throw e;
    }
  }

  /**
   * Verifies the checksum of a ZIP entry. {@code ZipFile} does not, so a corrupt byte would
   * silently become a wrong number.
   */
  public static void checkSum(CheckedInputStream whole, ZipEntry entry) throws ZipException {
    if (whole.getChecksum().getValue() != entry.getCrc()) {
      throw new ZipException("wrong checksum of " + entry.getName());
    }
  }

  /**
   * Decompresses gzip, but refuses a decompression bomb that would keep a reader busy for minutes.
   */
  private static final class Unpacked extends GZIPInputStream {

    private static final long MAX_SAFE_BYTES = 500_000_000;

    /** The largest allowed compression ratio. Real tables with repeated rows reach about 50. */
    private static final int MAX_TIMES = 100;

    private final Path file;
    private final long most;
    private long read;

    Unpacked(Path file, InputStream packed) throws IOException {
      super(packed, 1 << 16);
      this.file = file;
      this.most = Math.max(MAX_SAFE_BYTES, MAX_TIMES * Files.size(file));
    }

    @Override
    public int read(byte[] target, int offset, int length) throws IOException {
      int count = super.read(target, offset, length);
      read += Math.max(0, count);
      if (read > most) {
        throw new DataFormatException(
            "%s unpacks to more than %d times its size; unpack it yourself if you trust it.",
            file, MAX_TIMES);
      }
      return count;
    }
  }

  /**
   * Reads the rest of a stream, which must be as long as its header says.
   *
   * @param where names the file in error messages
   */
  public static byte[] rest(InputStream in, String where, double size) throws IOException {
    checkSize(where, size);
    byte[] bytes = in.readNBytes((int) size);
    if (bytes.length < size || in.read() >= 0) {
      throw new DataFormatException(
          "%s is %s than its header says: %.0f bytes.",
          where, bytes.length < size ? "shorter" : "longer", size);
    }
    return bytes;
  }

  /**
   * Refuses data that does not fit into memory before allocating it. A few bytes of an archive may
   * claim any size.
   */
  public static void checkSize(String where, double bytes) {
    double most = Math.min(Integer.MAX_VALUE - 8, Runtime.getRuntime().maxMemory() / 2.0);
    if (bytes > most) {
      throw new DataFormatException(
          "%s claims %,.0f MB; with this much memory, the maximum is %,.0f MB.",
          where, bytes / 1e6, most / 1e6);
    }
  }
}
