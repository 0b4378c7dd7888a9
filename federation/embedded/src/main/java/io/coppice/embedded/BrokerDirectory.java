package io.coppice.embedded;

import static io.coppice.common.Preconditions.unless;

import io.coppice.common.Failures;
import io.coppice.common.LockFile;
import io.coppice.common.PrivateDirectory;
import io.coppice.common.WholeFile;
import java.io.IOException;
import java.io.OutputStream;
import java.io.PrintStream;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.Optional;
import org.apache.kafka.common.Uuid;
import org.apache.kafka.metadata.bootstrap.BootstrapDirectory;
import org.apache.kafka.metadata.storage.Formatter;
import org.apache.kafka.server.common.MetadataVersion;
import org.slf4j.LoggerFactory;

/**
 * The directory of an embedded broker: locked while the broker runs, formatted once, and rejected
 * if another version of Kafka has written it.
 *
 * <p>Kafka also locks it, but a combined broker and controller does so only after opening the
 * metadata log. This lock comes first.
 */
record BrokerDirectory(Path path, LockFile lockFile) implements AutoCloseable {

  private static final String LOCK_FILE = "embedded-broker.lock";
  private static final String PROTECTED_FILE = "protected";
  private static final String FORMATTED_FILE = "meta.properties";

  /** On a full disk, Kafka fails late and without saying why. So there must be room for a round. */
  private static final long MIN_FREE_BYTES = 24 << 20;

  /**
   * Locks the directory. A missing one is created, a new one formatted.
   *
   * @throws EmbeddedClusterException if it cannot be written, is in use, or was written by another
   *     version of Kafka
   */
  static BrokerDirectory open(Path path) {
    Path absolute = path.toAbsolutePath().normalize();
    BrokerDirectory directory = new BrokerDirectory(absolute, lock(absolute));
    try {
      Failures.throwIf(directory.diskFault(), EmbeddedClusterException::new);
      directory.closeToOthers();
      if (directory.isFormatted()) {
        directory.checkVersion();
      } else {
        directory.format();
      }
      directory.flush();
      return directory;
    } catch (RuntimeException e) {
      directory.close();
      throw e;
    }
  }

  private static LockFile lock(Path path) {
    try {
      return LockFile.take(path.resolve(LOCK_FILE))
          .orElseThrow(
              () ->
                  new EmbeddedClusterException(
                      "The directory %s is in use by another broker: stop it, or choose another"
                          + " directory.",
                      path));
    } catch (IOException e) {
      throw unusable(path, e);
    }
  }

  /**
   * Remembers that a protected broker has used the directory, and keeps open brokers out of it.
   *
   * @throws EmbeddedClusterException if an open broker would expose such a log
   */
  void keepProtection(boolean isProtected) {
    Path mark = path.resolve(PROTECTED_FILE);
    if (!isProtected && Files.exists(mark)) {
      throw new EmbeddedClusterException(
          "%s holds a protected log, which this command would open to other accounts: start 'coppice host' for a host's log or 'coppice serve' for a demo's, or choose another directory.",
          path);
    }
    try {
      if (isProtected && Files.notExists(mark)) {
        WholeFile.flush(Files.createFile(mark));
      }
    } catch (IOException e) {
      throw unusable(path, e);
    }
  }

  /** The log can reveal rows. A mounted volume may have another owner, so a failure only warns. */
  private void closeToOthers() {
    if (!PrivateDirectory.close(path)) {
      LoggerFactory.getLogger(BrokerDirectory.class)
          .warn("{} cannot be closed to other users, so they may be able to read the log.", path);
    }
  }

  /** A power cut during the first start can leave an empty bootstrap file, and no log. */
  private boolean isFormatted() {
    return Files.exists(path.resolve(FORMATTED_FILE))
        && (bootstrapFile().toFile().length() > 0
            || Files.exists(path.resolve(OldRegistration.METADATA_PARTITION)));
  }

  private Path bootstrapFile() {
    return path.resolve(BootstrapDirectory.BINARY_BOOTSTRAP_FILENAME);
  }

  /** Kafka does not sync its bootstrap file, although no later start works without it. */
  private void flush() {
    try {
      WholeFile.flush(bootstrapFile());
    } catch (IOException e) {
      throw unusable(path, e);
    }
  }

  private void format() {
    try (PrintStream nowhere =
        new PrintStream(OutputStream.nullOutputStream(), false, StandardCharsets.UTF_8)) {
      Files.deleteIfExists(path.resolve(FORMATTED_FILE));
      new Formatter()
          .setPrintStream(nowhere)
          .setNodeId(BrokerSettings.NODE_ID)
          .setClusterId(Uuid.randomUuid().toString())
          .addDirectory(path.toString())
          .setMetadataLogDirectory(path.toString())
          .setControllerListenerName(BrokerSettings.CONTROLLER_LISTENER)
          .setReleaseVersion(MetadataVersion.LATEST_PRODUCTION)
          // A static voter is read from the configuration at every start, so its port may change.
          .setHasDynamicQuorum(false)
          .setIgnoreFormatted(true)
          .run();
    } catch (Exception e) {
      throw unusable(path, e);
    }
  }

  private void checkVersion() {
    short written;
    try {
      written =
          new BootstrapDirectory(path.toString()).read().featureLevel(MetadataVersion.FEATURE_NAME);
    } catch (Exception e) {
      throw new EmbeddedClusterException(
          e, "The directory " + path + " does not hold readable broker data: " + e.getMessage());
    }
    if (written < MetadataVersion.MINIMUM_VERSION.featureLevel()
        || written > MetadataVersion.LATEST_PRODUCTION.featureLevel()) {
      throw new EmbeddedClusterException(
          "The directory %s was written by another version of Kafka (metadata level %d, but"
              + " this version reads levels %d to %d): open it with that version, or choose"
              + " another directory.",
          path,
          written,
          MetadataVersion.MINIMUM_VERSION.featureLevel(),
          MetadataVersion.LATEST_PRODUCTION.featureLevel());
    }
  }

  long freeDisk() {
    return path.toFile().getUsableSpace();
  }

  /** Why the disk is too full to write the log, in one sentence; empty if it is not. */
  Optional<String> diskFault() {
    long free = freeDisk();
    return unless(
        free >= MIN_FREE_BYTES || Files.notExists(path), // a lost directory also reports 0
        "The disk of %s is full: %d MB are free, and the log needs at least %d; free some"
            + " space, and give the same command again.",
        path,
        free >> 20,
        MIN_FREE_BYTES >> 20);
  }

  /** Releases the lock. */
  @Override
  public void close() {
    Failures.closeQuietly(lockFile, "the broker's lock"); // the end of the process releases it, too
  }

  private static EmbeddedClusterException unusable(Path path, Exception e) {
    return new EmbeddedClusterException(
        e,
        "The directory %s cannot be used for the broker (%s: %s): choose one that can be written.",
        path,
        e.getClass().getSimpleName(),
        e.getMessage());
  }
}
