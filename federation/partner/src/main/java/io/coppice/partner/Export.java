package io.coppice.partner;

import io.coppice.common.Diagnostic;
import io.coppice.common.user.UserError;
import java.nio.file.Path;
import java.util.Optional;
import java.util.function.Consumer;

/** Writes a partner's table from another system, such as a Kafka topic. */
public interface Export {

  /** What became of rows that the file had, and that the other system has erased since. */
  enum Erasure {
    NONE,
    REMOVED,
    STILL_IN_FILE
  }

  /**
   * @param failure why the file was not replaced. It may still have lost erased rows
   */
  record Outcome(Erasure erasure, Optional<UserError> failure) {}

  Path file();

  /** Replaces the file at once, or keeps the previous one. */
  Outcome renew(Consumer<Diagnostic> say) throws InterruptedException;
}
