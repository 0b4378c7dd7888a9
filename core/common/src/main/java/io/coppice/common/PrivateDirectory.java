package io.coppice.common;

import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.attribute.PosixFilePermission;
import java.nio.file.attribute.PosixFilePermissions;
import java.util.Set;

/** Directories that only their owner can enter, because their files can reveal training data. */
public final class PrivateDirectory {

  private static final Set<PosixFilePermission> OWNER_ONLY =
      PosixFilePermissions.fromString("rwx------");

  /** The sticky bit marks a directory that all accounts need, such as /tmp. */
  private static final int SHARED = 0b1_000_000_000;

  private PrivateDirectory() {}

  /**
   * Creates a directory that is never open, whatever the umask, unless it exists. Missing parents
   * follow the umask.
   */
  public static Path create(Path directory) throws IOException {
    if (!Files.isDirectory(directory)) {
      Files.createDirectories(directory.toAbsolutePath().getParent());
      Files.createDirectories(directory, PosixFilePermissions.asFileAttribute(OWNER_ONLY));
    }
    return directory;
  }

  /**
   * Closes an existing directory to other accounts.
   *
   * @return false if it belongs to another account or to all, or its disk has no permissions
   */
  public static boolean close(Path directory) {
    try {
      if (((int) Files.getAttribute(directory, "unix:mode") & SHARED) != 0) {
        return false;
      }
      Files.setPosixFilePermissions(directory, OWNER_ONLY);
      return true;
    } catch (IOException | UnsupportedOperationException _) {
      return false;
    }
  }
}
