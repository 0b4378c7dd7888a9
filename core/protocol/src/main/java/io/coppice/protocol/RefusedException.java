package io.coppice.protocol;

import static io.coppice.common.Preconditions.format;

import io.coppice.schemas.AbsenceReason;
import java.util.Optional;

/**
 * The run does not take this agent, and asking again will not help. The message tells the operator
 * why and what to do.
 */
public final class RefusedException extends RuntimeException {

  private static final long serialVersionUID = 1;

  private final AbsenceReason reason;

  /**
   * @param reason for the operator of the run; null if the agent must not write in this name
   */
  public RefusedException(AbsenceReason reason, String message, Object... arguments) {
    super(format(message, arguments));
    this.reason = reason;
  }

  public Optional<AbsenceReason> reason() {
    return Optional.ofNullable(reason);
  }
}
