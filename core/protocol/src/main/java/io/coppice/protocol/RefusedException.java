package io.coppice.protocol;

import static io.coppice.common.Preconditions.format;

import io.coppice.schemas.AbsenceReason;
import java.util.Optional;

/**
 * An agent cannot take part in a run, and retrying will not help. The message says why, and what to
 * do.
 */
public final class RefusedException extends RuntimeException {

  private static final long serialVersionUID = 1;

  private final AbsenceReason reason;

  /**
   * @param reason is reported to the run's operator; null if nothing may be written under the
   *     agent's id
   */
  public RefusedException(AbsenceReason reason, String message, Object... arguments) {
    super(format(message, arguments));
    this.reason = reason;
  }

  public Optional<AbsenceReason> reason() {
    return Optional.ofNullable(reason);
  }
}
