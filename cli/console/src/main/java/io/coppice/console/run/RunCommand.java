package io.coppice.console.run;

import io.coppice.common.Figures;
import io.coppice.host.RunControl;
import io.coppice.planner.SettingsText;
import io.coppice.run.view.RunStatus;
import io.coppice.run.view.RunView;
import io.coppice.schemas.RoundOpened;
import io.coppice.schemas.RunAction;
import java.util.Optional;
import picocli.CommandLine.Command;
import picocli.CommandLine.Mixin;
import picocli.CommandLine.Model.CommandSpec;
import picocli.CommandLine.Option;
import picocli.CommandLine.Spec;

/** {@code coppice run}: runs on a cluster. */
@Command(
    name = "run",
    mixinStandardHelpOptions = true,
    subcommands = {
      RunStartCommand.class,
      RunListCommand.class,
      RunShowCommand.class,
      RunStatusCommand.class,
      RunWatchCommand.class,
      RunArchiveCommand.class
    })
public final class RunCommand {

  @Spec private CommandSpec spec;

  @Command(name = "example", mixinStandardHelpOptions = true)
  void example() {
    spec.commandLine().getOut().print(SettingsText.example());
    spec.commandLine().getOut().flush();
  }

  @Command(name = "stop", mixinStandardHelpOptions = true)
  void stop(@Mixin RunOrder order, @Option(names = "--wait") boolean wait)
      throws InterruptedException {
    order.give(
        RunAction.STOP,
        "",
        (view, out) -> {
          String id = view.run().id();
          Optional<RoundOpened> open = view.openRound();
          if (view.finished().isPresent()) {
            out.printf("Run %s finished before it could stop.%n", id);
          } else if (open.isEmpty()) {
            out.printf("Run %s is stopped.%n", id);
          } else {
            String round = Figures.round(open.get().getRound());
            out.printf("Run %s is stopped; %s is still open and will close.%n", id, round);
          }
          if (wait) {
            while (view.openRound().isPresent()) {
              view.poll(RunControl.POLL);
            }
            out.println("The open round is closed.");
          }
        });
  }

  @Command(name = "finish", mixinStandardHelpOptions = true)
  void finish(@Mixin RunOrder order) throws InterruptedException {
    order.give(
        RunAction.FINISH,
        "",
        (view, out) -> {
          out.printf(
              "Run %s is finished after %d of %s.%n",
              view.run().id(),
              view.lastClosedRound() + 1,
              Figures.count(view.run().lastRound() + 1, "round"));
          if (view.isInterrupted() && view.lastClosedRound() >= 0) {
            out.println(
                "One of its members was withdrawn, so partners use its model only if they accept it.");
          }
        });
  }

  @Command(name = "resume", mixinStandardHelpOptions = true)
  void resume(@Mixin RunOrder order) throws InterruptedException {
    order.give(
        RunAction.RESUME,
        "",
        (view, out) -> {
          int expected = view.run().definition().getParticipation().getExpectedAgents();
          int quorum = view.run().definition().getParticipation().getQuorum();
          int there = view.agents().size();
          if (view.refusal(RunAction.RESUME, "").isEmpty()) {
            out.printf("Run %s is resumed. %s.%n", view.run().id(), RunStatus.of(view));
          } else if (view.standing() == RunView.Standing.WAITING && there < quorum) {
            out.printf(
                "Run %s starts as soon as it has its quorum of %s. So far, it has %d.%n",
                view.run().id(), Figures.count(quorum, "agent"), there);
          } else if (view.standing() == RunView.Standing.WAITING && there < expected) {
            out.printf("Run %s starts with %d of %d agents.%n", view.run().id(), there, expected);
          } else {
            out.printf("Run %s is resumed.%n", view.run().id());
          }
        });
  }

  @Command(name = "exclude", mixinStandardHelpOptions = true)
  void exclude(
      @Mixin RunOrder order,
      @Option(names = "--agent", paramLabel = "NAME", required = true) String agent,
      @Option(names = "--undo") boolean undo)
      throws InterruptedException {
    order.give(
        undo ? RunAction.READMIT : RunAction.EXCLUDE,
        agent,
        (view, out) -> {
          if (view.presence().excluded().containsKey(agent) == undo) {
            out.printf("Run %s finished before it could change its agents.%n", view.run().id());
          } else {
            out.printf(
                "From the next round on, run %s %s agent %s.%n",
                view.run().id(), undo ? "asks again" : "no longer asks", agent);
          }
        });
  }
}
