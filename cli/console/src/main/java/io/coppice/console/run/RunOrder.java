package io.coppice.console.run;

import io.coppice.run.Fault;
import io.coppice.run.log.Log;
import io.coppice.run.user.UserError;
import io.coppice.run.view.RunView;
import io.coppice.schemas.RejectReason;
import io.coppice.schemas.RunAction;
import io.coppice.schemas.RunCommands;
import io.coppice.service.ClusterOptions;
import java.io.PrintWriter;
import java.net.InetAddress;
import java.net.UnknownHostException;
import java.time.Duration;
import java.util.Optional;
import java.util.function.BiConsumer;
import picocli.CommandLine.ArgGroup;
import picocli.CommandLine.Mixin;
import picocli.CommandLine.Model.CommandSpec;
import picocli.CommandLine.Option;
import picocli.CommandLine.Spec;

/** Asks a run for something, and waits until the ledger confirms it. */
final class RunOrder {

  static final Duration POLL = Duration.ofMillis(200);

  @Mixin private RunArgument run;

  @ArgGroup(exclusive = false)
  private ClusterOptions cluster = new ClusterOptions();

  @Option(names = "--reason", paramLabel = "TEXT", defaultValue = "")
  private String reason;

  @Option(names = "--timeout", paramLabel = "SECONDS", defaultValue = "30")
  private int timeoutSeconds;

  @Spec(Spec.Target.MIXEE)
  private CommandSpec spec;

  /**
   * Gives the order.
   *
   * @param agent that it is about; empty if it is about the whole run
   * @param tell tells the user what happened to the run
   */
  void give(RunAction action, String agent, BiConsumer<RunView, PrintWriter> tell)
      throws InterruptedException {
    UserError.checkAtLeast("--timeout", timeoutSeconds, 1);
    Log log = cluster.open();
    try (RunView view = new RunView(log, run.find(log))) {
      issue(log, view.readHistory(), action, agent);
      PrintWriter out = spec.commandLine().getOut();
      tell.accept(view, out);
    }
  }

  private void issue(Log log, RunView view, RunAction action, String agent)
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
      log.command(id, action, agent, reason.strip(), issuer());
    } catch (IllegalArgumentException e) {
      throw UserError.badInput(e, "--reason: " + e.getMessage());
    }
    long end = System.nanoTime() + Duration.ofSeconds(timeoutSeconds).toNanos();
    // Before its first round, a resumed run would take this command again: to start without others.
    boolean endsStop = action == RunAction.RESUME && view.stopped().isPresent();
    while (view.refusal(action, agent).isEmpty() && !(endsStop && view.stopped().isEmpty())) {
      if (System.nanoTime() > end) {
        throw UserError.failed(
            "No answer within %d s; start an aggregator, which will carry out the command.",
            timeoutSeconds);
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
