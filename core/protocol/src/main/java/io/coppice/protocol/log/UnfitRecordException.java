package io.coppice.protocol.log;

import io.coppice.protocol.Fault;
import io.coppice.protocol.log.IgnoredRecord.Reason;
import java.util.Locale;

/** Thrown for an invalid record, which readers then skip. */
public final class UnfitRecordException extends Exception {

  private final Reason reason;

  /**
   * @param detail one sentence, a format for {@link String#format}
   */
  public UnfitRecordException(Reason reason, String detail, Object... arguments) {
    // No stack trace: it is never shown, and a flood of invalid records must stay cheap.
    super(Fault.shortened(String.format(Locale.ROOT, detail, arguments)), null, false, false);
    this.reason = reason;
  }

  public Reason reason() {
    return reason;
  }
}
