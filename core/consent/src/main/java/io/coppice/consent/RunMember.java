package io.coppice.consent;

import io.coppice.protocol.RunDefinition;
import io.coppice.protocol.log.EventLog;
import io.coppice.protocol.log.TransactionalWriter;
import io.coppice.run.view.Absence;
import io.coppice.schemas.AbsenceReason;
import java.security.PrivateKey;
import java.util.Optional;

/**
 * The identity under which a partner's agent or keeper writes to Kafka in one run.
 *
 * @param key signs its statements
 */
public record RunMember(
    EventLog log, RunDefinition run, String transactionalId, String name, PrivateKey key) {

  /** Opens a writer, which fences any earlier one of this member. */
  public TransactionalWriter openWriter() {
    return log.writer(transactionalId, run.id());
  }

  /**
   * Tells the operator whether this member takes part, in a transaction of its own.
   *
   * @param reason empty if it does
   */
  public void tell(TransactionalWriter writer, Optional<AbsenceReason> reason) {
    writer.begin();
    Absence.tell(writer, log, run, name, reason, key);
    writer.commit();
  }

  /**
   * Tells the operator why this member refuses the run. Call it only while it has no writer open.
   */
  public void decline(AbsenceReason reason) {
    try (TransactionalWriter writer = openWriter()) {
      tell(writer, Optional.of(reason));
    }
  }
}
