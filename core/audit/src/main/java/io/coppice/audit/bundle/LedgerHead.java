package io.coppice.audit.bundle;

import io.coppice.protocol.RunDefinition;
import io.coppice.protocol.log.LogRecord;
import io.coppice.schemas.Digests;
import io.coppice.schemas.LedgerEntry;
import io.coppice.schemas.RoundClosed;
import io.coppice.schemas.RunFinished;

/**
 * The end of a run's ledger. Its digest commits to everything before it.
 *
 * @param round the last closed round; one before the run's first if none was closed
 * @param digest digest of that RoundClosed, or the seal from RunFinished: 64 lower-case hexadecimal
 *     digits
 * @param finished whether the run is finished; otherwise more rounds may have followed after the
 *     export
 */
public record LedgerHead(int round, String digest, boolean finished) {

  /**
   * Returns the ledger's head after one more record.
   *
   * @param head null if no round was closed
   */
  static LedgerHead after(LedgerHead head, LogRecord record, RunDefinition run) {
    return switch (record.value() instanceof LedgerEntry entry ? entry.getEvent() : null) {
      case RoundClosed closed ->
          new LedgerHead(closed.getRound(), Digests.hex(closed.getDigest()), false);
      case RunFinished end ->
          new LedgerHead(head == null ? -1 : head.round, Digests.hex(end.getDigest()), true);
      case null, default -> head;
    };
  }

  /** Describes a head for messages. Null means that no round was closed. */
  static String text(LedgerHead head) {
    return head == null
        ? "no closed round"
        : "round %d, %s, digest %s"
            .formatted(head.round, head.finished ? "finished" : "unfinished", head.digest);
  }
}
