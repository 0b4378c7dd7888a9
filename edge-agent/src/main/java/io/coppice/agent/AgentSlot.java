package io.coppice.agent;

import io.coppice.common.LockFile;
import java.io.IOException;
import java.nio.file.Path;
import java.util.Optional;

/**
 * One of a fixed number of places for replicas with the same settings. It gives its holder a name,
 * a part of the data and a key. A slot is held by a file lock, which the operating system releases
 * when the process ends. So a successor takes over the slot and is the same agent.
 *
 * <p>The locks are those of {@code fcntl}. They work between containers that share a volume, and on
 * network file systems that support locks.
 *
 * @param number from 0
 * @param directory keeps files for the next holder
 */
record AgentSlot(int number, Path directory, LockFile lock) implements AutoCloseable {

  private static final String LOCK = "lock";

  /**
   * Takes the lowest slot that is free.
   *
   * @param slots the directory of all slots; created if it is missing
   * @param count number of slots, at least 1
   * @return empty if all are taken
   * @throws IOException if the directory cannot be written
   */
  static Optional<AgentSlot> takeLowest(Path slots, int count) throws IOException {
    for (int number = 0; number < count; number++) {
      Path directory = slots.resolve(name(number));
      Optional<LockFile> lock = LockFile.take(directory.resolve(LOCK));
      if (lock.isPresent()) {
        return Optional.of(new AgentSlot(number, directory, lock.get()));
      }
    }
    return Optional.empty();
  }

  /** The number with at least two digits. */
  String name() {
    return name(number);
  }

  private static String name(int number) {
    return String.format("%02d", number);
  }

  /** Releases the slot. */
  @Override
  public void close() throws IOException {
    lock.close();
  }
}
