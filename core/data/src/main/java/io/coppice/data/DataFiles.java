package io.coppice.data;

import static io.coppice.common.Preconditions.format;

import io.coppice.common.user.DataFormatException;
import io.coppice.common.user.HeapGuard;
import java.io.BufferedInputStream;
import java.io.IOException;
import java.io.InputStream;
import java.io.OutputStream;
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

  /** Any file may unpack to so many bytes. */
  private static final long MAX_SAFE_BYTES = 500_000_000;

  /** The largest compression ratio beyond that. Real tables with repeated rows reach about 50. */
  private static final int MAX_TIMES = 100;

  private static final String BOMB =
      format(
          "unpacks to more than %d times its size; unpack it yourself if you trust it.", MAX_TIMES);

  /** Smaller needs are not to blame for a full heap. */
  private static final int MIN_CHECKED_BYTES = 1 << 20;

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
  public static GuardedInput open(Path file) throws IOException {
    BufferedInputStream raw = new BufferedInputStream(Files.newInputStream(file), 1 << 16);
    try {
      if (!isGzip(raw)) {
        return new GuardedInput(raw, file.toString());
      }
      return new GuardedInput(new GZIPInputStream(raw, 1 << 16), file.toString())
          .limit(mostUnpacked(file), BOMB);
    } catch (IOException e) {
      raw.close();
      throw e;
    }
  }

  private static boolean isGzip(BufferedInputStream raw) throws IOException {
    raw.mark(2);
    byte[] magic = raw.readNBytes(2);
    raw.reset();
    return magic.length == 2 && magic[0] == 0x1f && (magic[1] & 0xff) == 0x8b;
  }

  private static long mostUnpacked(Path file) throws IOException {
    return Math.max(MAX_SAFE_BYTES, MAX_TIMES * Files.size(file));
  }

  /** Refuses a gzip file that unpacks to too much, before a parser spends minutes on it. */
  public static void checkUnpacked(Path file) throws IOException {
    try (BufferedInputStream raw = new BufferedInputStream(Files.newInputStream(file));
        InputStream content = isGzip(raw) ? open(file) : InputStream.nullInputStream()) {
      content.transferTo(OutputStream.nullOutputStream());
    }
  }

  /** Refuses a file of any format whose parts unpack to too many bytes. */
  public static void checkUnpacked(Path file, long bytes) throws IOException {
    if (bytes > mostUnpacked(file)) {
      throw new DataFormatException("%s %s", file, BOMB);
    }
  }

  /** The bytes of a file, which may have at most so many megabytes. */
  public static byte[] bytes(Path file, int megabytes) throws IOException {
    long most = megabytes * 1_000_000L;
    String problem = format("is larger than the limit of %,d MB.", megabytes);
    if (Files.size(file) > most) {
      throw new DataFormatException("%s %s", file, problem);
    }
    try (InputStream in = Files.newInputStream(file)) { // pipes and devices have no size
      return new GuardedInput(in, file.toString()).limit(most, problem).readAllBytes();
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
   * Reads the rest of a stream, which must be as long as its header says.
   *
   * @param where names the file in error messages
   */
  public static byte[] rest(InputStream in, String where, double size) throws IOException {
    checkSize(where, size);
    byte[] bytes = new byte[(int) size];
    int found = in.readNBytes(bytes, 0, bytes.length);
    if (found < size || in.read() >= 0) {
      throw new DataFormatException(
          "%s is %s than its header says: %.0f bytes.",
          where, found < size ? "shorter" : "longer", size);
    }
    return bytes;
  }

  /**
   * Refuses data that does not fit into memory before allocating it. A few bytes of an archive may
   * claim any size.
   */
  public static void checkSize(String where, double bytes) {
    checkClaim(where, bytes);
    checkRoom(where, bytes);
  }

  /** Refuses data that would take over half of the memory. */
  public static void checkClaim(String where, double bytes) {
    double most = Math.min(Integer.MAX_VALUE - 8, Runtime.getRuntime().maxMemory() / 2.0);
    if (bytes > most) {
      throw new DataFormatException(
          "%s claims %,.0f MB; with this much memory, the maximum is %,.0f MB.",
          where, bytes / 1e6, most / 1e6);
    }
  }

  /** Refuses a file unless the heap has so many free bytes. */
  public static void checkRoom(String where, double bytes) {
    if (bytes >= MIN_CHECKED_BYTES) {
      HeapGuard.check(where, (long) Math.min(bytes, Long.MAX_VALUE / 2.0));
    }
  }
}
