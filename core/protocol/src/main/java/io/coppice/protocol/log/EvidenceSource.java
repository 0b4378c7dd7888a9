package io.coppice.protocol.log;

import io.coppice.protocol.RunDefinition;
import io.coppice.schemas.Topic;
import java.util.List;
import java.util.Optional;
import java.util.SortedSet;
import java.util.function.BiConsumer;

/**
 * The records that an audit checks, from a cluster's log or from a copy of it. Different threads
 * may use different cursors.
 */
public interface EvidenceSource extends AutoCloseable {

  /** The runs that this version can read, oldest first. */
  List<RunDefinition> runs();

  /** All runs, also the unreadable ones. */
  default RunCatalogue catalogue() {
    return new RunCatalogue(runs(), List.of());
  }

  /** Number of partitions of a topic; 0 if the source lacks it. */
  int partitions(Topic topic);

  /**
   * Reads a run's records in a partition from the beginning. Every cursor throws a {@link
   * io.coppice.common.user.UserError} at a record that shows that the run needs a newer Coppice.
   */
  RecordCursor read(RunDefinition run, Topic topic, int partition);

  /** Reads a run's records in a partition from an offset. */
  RecordCursor readFrom(RunDefinition run, Topic topic, int partition, long offset);

  /**
   * Reads a run's records at some offsets of a partition. It may also return others.
   *
   * @param offsets not empty
   */
  default RecordCursor readAt(
      RunDefinition run, Topic topic, int partition, SortedSet<Long> offsets) {
    return readFrom(run, topic, partition, offsets.first());
  }

  /**
   * Waits briefly for new records in a partition with an open cursor. Returns false if this source
   * cannot deliver any.
   */
  default boolean awaitMore(Topic topic, int partition) {
    return false;
  }

  /** Whether records may still arrive. */
  default boolean mayGrow() {
    return false;
  }

  /** Tells the user how far a slow check of this evidence has come. */
  default void tellProgress(String line) {}

  /** See {@link RunCatalogue#find}. */
  default Optional<RunDefinition> find(Optional<String> runId) {
    return catalogue().find(runId);
  }

  /**
   * Passes a run's records in a topic to {@code action}, partition by partition. Skips values that
   * are not of the given type.
   */
  default <T> void forEach(
      RunDefinition run, Topic topic, Class<T> type, BiConsumer<LogRecord, T> action) {
    for (int p = 0; p < partitions(topic); p++) {
      try (RecordCursor records = read(run, topic, p)) {
        for (var next = records.next(); next.isPresent(); next = records.next()) {
          if (type.isInstance(next.get().value())) {
            action.accept(next.get(), type.cast(next.get().value()));
          }
        }
      }
    }
  }

  @Override
  void close();
}
