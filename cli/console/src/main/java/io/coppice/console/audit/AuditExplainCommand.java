package io.coppice.console.audit;

import io.coppice.audit.explain.Explanation;
import io.coppice.audit.explain.RoundExplainer;
import io.coppice.console.common.Subcommand;
import java.util.OptionalInt;
import picocli.CommandLine.ArgGroup;
import picocli.CommandLine.Command;
import picocli.CommandLine.Option;
import picocli.CommandLine.Parameters;

/** {@code coppice audit explain}. */
@Command(name = "explain", mixinStandardHelpOptions = true)
final class AuditExplainCommand extends Subcommand {

  @Parameters(index = "0", arity = "0..1", paramLabel = "RUN")
  private String runId;

  @ArgGroup(exclusive = true)
  private EvidenceOption evidence = new EvidenceOption();

  @Option(names = "--round", paramLabel = "R")
  private Integer round;

  @Option(names = "--json")
  private boolean json;

  @Override
  protected void execute() throws Exception {
    try (EvidenceOption.Open open = evidence.open()) {
      Explanation explanation =
          new RoundExplainer(open.source(), open.run(runId))
              .explain(round == null ? OptionalInt.empty() : OptionalInt.of(round));
      if (json) {
        out.println(explanation.json().toPrettyString());
      } else {
        new ExplanationText(out).print(explanation);
      }
    }
  }
}
