package io.coppice.common.user;

import static io.coppice.common.Preconditions.format;

import io.coppice.common.Failures;
import io.coppice.common.PlainText;
import io.coppice.common.WholeFile;
import java.io.IOException;
import java.nio.file.Path;
import java.util.concurrent.CompletionException;
import java.util.concurrent.ExecutionException;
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

  /**
   * Creates the error for a wrong option or file, with exit code {@link #BAD_INPUT}.
   *
   * @param message a format for {@link String#format} if there are arguments
   */
  public static UserError badInput(String message, Object... arguments) {
    return badInput(null, message, arguments);
  }

  /** Like {@link #badInput(String, Object...)}, with a cause that may be null. */
  public static UserError badInput(Throwable cause, String message, Object... arguments) {
    return new UserError(format(message, arguments), BAD_INPUT, false, cause);
  }

  /**
   * Creates the error for a failure despite correct input, with exit code {@link #FAILED}.
   *
   * @param message a format for {@link String#format} if there are arguments
   */
  public static UserError failed(String message, Object... arguments) {
    return failed(null, message, arguments);
  }

  /** Like {@link #failed(String, Object...)}, with a cause that may be null. */
  public static UserError failed(Throwable cause, String message, Object... arguments) {
    return new UserError(format(message, arguments), FAILED, false, cause);
  }

  /**
   * Like {@link #failed(String, Object...)}, for something that {@linkplain #mayCome may appear}
   * without the user, such as a starting broker.
   */
  public static UserError notYet(String message, Object... arguments) {
    return notYet(null, message, arguments);
  }

  /** Like {@link #notYet(String, Object...)}, with a cause that may be null. */
  public static UserError notYet(Throwable cause, String message, Object... arguments) {
    return new UserError(format(message, arguments), FAILED, true, cause);
  }

  /**
   * Checks early that a file can be written later. It creates nothing.
   *
   * @param option names the file; the message begins with it
   * @throws UserError if the name is blank or a directory, or its directory is missing or read-only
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
   * Runs a reader for what an option names, and returns its result.
   *
   * @throws UserError instead of an {@link IllegalArgumentException} or {@link
   *     IllegalStateException}; its message begins with the option
   */
  public static <V> V reading(String option, Supplier<V> reader) {
    try {
      return reader.get();
    } catch (IllegalArgumentException | IllegalStateException e) {
      throw badInput(e, option + ": " + PlainText.line(String.valueOf(e.getMessage())));
    }
  }

  /**
   * Runs a reader whose errors name their place themselves, and returns its result.
   *
   * @throws UserError instead of an {@link IllegalArgumentException}, with the same message
   */
  public static <V> V reading(Supplier<V> reader) {
    try {
      return reader.get();
    } catch (IllegalArgumentException e) {
      throw badInput(e, e.getMessage());
    }
  }

  /**
   * Checks the lower bound of an option.
   *
   * @param value null if the option was not given
   * @throws UserError if the value is below {@code least}
   */
  public static void checkAtLeast(String option, Number value, int least) {
    if (value != null && value.longValue() < least) {
      throw badInput("%s is %s; it must be at least %d.", option, value, least);
    }
  }

  /** Whether the same call may succeed later. */
  public boolean mayCome() {
    return mayCome;
  }

  /**
   * Returns the exit code for a command that ends with this error: {@link #FAILED} or {@link
   * #BAD_INPUT}.
   */
  public int exitCode() {
    return exitCode;
  }

  /**
   * Returns the text that a user should see for any failure; never null. Control characters in the
   * messages of other exceptions are escaped.
   */
  public static String sentence(Throwable failure) {
    boolean isWrapper =
        failure instanceof ExecutionException || failure instanceof CompletionException;
    if (isWrapper && failure.getCause() != null) {
      return sentence(failure.getCause());
    }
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
   * Writes a file that the user has named completely or not at all, unless it is a device.
   *
   * @param what begins the sentence of a failure, such as "The report"
   * @throws UserError if the file cannot be written; an older one then stays
   */
  public static void writing(String what, Path file, WholeFile.Content content) {
    try {
      if (WholeFile.isDevice(file)) {
        content.writeTo(file);
      } else {
        WholeFile.write(file, content);
      }
    } catch (IOException e) {
      throw unwritten(what, file, e);
    }
  }

  /**
   * Creates the error for a file that cannot be written.
   *
   * @param what begins the sentence, such as "The report"
   */
  public static UserError unwritten(String what, Path file, IOException cause) {
    return failed(cause, "%s cannot be written to %s: %s", what, file, cause.getMessage());
  }
}
