package io.coppice.protocol.relay;

import static io.coppice.common.Preconditions.format;

/** A relay cannot be reached, or refuses a request. The message is one sentence for the user. */
public final class RelayException extends RuntimeException {

  /** The status if nobody has answered, but somebody may later. */
  static final int NO_ANSWER = -1;

  private final int status;

  /**
   * @param status of the answer; 0 if there was none
   */
  RelayException(int status, Throwable cause, String sentence, Object... values) {
    super(format(sentence, values), cause);
    this.status = status;
  }

  public int status() {
    return status;
  }
}
