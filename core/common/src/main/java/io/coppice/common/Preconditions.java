package io.coppice.common;

import java.util.Locale;
import java.util.Optional;

/** Checks of arguments, and the messages of errors. */
public final class Preconditions {

  private Preconditions() {}

  /**
   * Throws an {@link IllegalArgumentException} unless the condition holds.
   *
   * @param message one sentence, a format for {@link String#format} if there are arguments
   */
  public static void checkArgument(boolean condition, String message, Object... arguments) {
    if (!condition) {
      throw illegal(message, arguments);
    }
  }

  /** What {@link #checkArgument} throws, for checks in loops and for arguments that cost time. */
  public static IllegalArgumentException illegal(String message, Object... arguments) {
    return new IllegalArgumentException(format(message, arguments));
  }

  /** A fault that the caller reports itself; empty if the condition holds. */
  public static Optional<String> unless(boolean condition, String message, Object... arguments) {
    return condition ? Optional.empty() : Optional.of(format(message, arguments));
  }

  /** The message of an error. It is formatted only if there are arguments. */
  public static String format(String message, Object... arguments) {
    return arguments.length == 0 ? message : String.format(Locale.ROOT, message, arguments);
  }
}
