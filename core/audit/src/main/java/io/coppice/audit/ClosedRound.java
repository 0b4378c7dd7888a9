package io.coppice.audit;

import io.coppice.protocol.ledger.Agent;
import io.coppice.protocol.log.LogRecord;
import io.coppice.schemas.RoundClosed;
import io.coppice.schemas.UpdateRejected;
import java.nio.ByteBuffer;
import java.util.List;
import java.util.Map;

/**
 * A closed round and the ledger entries since the previous one.
 *
 * @param record the entry that closes it
 * @param closed that entry's event
 * @param rejections the rejected submissions, in order
 * @param agents accepted agents and keepers that contributed or were rejected, by id
 * @param named digest of the entry that names the contributors of a private run's round; empty in
 *     an open run
 * @param firstOpenedAt append time of the entry that opened the run's first round
 */
record ClosedRound(
    LogRecord record,
    RoundClosed closed,
    List<Rejection> rejections,
    Map<String, Agent> agents,
    ByteBuffer named,
    long firstOpenedAt) {

  /** An entry of the ledger that rejects a submission. */
  record Rejection(LogRecord record, UpdateRejected rejected) {}

  int round() {
    return closed.getRound();
  }

  /** Blames a field of the entry that closes the round; see {@link Violation#at}. */
  Violation violation(String field, String what, Object... arguments) {
    return Violation.at(record, field, what, arguments);
  }
}
