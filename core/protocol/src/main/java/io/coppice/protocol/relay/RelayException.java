package io.coppice.protocol.relay;

import static io.coppice.common.Preconditions.format;

/** A relay cannot be reached, or refuses a request. The message is one sentence for the user. */
public final class RelayException extends RuntimeException {

  /** The status if the relay has not answered, but a later retry may succeed. */
  static final int NO_ANSWER = -1;

  private final int status;

  /**
   * @param status the HTTP status, {@link #NO_ANSWER}, or 0 for any other failure
   */
  RelayException(int status, Throwable cause, String sentence, Object... values) {
    super(format(sentence, values), cause);
    this.status = status;
  }

  public int status() {
    return status;
  }
}
