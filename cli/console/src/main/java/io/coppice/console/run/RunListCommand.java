package io.coppice.console.run;

import com.fasterxml.jackson.databind.ObjectMapper;
import com.fasterxml.jackson.databind.node.ArrayNode;
import io.coppice.console.common.LogOption;
import io.coppice.console.common.LogOption.OpenLog;
import io.coppice.console.common.Subcommand;
import io.coppice.protocol.RunDefinition;
import io.coppice.run.settings.TrainingPlans;
import io.coppice.run.view.RunJson;
import io.coppice.run.view.RunView;
import java.util.List;
import java.util.Optional;
import picocli.CommandLine.ArgGroup;
import picocli.CommandLine.Command;
import picocli.CommandLine.Option;

/** {@code coppice run list}. */
@Command(name = "list", mixinStandardHelpOptions = true)
final class RunListCommand extends Subcommand {

  @ArgGroup(exclusive = true)
  private LogOption.Either log = new LogOption.Either();

  @Option(names = "--json")
  private boolean json;

  @Override
  protected void execute() throws Exception {
    try (OpenLog open = log.open()) {
      List<RunDefinition> all = open.log().runs();
      List<RunView> runs = RunView.of(open.log(), TrainingPlans.among(all)).reversed();
      if (json) {
        ArrayNode list = new ObjectMapper().createArrayNode();
        runs.forEach(run -> list.add(RunJson.of(run)));
        for (RunDefinition run : all) {
          Optional<String> why = TrainingPlans.refusal(run);
          if (why.isPresent()) {
            list.addObject().put("run", run.id()).put("state", "refused").put("warning", why.get());
          }
        }
        out.println(list.toPrettyString());
      } else if (all.isEmpty()) {
        out.println("The log has no run yet.");
      } else {
        new StatusText(out).print(runs);
        all.forEach(run -> TrainingPlans.refusal(run).ifPresent(out::println));
      }
    }
  }
}
