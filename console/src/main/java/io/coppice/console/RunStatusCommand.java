package io.coppice.console;

import io.coppice.console.LogOption.OpenLog;
import io.coppice.console.runs.StatusText;
import io.coppice.run.view.OpenRound;
import io.coppice.run.view.RunJson;
import io.coppice.run.view.RunView;
import java.io.PrintWriter;
import java.time.Instant;
import java.util.Optional;
import java.util.concurrent.Callable;
import picocli.CommandLine.ArgGroup;
import picocli.CommandLine.Command;
import picocli.CommandLine.Mixin;
import picocli.CommandLine.Model.CommandSpec;
import picocli.CommandLine.Option;
import picocli.CommandLine.Spec;

/** {@code coppice run status}. */
@Command(name = "status", mixinStandardHelpOptions = true)
final class RunStatusCommand implements Callable<Integer> {

  @Mixin private RunArgument run;

  @ArgGroup(exclusive = true)
  private LogOption.Either log = new LogOption.Either();

  @Option(names = "--json")
  private boolean json;

  @Spec private CommandSpec spec;

  @Override
  public Integer call() throws Exception {
    PrintWriter out = spec.commandLine().getOut();
    try (OpenLog open = log.open();
        RunView view = new RunView(open.log(), run.find(open.log())).readHistory()) {
      Optional<OpenRound> round = OpenRound.read(open.log(), view);
      if (json) {
        out.println(RunJson.of(view, round).toPrettyString());
      } else {
        new StatusText(out).print(view, round, Instant.now());
      }
    }
    return 0;
  }
}
