package io.coppice.common;

import java.io.IOException;
import java.nio.channels.FileChannel;
import java.nio.file.AtomicMoveNotSupportedException;
import java.nio.file.DirectoryStream;
import java.nio.file.FileAlreadyExistsException;
import java.nio.file.FileSystemException;
import java.nio.file.Files;
import java.nio.file.NoSuchFileException;
import java.nio.file.Path;
import java.nio.file.StandardCopyOption;
import java.nio.file.StandardOpenOption;
import java.nio.file.attribute.FileAttribute;
import java.nio.file.attribute.PosixFilePermissions;
import java.util.Optional;

/**
 * Writes files completely or not at all: first to a temporary file next to them, which is then
 * renamed.
 */
public final class WholeFile {

  @FunctionalInterface
  public interface Content {
    /** Writes to the temporary file. */
    void writeTo(Path part) throws IOException;
  }

  private WholeFile() {}

  /** Why a file cannot be written; empty if nothing is known to prevent it. */
  public static Optional<String> obstacle(Path file) {
    Path directory = file.toAbsolutePath().getParent();
    if (Files.isDirectory(file)) {
      return Optional.of("it is a directory");
    }
    if (!Files.isDirectory(directory)) {
      return Optional.of("there is no directory " + directory);
    }
    return Files.isWritable(directory)
        ? Optional.empty()
        : Optional.of("no permission to write into " + directory);
  }

  /** Writes or replaces a file. After a failure the old file is still there. */
  public static void write(Path file, Content content) throws IOException {
    Path part = file.resolveSibling(file.getFileName() + ".part");
    try {
      content.writeTo(part);
      try {
        Files.move(part, file, StandardCopyOption.ATOMIC_MOVE);
      } catch (AtomicMoveNotSupportedException _) {
        Files.move(part, file, StandardCopyOption.REPLACE_EXISTING);
      }
    } finally {
      Files.deleteIfExists(part);
    }
  }

  /**
   * Writes or replaces a file that only its owner can read, if the file system supports that. When
   * this returns, it survives a crash of the machine.
   */
  public static void writeSecret(Path file, byte[] content) throws IOException {
    writeSecret(file, part -> Files.write(part, content));
  }

  /** Like {@link #writeSecret(Path, byte[])}, for content that is too large for an array. */
  public static void writeSecret(Path file, Content content) throws IOException {
    write(
        file,
        part -> {
          Files.deleteIfExists(part);
          Files.createFile(part, ownerOnly(part));
          content.writeTo(part);
          try (FileChannel written = FileChannel.open(part, StandardOpenOption.WRITE)) {
            written.force(true);
          }
        });
    flush(file.toAbsolutePath().getParent());
  }

  /** Makes a directory and its files survive a crash of the machine. */
  public static void flushAll(Path directory) throws IOException {
    try (DirectoryStream<Path> files = Files.newDirectoryStream(directory)) {
      for (Path file : files) {
        flush(file);
      }
    }
    flush(directory);
  }

  /** Makes a file, or the list of a directory's files, survive a crash of the machine. */
  public static void flush(Path path) throws IOException {
    if (Files.isDirectory(path) && System.getProperty("os.name").startsWith("Windows")) {
      return; // Windows cannot open a directory
    }
    try (FileChannel channel = FileChannel.open(path, StandardOpenOption.READ)) {
      channel.force(true);
    } catch (NoSuchFileException _) {
      // It was deleted meanwhile.
    }
  }

  private static FileAttribute<?>[] ownerOnly(Path file) {
    return file.getFileSystem().supportedFileAttributeViews().contains("posix")
        ? new FileAttribute<?>[] {
          PosixFilePermissions.asFileAttribute(PosixFilePermissions.fromString("rw-------"))
        }
        : new FileAttribute<?>[0];
  }

  /**
   * Like {@link #writeSecret}, but never replaces a file, even if another process creates it at the
   * same time.
   *
   * @throws FileAlreadyExistsException if the file exists
   */
  public static void createSecret(Path file, byte[] content) throws IOException {
    Path directory = file.toAbsolutePath().getParent();
    // Only the owner can read temporary files.
    Path part = Files.createTempFile(directory, "secret", ".part");
    try {
      Files.write(part, content, StandardOpenOption.WRITE, StandardOpenOption.SYNC);
      publish(part, file);
    } finally {
      Files.deleteIfExists(part);
    }
    flush(directory);
  }

  /** Creating a link fails if the name is taken. */
  private static void publish(Path part, Path file) throws IOException {
    try {
      Files.createLink(file, part);
    } catch (FileAlreadyExistsException e) {
      throw e;
    } catch (UnsupportedOperationException | FileSystemException e) {
      Files.move(part, file); // the file system has no links
    }
  }
}
