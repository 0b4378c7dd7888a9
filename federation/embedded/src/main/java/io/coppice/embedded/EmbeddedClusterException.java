package io.coppice.embedded;

import java.util.Locale;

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
    super(arguments.length == 0 ? message : String.format(Locale.ROOT, message, arguments), cause);
  }
}
