package io.coppice.protocol.ledger;

import java.util.Locale;

/** Thrown for a ledger entry that is not allowed in the run's current state. */
public final class OutOfOrderException extends RuntimeException {

  private final String field;

  OutOfOrderException(String field, String message, Object... arguments) {
    // No stack trace: followers skip such entries, and a flood of them must stay cheap.
    super(String.format(Locale.ROOT, message, arguments), null, false, false);
    this.field = field;
  }

  /** The field that is wrong. */
  public String field() {
    return field;
  }
}
