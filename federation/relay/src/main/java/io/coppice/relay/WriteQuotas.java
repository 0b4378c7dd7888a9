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
 * Limits the bytes that an agent or keeper may write until its run closes the next round. It also
 * tracks closed rounds, so that an upload which names one can be refused early. Other late records
 * pass, and the ledger rejects them.
 */
final class WriteQuotas {

  /**
   * The bytes charged per record on top of its size, because even a small one costs readers time.
   */
  static final long RECORD_BYTES = 1 << 10;

  /** The number of updates in a quota: the open round's, a late one, and one more after a crash. */
  private static final int UPDATES = 3;

  /** The part of a quota that is meant for join and metric records. */
  private static final long OTHER_BYTES = 1 << 20;

  /** A used quota also refills slowly, so that an agent can still join after many restarts. */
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

  /** For each writer, the time at which its quota will have refilled, in epoch milliseconds. */
  private final Map<Writer, Long> forgotten = new ConcurrentHashMap<>();

  /** By run: the last round that takes no more updates, as far as this relay has seen it. */
  private final Map<String, Integer> closed = new ConcurrentHashMap<>();

  WriteQuotas(LogSerdes serdes) {
    this.serdes = serdes;
  }

  /** Watches the ledger for closed rounds. It gets every new record before partners can read it. */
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
      // An unreadable record closes no round, and the run's other readers report it.
    }
  }

  boolean isClosed(String run, long round) {
    return round <= closed.getOrDefault(run, Integer.MIN_VALUE);
  }

  /**
   * Charges a transaction's bytes to the quotas of its writers.
   *
   * @throws Refusal if a writer has too little quota left; then nothing is charged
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
