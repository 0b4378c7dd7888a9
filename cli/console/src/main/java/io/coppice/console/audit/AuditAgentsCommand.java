package io.coppice.console.audit;

import com.fasterxml.jackson.databind.ObjectMapper;
import com.fasterxml.jackson.databind.SerializationFeature;
import io.coppice.audit.explain.BenefitReplay;
import io.coppice.common.Figures;
import io.coppice.common.PlainText;
import io.coppice.common.TextTable;
import io.coppice.common.random.SplitMix64;
import io.coppice.console.common.CoppiceHome;
import io.coppice.console.common.ProgressLine;
import io.coppice.console.common.Subcommand;
import io.coppice.learning.data.Dataset;
import io.coppice.learning.data.source.Datasets;
import io.coppice.learning.data.source.Split;
import io.coppice.learning.training.AgentBenefits.Place;
import io.coppice.run.RunDefinition;
import io.coppice.run.user.UserError;
import java.nio.file.Path;
import java.util.Arrays;
import java.util.List;
import java.util.Locale;
import picocli.CommandLine.ArgGroup;
import picocli.CommandLine.Command;
import picocli.CommandLine.Option;
import picocli.CommandLine.Parameters;

/** {@code coppice audit agents}: whose data help, and whose hurt. */
@Command(name = "agents", mixinStandardHelpOptions = true)
final class AuditAgentsCommand extends Subcommand {

  private static final ObjectMapper JSON =
      new ObjectMapper().enable(SerializationFeature.INDENT_OUTPUT);

  /** More make the ranking slower, but hardly better. */
  private static final int MAX_SAMPLES = 500;

  @Parameters(index = "0", arity = "0..1", paramLabel = "RUN")
  private String runId;

  @ArgGroup(exclusive = true)
  private EvidenceOption evidence = new EvidenceOption();

  @Option(names = "--data", paramLabel = "PATH")
  private Path data;

  @Option(names = "--every", paramLabel = "N", defaultValue = "5")
  private int every;

  @Option(names = "--json")
  private boolean json;

  @Override
  protected void execute() throws Exception {
    UserError.checkAtLeast("--every", every, 1);
    RunDefinition run;
    List<Place> ranking;
    try (EvidenceOption.Open open = evidence.open();
        ProgressLine line = new ProgressLine(err, "rounds")) {
      run = open.run(runId);
      if (run.isPrivate()) {
        throw UserError.badInput(
            "Run %s uses secure aggregation, so nobody can read a single update; each site can test the model on"
                + " its own data instead: 'coppice predict --model FILE.onnx --data PATH'.",
            run.id());
      }
      double rounds = run.lastRound() + 1.0;
      ranking =
          new BenefitReplay(open.source(), run, test(run))
              .ranking(every, round -> line.show(Math.clamp((round + 1) / rounds, 0, 1)));
    } catch (IllegalStateException e) {
      throw UserError.failed(e, "The agents cannot be compared: " + e.getMessage() + ".");
    }
    if (json) {
      out.println(JSON.writeValueAsString(ranking));
    } else {
      print(run, ranking);
    }
  }

  private Dataset test(RunDefinition run) {
    Path path = data != null ? data : CoppiceHome.resolve("data", "mnist");
    Dataset fitted =
        UserError.reading("--data", () -> run.preprocess(Datasets.open(path, Split.TEST)));
    int[] order = new SplitMix64(0).permutation(fitted.size());
    return fitted.subset(Arrays.copyOf(order, Math.min(order.length, MAX_SAMPLES)));
  }

  private void print(RunDefinition run, List<Place> ranking) {
    if (ranking.isEmpty()) {
      out.printf("Run %s has no closed round with two agents yet.%n", run.id());
      return;
    }
    out.printf(
        "Run %s: by how much the loss on %s would rise without an agent's update.%n%n",
        run.id(), data != null ? data : "the digits that come with Coppice");
    TextTable table = new TextTable(1, "agent", "rounds", "benefit", "");
    for (Place place : ranking) {
      table.row(
          place.agent(),
          place.rounds(),
          String.format(Locale.ROOT, "%+.4f", place.benefit()),
          place.standsOut() ? "hurts the model" : "");
    }
    table.print(out);
    List<String> hurting =
        ranking.stream().filter(Place::standsOut).map(p -> PlainText.line(p.agent())).toList();
    out.println();
    if (hurting.isEmpty()) {
      out.println("No agent stands out.");
    } else {
      out.printf(
          "Probably wrong data: %s. Check the labels there. While a run trains, 'coppice run"
              + " exclude --agent %s' leaves an agent out of later rounds.%n",
          Figures.list(hurting, hurting.size()), hurting.getFirst());
    }
  }
}
