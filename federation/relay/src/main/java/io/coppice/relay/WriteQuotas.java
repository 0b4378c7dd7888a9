package io.coppice.relay;

import io.coppice.protocol.RunDefinition;
import io.coppice.protocol.log.LogReader.Entry;
import io.coppice.schemas.ContributorsNamed;
import io.coppice.schemas.LedgerEntry;
import io.coppice.schemas.LogSerdes;
import io.coppice.schemas.RoundClosed;
import io.coppice.schemas.RunFinished;
import io.coppice.schemas.Topic;
import java.util.Map;
import java.util.concurrent.ConcurrentHashMap;
import org.apache.kafka.common.errors.SerializationException;

/**
 * Limits what an agent or keeper writes until its run closes the next round. An upload that names a
 * closed round ends early. Other late records pass, and the ledger rejects them.
 */
final class WriteQuotas {

  /** What a record counts besides its bytes: even a small one costs all readers time. */
  static final long RECORD_BYTES = 1 << 10;

  /** The open round's update, a late one, and one more after a crash. */
  private static final int UPDATES = 3;

  /** For joins and metrics. */
  private static final long OTHER_BYTES = 1 << 20;

  /** Bytes are forgotten slowly: after many restarts, an agent must still be able to join. */
  private static final long MILLIS_PER_BYTE = 10;

  /** An agent or keeper in a run, and the bytes that it may write. */
  record Writer(String run, String name, long most) {

    static Writer of(RunDefinition run, String name) {
      int values = run.mostValues();
      // The other fields of a shard take less than a record counts.
      long vector = (long) values * Long.BYTES + run.mostShards() * 2 * RECORD_BYTES;
      return new Writer(run.id(), name, OTHER_BYTES + UPDATES * 2 * vector); // delta and importance
    }
  }

  private final LogSerdes serdes;

  /** When all that a writer has written will be forgotten. */
  private final Map<Writer, Long> forgotten = new ConcurrentHashMap<>();

  /** By run: the last round that takes no more updates, as far as this relay has seen it. */
  private final Map<String, Integer> closed = new ConcurrentHashMap<>();

  WriteQuotas(LogSerdes serdes) {
    this.serdes = serdes;
  }

  /** Sees every new record of the log, before partners do. */
  void follow(Entry entry) {
    try {
      if (entry.topic() == Topic.ROUNDS
          && serdes.rounds.deserialize("", entry.value()) instanceof LedgerEntry ledger) {
        String run = ledger.getRunId();
        switch (ledger.getEvent()) {
          case RoundClosed event -> {
            closed.put(run, event.getRound());
            forgotten.keySet().removeIf(writer -> writer.run().equals(run));
          }
          case ContributorsNamed event -> closed.put(run, event.getRound());
          case RunFinished _ -> closed.put(run, Integer.MAX_VALUE);
          default -> {}
        }
      }
    } catch (SerializationException e) {
      // It closes no round, and those who follow its run report it.
    }
  }

  boolean isClosed(String run, long round) {
    return round <= closed.getOrDefault(run, Integer.MIN_VALUE);
  }

  /**
   * Counts the bytes of a transaction.
   *
   * @throws Refusal if a writer has too little left; then nothing is counted
   */
  synchronized void take(Map<Writer, Long> bytes) {
    long now = System.currentTimeMillis();
    bytes.forEach(
        (writer, more) -> {
          long used = Math.max(0, forgotten.getOrDefault(writer, now) - now) / MILLIS_PER_BYTE;
          if (used + more > writer.most()) {
            String sentence = "%s may write %d bytes to run %s until its next round closes.";
            throw Refusal.of(429, sentence, writer.name(), writer.most(), writer.run());
          }
        });
    bytes.forEach(
        (writer, more) ->
            forgotten.compute(
                writer,
                (_, time) -> Math.max(now, time == null ? 0 : time) + more * MILLIS_PER_BYTE));
  }

  /** Refunds the bytes of a transaction that was not written. */
  void giveBack(Map<Writer, Long> bytes) {
    bytes.forEach(
        (writer, less) ->
            forgotten.computeIfPresent(writer, (_, time) -> time - less * MILLIS_PER_BYTE));
  }
}
