package io.coppice.console.run;

import com.fasterxml.jackson.databind.node.ObjectNode;
import io.coppice.common.user.UserError;
import io.coppice.console.common.LogOption;
import io.coppice.console.common.LogOption.OpenLog;
import io.coppice.console.common.Subcommand;
import io.coppice.run.plans.KnownFeatures;
import io.coppice.run.view.AgentStatus;
import io.coppice.run.view.OpenRound;
import io.coppice.run.view.RunJson;
import io.coppice.run.view.RunView;
import io.coppice.schemas.LogKeys;
import java.time.Instant;
import java.util.Optional;
import picocli.CommandLine.ArgGroup;
import picocli.CommandLine.Command;
import picocli.CommandLine.Mixin;
import picocli.CommandLine.Option;

/** {@code coppice run status}. */
@Command(name = "status", mixinStandardHelpOptions = true)
final class RunStatusCommand extends Subcommand {

  @Mixin private RunArgument run;

  @ArgGroup(exclusive = true)
  private LogOption.Either log = new LogOption.Either();

  @Option(names = "--json")
  private boolean json;

  @Option(names = "--agent", paramLabel = "ID")
  private String agent;

  @Override
  protected void execute() throws Exception {
    if (agent == null) {
      printRun();
    } else if (json) {
      throw UserError.badInput("--agent has no JSON output; leave out --json.");
    } else {
      LogKeys.checkGivenName("--agent", agent);
      try (OpenLog open = log.open()) {
        AgentStatus.read(open.log(), run.find(open.log()), agent).forEach(out::println);
      }
    }
  }

  private void printRun() throws Exception {
    try (OpenLog open = log.open();
        RunView view = new RunView(open.log(), run.find(open.log())).readHistory()) {
      Optional<OpenRound> round = OpenRound.read(open.log(), view);
      if (json) {
        ObjectNode status = RunJson.of(view, round);
        log.hostFaults()
            .forEach(fault -> status.withArrayProperty("diagnostics").add(fault.toJson()));
        out.println(status.toPrettyString());
      } else {
        new StatusText(out).print(view, round, Instant.now(), verbose);
        KnownFeatures.refusal(view.run()).ifPresent(why -> out.println(why.sentence()));
        log.hostFaults().forEach(out::println);
      }
    }
  }
}
