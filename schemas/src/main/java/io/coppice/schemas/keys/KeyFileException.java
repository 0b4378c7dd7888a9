package io.coppice.schemas.keys;

import static io.coppice.common.Preconditions.format;

/** A key file cannot be used. The message is one sentence for the user, and names the file. */
public final class KeyFileException extends IllegalArgumentException {

  /**
   * @param message one sentence, a format for {@link String#format} if there are arguments
   */
  public KeyFileException(String message, Object... arguments) {
    this(null, message, arguments);
  }

  /**
   * @param cause may be null
   * @param message one sentence, a format for {@link String#format} if there are arguments
   */
  public KeyFileException(Throwable cause, String message, Object... arguments) {
    super(format(message, arguments), cause);
  }
}
