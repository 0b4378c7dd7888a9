package io.coppice.protocol.relay;

import io.coppice.protocol.relay.Wire.Named;
import io.coppice.schemas.Digests;
import java.io.File;
import java.io.IOException;
import java.io.InputStream;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.Comparator;
import java.util.List;
import java.util.stream.Stream;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Caches large record values on a partner's disk, in files named by their SHA-256. The relay's
 * index still decides which records exist, so the cache stays correct after a restore, archiving or
 * compaction. Processes share it without locks, because a damaged file just counts as missing.
 */
final class RecordCache {

  /** The name of the cache's directory, which is beside the partner's key file. */
  static final String DIRECTORY = "record-cache";

  static final long MAX_BYTES = 1_000_000_000;

  private static final Logger LOG = LoggerFactory.getLogger(RecordCache.class);
  private static final int BLOCK = 4096;

  private final Path directory;
  private final long mostBytes;

  /** Bytes that may be written before the next {@link #trim}. */
  private long room;

  private boolean hasFailed;

  RecordCache(Path directory, long mostBytes) {
    this.directory = directory;
    this.mostBytes = mostBytes;
  }

  /**
   * Returns a cached value after checking its digest, or the unverified prefix of an incomplete
   * download. Empty if the file is missing or damaged.
   */
  byte[] read(Named value) {
    Path file = directory.resolve(value.digest());
    try (InputStream in = Files.newInputStream(file)) {
      byte[] bytes = in.readNBytes(value.length());
      var _ = file.toFile().setLastModified(System.currentTimeMillis());
      return bytes.length < value.length() || Digests.sha256(bytes).equals(value.digest())
          ? bytes
          : new byte[0];
    } catch (IOException e) {
      return new byte[0];
    }
  }

  /** Stores a value, or the prefix that has arrived so far. A disk failure throws no exception. */
  synchronized void write(String digest, byte[] bytes) {
    try {
      Files.createDirectories(directory);
      Files.write(directory.resolve(digest), bytes);
      room -= bytes.length + BLOCK;
    } catch (IOException e) {
      if (!hasFailed) {
        LOG.info("records may be fetched several times, because the cache fails: {}", e.toString());
      }
      hasFailed = true;
      room = -1;
    }
    if (room < 0) {
      trim();
    }
  }

  /**
   * Deletes the least recently used files. The cache takes at most a quarter of the space that is
   * free.
   */
  private void trim() {
    record Kept(File file, long used, long bytes) {}
    File[] files = directory.toFile().listFiles((_, name) -> name.matches("[0-9a-f]{64}"));
    List<Kept> all =
        Stream.ofNullable(files)
            .flatMap(Stream::of)
            .map(file -> new Kept(file, file.lastModified(), file.length() + BLOCK))
            .sorted(Comparator.comparingLong(Kept::used))
            .toList();
    long bytes = all.stream().mapToLong(Kept::bytes).sum();
    long limit = Math.min(mostBytes, (bytes + directory.toFile().getUsableSpace()) / 4);
    room = limit / 10;
    for (Kept oldest : all) {
      if (bytes > limit - room && oldest.file().delete()) {
        bytes -= oldest.bytes();
      }
    }
  }
}
