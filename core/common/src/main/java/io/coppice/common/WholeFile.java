package io.coppice.common;

import java.io.IOException;
import java.nio.channels.FileChannel;
import java.nio.file.AccessDeniedException;
import java.nio.file.AtomicMoveNotSupportedException;
import java.nio.file.DirectoryStream;
import java.nio.file.FileAlreadyExistsException;
import java.nio.file.FileSystemException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.StandardCopyOption;
import java.nio.file.StandardOpenOption;
import java.nio.file.attribute.FileAttribute;
import java.nio.file.attribute.PosixFilePermissions;
import java.util.Optional;
import java.util.stream.Stream;

/**
 * Writes files completely or not at all: first to a temporary file next to them, which is then
 * renamed. Once a method has returned, its change survives a power cut.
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
    if (isDevice(file)) {
      return Optional.empty();
    }
    if (!Files.isDirectory(directory)) {
      return Optional.of("there is no directory " + directory);
    }
    return Files.isWritable(directory)
        ? Optional.empty()
        : Optional.of("no permission to write into " + directory);
  }

  /**
   * Whether a name is that of a device, a pipe or an open stream, such as {@code /dev/null}. These
   * must be written in place, because renaming a file would replace them.
   */
  public static boolean isDevice(Path file) {
    return Files.exists(file)
        && !Files.isDirectory(file)
        && (!Files.isRegularFile(file) || file.toString().matches("/dev/(std\\w+|fd/\\d+)"));
  }

  /** The temporary file from which {@link #write} makes a file. */
  public static Path part(Path file) {
    return file.resolveSibling(file.getFileName() + ".part");
  }

  /** Writes or replaces a file. After a failure or Ctrl-C, only the old file is there. */
  public static void write(Path file, Content content) throws IOException {
    Path part = part(file);
    try (var _ = Unfinished.part(part)) {
      content.writeTo(part);
      move(part, file);
    } finally {
      Files.deleteIfExists(part);
    }
  }

  /** Renames a complete file or a symbolic link, and replaces {@code file} by it. */
  public static void move(Path part, Path file) throws IOException {
    if (!Files.isSymbolicLink(part)) {
      force(part);
    }
    try {
      Files.move(part, file, StandardCopyOption.ATOMIC_MOVE);
    } catch (AtomicMoveNotSupportedException _) {
      Files.move(part, file, StandardCopyOption.REPLACE_EXISTING);
    }
    flushName(file);
  }

  /** Deletes a directory with all that it holds, or a symbolic link without its target. */
  public static void deleteAll(Path path) throws IOException {
    try (Stream<Path> all = Files.walk(path)) {
      for (Path file : all.toList().reversed()) {
        Files.deleteIfExists(file);
      }
    }
    flushName(path);
  }

  /** Deletes a file, if it exists. */
  public static void delete(Path file) throws IOException {
    if (Files.deleteIfExists(file)) {
      flushName(file);
    }
  }

  /** Writes or replaces a file that only its owner can read, if the file system supports that. */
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
        });
  }

  /** Makes a directory and its files survive a power cut. This releases locks on these files. */
  public static void flushAll(Path directory) throws IOException {
    try (DirectoryStream<Path> files = Files.newDirectoryStream(directory, Files::isRegularFile)) {
      for (Path file : files) {
        flush(file);
      }
    }
  }

  /** Makes a file that was written in another way survive a power cut. */
  public static void flush(Path file) throws IOException {
    force(file);
    flushName(file);
  }

  /** A name is stored in its directory. That may be new, too, and so may those above it. */
  private static void flushName(Path file) throws IOException {
    for (Path above = file.toAbsolutePath().getParent(); above != null; above = above.getParent()) {
      try {
        force(above);
      } catch (AccessDeniedException _) {
        // Windows opens no directory. Elsewhere, one that we may not read is not ours.
      } catch (IOException e) {
        // EINVAL: this file system cannot sync a directory, or is read-only.
        if (Files.isWritable(above) && !"Invalid argument".equals(e.getMessage())) {
          throw e;
        }
      }
    }
  }

  private static void force(Path path) throws IOException {
    // Windows syncs only what is open for writing.
    boolean mayWrite = Files.isRegularFile(path) && Files.isWritable(path);
    try (FileChannel channel =
        FileChannel.open(path, mayWrite ? StandardOpenOption.WRITE : StandardOpenOption.READ)) {
      channel.force(true);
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
    try (var _ = Unfinished.part(part)) {
      Files.write(part, content, StandardOpenOption.WRITE, StandardOpenOption.SYNC);
      publish(part, file);
    } finally {
      Files.deleteIfExists(part);
    }
    flushName(file);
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
