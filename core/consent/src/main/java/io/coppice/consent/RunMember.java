package io.coppice.consent;

import io.coppice.protocol.log.EventLog;
import io.coppice.protocol.log.TransactionalWriter;
import io.coppice.run.view.Absence;
import io.coppice.schemas.AbsenceReason;
import java.security.PrivateKey;
import java.util.Optional;

/**
 * The identity under which a participant, such as a training agent, writes to Kafka in one run.
 *
 * @param key the private key that signs its reports on whether it takes part
 */
public record RunMember(
    EventLog log, String runId, String transactionalId, String name, PrivateKey key) {

  /**
   * Opens a transactional writer. Kafka then rejects ("fences") any earlier writer of this member.
   */
  public TransactionalWriter openWriter() {
    return log.writer(transactionalId, runId);
  }

  /**
   * Tells the run's operator whether this member takes part, in a separate transaction.
   *
   * @param reason why the member is absent; empty if it takes part
   */
  public void tell(TransactionalWriter writer, Optional<AbsenceReason> reason) {
    writer.begin();
    Absence.tell(writer, log, runId, name, reason, key);
    writer.commit();
  }

  /**
   * Tells the operator why this member refuses the run. The member must have no open writer,
   * because this call would fence it.
   */
  public void decline(AbsenceReason reason) {
    try (TransactionalWriter writer = openWriter()) {
      tell(writer, Optional.of(reason));
    }
  }
}
