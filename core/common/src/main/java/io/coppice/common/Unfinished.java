package io.coppice.common;

import java.io.IOException;
import java.io.UncheckedIOException;
import java.nio.file.Files;
import java.nio.file.Path;

/** Output that is deleted if a signal, such as Ctrl-C, ends the process before {@link #close}. */
public final class Unfinished implements AutoCloseable {

  private static final int ATTEMPTS = 10;

  private final Thread hook;
  private final boolean isDirectory;

  private Unfinished(Runnable deletion, boolean isDirectory) {
    this.isDirectory = isDirectory;
    hook = new Thread(deletion, "unfinished-output");
    try {
      Runtime.getRuntime().addShutdownHook(hook);
    } catch (IllegalStateException _) {
      deletion.run(); // the signal has come already
    }
  }

  /**
   * A temporary file. Java deletes it only after all shutdown hooks, so a service that is stopping
   * can still finish and rename it.
   */
  static Unfinished part(Path file) {
    return new Unfinished(() -> file.toFile().deleteOnExit(), false);
  }

  /** A directory with all that it holds. */
  public static Unfinished directory(Path directory) {
    return new Unfinished(() -> delete(directory), true);
  }

  private static void delete(Path directory) {
    for (int attempt = 0; attempt < ATTEMPTS && Files.exists(directory); attempt++) {
      try {
        WholeFile.deleteAll(directory);
      } catch (IOException | UncheckedIOException _) {
        // The writer is still running, and has added or renamed a file.
      }
    }
  }

  /**
   * @throws IllegalStateException if the directory is being deleted, so that nobody relies on it
   */
  @Override
  public void close() {
    try {
      Runtime.getRuntime().removeShutdownHook(hook);
    } catch (IllegalStateException e) {
      if (isDirectory) {
        throw new IllegalStateException("Stopped before the output was complete.", e);
      }
    }
  }
}
