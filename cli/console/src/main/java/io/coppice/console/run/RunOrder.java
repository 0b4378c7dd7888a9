package io.coppice.console.run;

import io.coppice.common.user.UserError;
import io.coppice.host.Members;
import io.coppice.host.RunControl;
import io.coppice.protocol.RunDefinition;
import io.coppice.protocol.log.EventLog;
import io.coppice.relay.Coalition;
import io.coppice.run.plans.TrainingPlans;
import io.coppice.run.view.RunView;
import io.coppice.schemas.RunAction;
import io.coppice.schemas.RunStopped;
import io.coppice.schemas.StopCause;
import io.coppice.service.ClusterOptions;
import java.io.PrintWriter;
import java.nio.file.Path;
import java.time.Duration;
import java.util.function.BiConsumer;
import picocli.CommandLine.ArgGroup;
import picocli.CommandLine.Mixin;
import picocli.CommandLine.Model.CommandSpec;
import picocli.CommandLine.Option;
import picocli.CommandLine.Spec;

/** Asks a run for something, and waits until the ledger confirms it. */
final class RunOrder {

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
    EventLog log = cluster.open();
    RunDefinition found = run.definition(log);
    PrintWriter out = spec.commandLine().getOut();
    if (action == RunAction.FINISH && TrainingPlans.fault(found).isPresent()) {
      log.command(found.id(), action, "agents refuse its definition", "");
      out.printf("Run %s was asked to finish.%n", found.id());
      return;
    }
    try (RunView view = new RunView(log, TrainingPlans.require(found))) {
      new RunControl(log, view.readHistory(), Duration.ofSeconds(timeoutSeconds))
          .issue(
              action,
              action == RunAction.FINISH ? causeOfEnd(view) : StopCause.OPERATOR,
              agent,
              reason);
      tell.accept(view, out);
    }
  }

  /**
   * The operator must finish some runs by hand after a withdrawal, such as those with noise. Their
   * models have that member's updates, too, so partners must learn the cause.
   */
  private StopCause causeOfEnd(RunView view) {
    boolean lacksMember =
        cluster
            .clientConfigFile()
            .flatMap(file -> Coalition.find(file.toAbsolutePath().getParent()))
            .or(() -> Coalition.find(Path.of(Coalition.DEFAULT_DIRECTORY)))
            .filter(coalition -> !Members.gone(coalition, view.run()).isEmpty())
            .isPresent();
    return lacksMember
        ? StopCause.WITHDRAWAL
        : view.stopped().map(RunStopped::getCause).orElse(StopCause.OPERATOR);
  }
}
