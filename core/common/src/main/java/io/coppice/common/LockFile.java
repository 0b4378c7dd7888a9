package io.coppice.common;

import java.io.Closeable;
import java.io.IOException;
import java.nio.channels.FileChannel;
import java.nio.channels.OverlappingFileLockException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.StandardOpenOption;
import java.util.HashMap;
import java.util.Map;
import java.util.Optional;

/**
 * A file that says that a process uses the directory alone. The lock ends with the process at the
 * latest.
 */
public final class LockFile implements Closeable {

  /** Closing a second channel to a file would release this process's lock on it. */
  private static final Map<Path, FileChannel> HELD = new HashMap<>();

  private final FileChannel channel;

  private LockFile(FileChannel channel) {
    this.channel = channel;
  }

  /**
   * Takes the lock. Creates file and directory if they are missing.
   *
   * @return empty if another process has it, or this one
   * @throws IOException if the file cannot be written
   */
  public static synchronized Optional<LockFile> take(Path file) throws IOException {
    Path real =
        Files.createDirectories(file.toAbsolutePath().getParent())
            .toRealPath()
            .resolve(file.getFileName());
    HELD.values().removeIf(held -> !held.isOpen());
    if (HELD.containsKey(real)) {
      return Optional.empty();
    }
    FileChannel channel =
        FileChannel.open(file, StandardOpenOption.CREATE, StandardOpenOption.WRITE);
    try {
      if (channel.tryLock() != null) {
        HELD.put(real, channel);
        return Optional.of(new LockFile(channel));
      }
    } catch (OverlappingFileLockException e) {
      // This process has it under another name.
    } catch (IOException e) {
      channel.close();
      throw e;
    }
    channel.close();
    return Optional.empty();
  }

  @Override
  public void close() throws IOException {
    channel.close();
  }
}
