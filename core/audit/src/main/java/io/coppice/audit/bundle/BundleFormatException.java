package io.coppice.audit.bundle;

import static io.coppice.common.Preconditions.format;

/** A directory is not a readable bundle. The message is one sentence for the user. */
public final class BundleFormatException extends RuntimeException {

  BundleFormatException(String message, Object... arguments) {
    super(format(message, arguments));
  }

  BundleFormatException(Throwable cause, String message, Object... arguments) {
    super(format(message, arguments), cause);
  }
}
