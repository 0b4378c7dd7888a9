package io.coppice.console.run;

import com.fasterxml.jackson.databind.ObjectMapper;
import com.fasterxml.jackson.databind.node.ArrayNode;
import io.coppice.console.common.LogOption;
import io.coppice.console.common.LogOption.OpenLog;
import io.coppice.console.common.Subcommand;
import io.coppice.protocol.log.RefusedRun;
import io.coppice.protocol.log.RunCatalogue;
import io.coppice.run.plans.KnownFeatures;
import io.coppice.run.plans.TrainingPlans;
import io.coppice.run.view.RunJson;
import io.coppice.run.view.RunView;
import java.util.List;
import java.util.stream.Stream;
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
      RunCatalogue all = open.log().catalogue();
      List<RunView> runs = RunView.of(open.log(), TrainingPlans.among(all.runs())).reversed();
      List<RefusedRun> refused = TrainingPlans.refused(all);
      if (json) {
        ArrayNode list = new ObjectMapper().createArrayNode();
        runs.forEach(run -> list.add(RunJson.of(run)));
        for (RefusedRun run : refused) {
          list.addObject()
              .put("run", run.id())
              .put("state", "refused")
              .put("warning", run.sentence());
        }
        out.println(list.toPrettyString());
      } else if (runs.isEmpty() && refused.isEmpty()) {
        out.println("The log has no run yet.");
      } else {
        new StatusText(out).print(runs);
        Stream.concat(
                refused.stream(),
                runs.stream().flatMap(view -> KnownFeatures.refusal(view.run()).stream()))
            .forEach(run -> out.println(run.sentence()));
      }
    }
  }
}
