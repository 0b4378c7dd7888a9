package io.coppice.partner.trainer;

/**
 * A run has ended, but its weights are held back. They are no better than guessing, another
 * partner's updates may have ruined them, or a withdrawal has interrupted their training. The
 * partner can still take part in further runs.
 */
public final class SuspectModelException extends RuntimeException {
  private static final long serialVersionUID = 1;

  private final String runId;

  SuspectModelException(String runId, String why) {
    super("%s You therefore do not get the weights of run %s.".formatted(why, runId));
    this.runId = runId;
  }

  /** The run whose weights are held back. */
  public String runId() {
    return runId;
  }
}
