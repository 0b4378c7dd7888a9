package io.coppice.audit;

/** A record is not in the log yet. The run may still write it. */
final class Pending extends RuntimeException {

  private final transient Violation otherwise;

  /**
   * @param otherwise the violation if the ledger continues without the record
   */
  Pending(Violation otherwise) {
    super(otherwise.getMessage(), otherwise);
    this.otherwise = otherwise;
  }

  Violation otherwise() {
    return otherwise;
  }
}
