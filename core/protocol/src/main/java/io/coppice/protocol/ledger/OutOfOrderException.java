package io.coppice.protocol.ledger;

import java.util.Locale;

/** A ledger entry that may not come at this point. */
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
