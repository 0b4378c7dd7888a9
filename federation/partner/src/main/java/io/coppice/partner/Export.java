package io.coppice.partner;

import io.coppice.common.Diagnostic;
import io.coppice.common.Failures;
import io.coppice.common.user.UserError;
import java.nio.file.Path;
import java.util.Optional;
import java.util.function.Consumer;

/**
 * Copies a partner's tabular data from another system, such as a Kafka topic, into a local file.
 */
public interface Export {

  /**
   * The result of an attempt to refresh the file.
   *
   * @param failure why the file was not replaced; empty on success
   * @param isOutdated whether the other system has newer data, so that the previous file must not
   *     be used. After a mere outage, that file is still the newest export
   */
  record Outcome(Optional<UserError> failure, boolean isOutdated) {

    /** Throws the failure, for callers that have no previous file to fall back on. */
    public void throwIfFailed() {
      Failures.throwIf(failure, error -> error);
    }
  }

  Path file();

  /**
   * Replaces the file atomically with fresh data, or returns the reason why that failed. A failed
   * attempt may delete the previous file if it is outdated.
   */
  Outcome renew(Consumer<Diagnostic> say) throws InterruptedException;
}
