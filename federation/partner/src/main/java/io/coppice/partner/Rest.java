package io.coppice.partner;

import static java.nio.file.StandardWatchEventKinds.ENTRY_CREATE;
import static java.nio.file.StandardWatchEventKinds.ENTRY_DELETE;
import static java.nio.file.StandardWatchEventKinds.ENTRY_MODIFY;

import java.io.IOException;
import java.io.UncheckedIOException;
import java.nio.file.AccessDeniedException;
import java.nio.file.Files;
import java.nio.file.NoSuchFileException;
import java.nio.file.NotDirectoryException;
import java.nio.file.Path;
import java.nio.file.WatchKey;
import java.nio.file.WatchService;
import java.time.Duration;
import java.util.concurrent.TimeUnit;
import java.util.stream.Stream;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Lets a partner's periodic checks sleep while nothing happens. They wake when a file in the
 * partner's directory changes, as when the owner answers or withdraws, or at {@link #wake}.
 * Thread-safe.
 */
final class Rest implements AutoCloseable {

  private static final Logger LOG = LoggerFactory.getLogger(Rest.class);

  /** One event may cause others, so checks continue for this long. */
  static final Duration AWAKE = Duration.ofSeconds(10);

  /** The longest sleep. Timers need it, and so do network drives, which report no changes. */
  static final Duration LONGEST = Duration.ofSeconds(20);

  private final Duration awake;
  private final Duration longest;
  private final Thread watcher;
  private long wokenAt = System.nanoTime();

  /** False while changes of files would go unnoticed. */
  private boolean isWatching;

  Rest(Path directory, Duration awake, Duration longest) {
    this.awake = awake;
    this.longest = longest;
    watcher = Thread.ofPlatform().name("directory-watcher").daemon().start(() -> watch(directory));
  }

  private void watch(Path directory) {
    try (WatchService changes = directory.getFileSystem().newWatchService()) {
      while (true) {
        register(directory, changes); // again and again, because subdirectories come and go
        setWatching(true);
        for (WatchKey key = changes.take(); key != null; key = changes.poll()) {
          key.pollEvents();
          key.reset();
        }
        wake();
        Thread.sleep(awake.dividedBy(2)); // a run writes files all the time
      }
    } catch (IOException | UncheckedIOException e) {
      LOG.info("{} cannot be watched, so it is checked twice a second", directory, e);
    } catch (InterruptedException _) {
      // It was closed.
    } finally {
      setWatching(false);
    }
  }

  private static void register(Path directory, WatchService changes) throws IOException {
    try (Stream<Path> children = Files.list(directory)) {
      for (Path path : Stream.concat(Stream.of(directory), children).toList()) {
        try {
          path.register(changes, ENTRY_CREATE, ENTRY_MODIFY, ENTRY_DELETE);
        } catch (NotDirectoryException | NoSuchFileException | AccessDeniedException _) {
          // Its own entry is watched.
        }
      }
    }
  }

  private synchronized void setWatching(boolean isOn) {
    isWatching = isOn;
    notifyAll();
  }

  /** Ends the sleep of all checks, or puts it off. */
  synchronized void wake() {
    wokenAt = System.nanoTime();
    notifyAll();
  }

  synchronized boolean isResting() {
    return isWatching && System.nanoTime() - wokenAt > awake.toNanos();
  }

  /** Returns a check that first sleeps while the partner rests. An interrupt skips it. */
  Runnable before(Runnable check) {
    return () -> {
      try {
        sleep();
        check.run();
      } catch (InterruptedException e) {
        Thread.currentThread().interrupt();
      }
    };
  }

  private synchronized void sleep() throws InterruptedException {
    long end = System.nanoTime() + longest.toNanos();
    long seen = wokenAt;
    while (isResting() && wokenAt == seen && end - System.nanoTime() > 0) {
      TimeUnit.NANOSECONDS.timedWait(this, end - System.nanoTime());
    }
  }

  @Override
  public void close() {
    watcher.interrupt();
  }
}
