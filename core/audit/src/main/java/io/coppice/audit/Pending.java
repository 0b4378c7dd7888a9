package io.coppice.audit;

import io.coppice.schemas.Topic;

/** A record is not in the log yet. The run may still write it. */
final class Pending extends RuntimeException {

  /** Takes the place and text of the violation if the ledger continues without the record. */
  Pending(Topic topic, int partition, String what, Object... arguments) {
    this(Violation.missing(topic, partition, what, arguments));
  }

  private Pending(Violation otherwise) {
    super(otherwise.getMessage(), otherwise);
  }

  Violation otherwise() {
    return (Violation) getCause();
  }
}
