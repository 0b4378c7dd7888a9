package io.coppice.aggregator.records;

import io.coppice.protocol.Fault;
import io.coppice.schemas.RejectReason;
import java.util.Optional;

/** An input record is invalid. The stream skips it. */
public final class UnusableRecordException extends Exception {

  private final transient Fault fault;

  public UnusableRecordException(Fault fault) {
    // No stack trace: it is never shown, and a flood of invalid records must stay cheap.
    super(fault.detail(), null, false, false);
    this.fault = fault;
  }

  /** Turns the result of a check into an exception; does nothing if it is empty. */
  public static void throwIf(Optional<Fault> fault) throws UnusableRecordException {
    if (fault.isPresent()) {
      throw new UnusableRecordException(fault.get());
    }
  }

  public Fault fault() {
    return fault;
  }

  /**
   * Creates the exception for the caller to throw.
   *
   * @param detail one sentence for the topic {@code rejects}, as a format for {@link String#format}
   */
  public static UnusableRecordException unusable(
      RejectReason reason, String detail, Object... arguments) {
    return new UnusableRecordException(Fault.of(reason, detail, arguments));
  }
}
