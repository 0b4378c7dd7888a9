package io.coppice.common.user;

import static io.coppice.common.Preconditions.format;

import io.coppice.common.Failures;
import io.coppice.common.PlainText;
import io.coppice.common.WholeFile;
import java.io.IOException;
import java.nio.file.Path;
import java.util.function.Supplier;

/**
 * An error that the user can fix. The message is one clear sentence: what, where, and what is
 * allowed.
 */
public final class UserError extends RuntimeException {

  /** Exit code of a command that failed. */
  public static final int FAILED = 1;

  /** Exit code of a command whose options or files are wrong. */
  public static final int BAD_INPUT = 2;

  private final int exitCode;
  private final boolean mayCome;

  private UserError(String message, int exitCode, boolean mayCome, Throwable cause) {
    super(message, cause);
    this.exitCode = exitCode;
    this.mayCome = mayCome;
  }

  /** An option or a file is wrong. */
  public static UserError badInput(String message, Object... arguments) {
    return badInput(null, message, arguments);
  }

  /** An option or a file is wrong. */
  public static UserError badInput(Throwable cause, String message, Object... arguments) {
    return new UserError(format(message, arguments), BAD_INPUT, false, cause);
  }

  /** The input was right, but the command failed. */
  public static UserError failed(String message, Object... arguments) {
    return failed(null, message, arguments);
  }

  /** The input was right, but the command failed. */
  public static UserError failed(Throwable cause, String message, Object... arguments) {
    return new UserError(format(message, arguments), FAILED, false, cause);
  }

  /** Something is missing, but may appear without the user, such as a starting broker. */
  public static UserError notYet(String message, Object... arguments) {
    return notYet(null, message, arguments);
  }

  /** Something is missing, but may appear without the user, such as a starting broker. */
  public static UserError notYet(Throwable cause, String message, Object... arguments) {
    return new UserError(format(message, arguments), FAILED, true, cause);
  }

  /**
   * Checks early that a file can be written later.
   *
   * @param option names the file; the message begins with it
   */
  public static void checkWritable(String option, Path file) {
    if (file.toString().isBlank()) {
      throw badInput(option + " needs a file name.");
    }
    Failures.throwIf(
        WholeFile.obstacle(file),
        why -> badInput(option + " " + file + " cannot be written: " + why + "."));
  }

  /**
   * Reads what an option names.
   *
   * @throws UserError if that fails; its message begins with the option
   */
  public static <V> V reading(String option, Supplier<V> reader) {
    try {
      return reader.get();
    } catch (IllegalArgumentException | IllegalStateException e) {
      throw badInput(e, option + ": " + PlainText.line(String.valueOf(e.getMessage())));
    }
  }

  /** Reads input whose errors name their place themselves. */
  public static <V> V reading(Supplier<V> reader) {
    try {
      return reader.get();
    } catch (IllegalArgumentException e) {
      throw badInput(e, e.getMessage());
    }
  }

  /** Checks the lower bound of an option. Null means that the option was not given. */
  public static void checkAtLeast(String option, Number value, int least) {
    if (value != null && value.longValue() < least) {
      throw badInput("%s is %s; it must be at least %d.", option, value, least);
    }
  }

  /** Whether the same call may succeed later. */
  public boolean mayCome() {
    return mayCome;
  }

  public int exitCode() {
    return exitCode;
  }

  /** The message of a failure for the user. */
  public static String sentence(Throwable failure) {
    if (failure instanceof OutOfMemoryError) {
      return String.format(
          "This needs more memory than the %,.0f MB that Java may use: give it more, such as with"
              + " COPPICE_JAVA_OPTS=-Xmx8g.",
          Runtime.getRuntime().maxMemory() / 1e6);
    }
    String message = failure.getMessage();
    return message == null || message.isBlank()
        ? "Unexpected error: " + failure.getClass().getSimpleName() + "."
        : failure instanceof UserError ? message : PlainText.line(message);
  }

  /**
   * Writes a file completely or not at all.
   *
   * @param what begins the sentence of a failure, such as "The report"
   */
  public static void writing(String what, Path file, WholeFile.Content content) {
    try {
      WholeFile.write(file, content);
    } catch (IOException e) {
      throw failed(e, "%s cannot be written to %s: %s", what, file, e.getMessage());
    }
  }
}
