package io.coppice.host;

import io.coppice.common.user.UserError;
import io.coppice.protocol.Fault;
import io.coppice.protocol.log.EventLog;
import io.coppice.run.view.RunView;
import io.coppice.schemas.RejectReason;
import io.coppice.schemas.RunAction;
import io.coppice.schemas.RunCommands;
import io.coppice.schemas.StopCause;
import java.net.InetAddress;
import java.net.UnknownHostException;
import java.time.Duration;
import java.util.Optional;

/**
 * Gives commands to a run, such as to stop or to exclude an agent.
 *
 * @param view of the run, up to date; it is polled in the calling thread
 * @param timeout how long the ledger may take to confirm a command
 */
public record RunControl(EventLog log, RunView view, Duration timeout) {

  /** How long the operator's commands wait for records at a time. */
  public static final Duration POLL = Duration.ofMillis(200);

  /**
   * Writes a command, and waits until the ledger confirms it.
   *
   * @param cause why the run should stop or finish; {@code OPERATOR} for all other actions
   * @param agent that it is about; empty if it is about the whole run
   * @throws UserError if the run would refuse it, or after the timeout; then it stays in the log
   */
  public void issue(RunAction action, StopCause cause, String agent, String reason)
      throws InterruptedException {
    String id = view.run().id();
    if (view.finished().isPresent()) {
      throw UserError.failed("Run " + id + " is finished.");
    }
    Optional<Fault> refusal = view.refusal(action, agent);
    if (refusal.isPresent()) {
      boolean isStopped =
          action == RunAction.STOP && refusal.get().reason() == RejectReason.DUPLICATE;
      String advice = isStopped ? " 'coppice run resume' resumes it." : "";
      throw UserError.failed(refusal.get().detail() + advice);
    }
    try {
      log.command(id, action, cause, agent, reason.strip(), issuer());
    } catch (IllegalArgumentException e) {
      throw UserError.badInput(e, "--reason: " + e.getMessage());
    }
    long end = System.nanoTime() + timeout.toNanos();
    // Before its first round, a resumed run would take this command again: to start without others.
    boolean endsStop = action == RunAction.RESUME && view.stopped().isPresent();
    while (view.refusal(action, agent).isEmpty() && !(endsStop && view.stopped().isEmpty())) {
      if (System.nanoTime() > end) {
        throw UserError.failed(
            "No answer within %d s; start an aggregator, which will carry out the command.",
            timeout.toSeconds());
      }
      view.poll(POLL);
    }
  }

  /** The issuer of the command, for people. */
  private static String issuer() {
    String host;
    try {
      host = InetAddress.getLocalHost().getHostName();
    } catch (UnknownHostException e) {
      host = "unknown";
    }
    String issuer = System.getProperty("user.name", "somebody") + "@" + host;
    return issuer.substring(0, Math.min(issuer.length(), RunCommands.MAX_ISSUER_CHARS));
  }
}
