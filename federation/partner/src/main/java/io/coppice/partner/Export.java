package io.coppice.partner;

import io.coppice.common.Diagnostic;
import io.coppice.common.Failures;
import io.coppice.common.user.UserError;
import java.nio.file.Path;
import java.util.Optional;
import java.util.function.Consumer;

/** Writes a partner's table from another system, such as a Kafka topic. */
public interface Export {

  /**
   * @param failure why the file was not replaced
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

  /** Replaces the file atomically, or says why it cannot. It may delete an outdated file. */
  Outcome renew(Consumer<Diagnostic> say) throws InterruptedException;
}
