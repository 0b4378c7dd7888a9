package io.coppice.common;

import java.util.Optional;
import java.util.function.Function;
import org.slf4j.LoggerFactory;

/** Throws faults, and finds the causes of exceptions. */
public final class Failures {

  private Failures() {}

  public static <T> void throwIf(Optional<T> fault, Function<T, RuntimeException> exception) {
    if (fault.isPresent()) {
      throw exception.apply(fault.get());
    }
  }

  /**
   * Closes a resource and only logs a failure, so that the caller can still close its others.
   *
   * @param resource may be null
   * @param name for the log, such as "the relay"
   */
  public static void closeQuietly(AutoCloseable resource, String name) {
    try {
      if (resource != null) {
        resource.close();
      }
    } catch (Exception | Error e) {
      LoggerFactory.getLogger(Failures.class).warn("Could not close {}.", name, e);
    }
  }

  /** What the innermost cause says. */
  public static String rootMessage(Throwable failure) {
    Throwable root = root(failure);
    return root.getMessage() == null ? root.getClass().getSimpleName() : root.getMessage();
  }

  /** The innermost cause, or the failure itself if it has none. */
  public static Throwable root(Throwable failure) {
    return failure.getCause() == null ? failure : root(failure.getCause());
  }
}
