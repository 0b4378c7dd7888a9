package io.coppice.schemas;

import java.util.Optional;

/** Checks commands, for their writers and for the coordinator. */
public final class RunCommands {

  public static final int MAX_REASON_CHARS = 500;

  public static final int MAX_ISSUER_CHARS = 200;

  private RunCommands() {}

  /**
   * Returns a sentence on why a command is malformed; empty if it is not. Reason and issuer must
   * not be too long, and only commands about an agent may name one. Only a stop or a finish may
   * have a cause. The run's state is not checked.
   */
  public static Optional<String> fault(RunCommand command) {
    return tooLong("reason", command.getReason(), MAX_REASON_CHARS)
        .or(() -> tooLong("issuer", command.getIssuer(), MAX_ISSUER_CHARS))
        .or(() -> needless(command));
  }

  private static Optional<String> needless(RunCommand command) {
    RunAction action = command.getAction();
    boolean stops = action == RunAction.STOP || action == RunAction.FINISH;
    if (!stops && command.getCause() != StopCause.OPERATOR) {
      return Optional.of(action + " does not stop a run; cause must be OPERATOR.");
    }
    boolean isAboutRun = action != RunAction.EXCLUDE && action != RunAction.READMIT;
    return isAboutRun && !command.getAgentId().isEmpty()
        ? Optional.of(action + " is about a whole run; agentId must be empty.")
        : Optional.empty();
  }

  private static Optional<String> tooLong(String field, String text, int most) {
    return text.length() <= most
        ? Optional.empty()
        : Optional.of(
            String.format(
                "The %s of a command may have at most %d characters, not %d.",
                field, most, text.length()));
  }
}
