package io.coppice.embedded;

import static io.coppice.common.Preconditions.format;

/**
 * The embedded broker or registry cannot be started or has failed. The message is one sentence for
 * the user.
 */
public final class EmbeddedClusterException extends RuntimeException {

  /**
   * @param message one sentence, a format for {@link String#format} if there are arguments
   */
  EmbeddedClusterException(String message, Object... arguments) {
    this(null, message, arguments);
  }

  EmbeddedClusterException(Throwable cause, String message, Object... arguments) {
    super(format(message, arguments), cause);
  }
}
