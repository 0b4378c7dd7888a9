package io.coppice.console;

import io.coppice.audit.explain.Explanation;
import io.coppice.audit.explain.RoundExplainer;
import io.coppice.console.explain.ExplanationText;
import java.io.PrintWriter;
import java.util.OptionalInt;
import java.util.concurrent.Callable;
import picocli.CommandLine.ArgGroup;
import picocli.CommandLine.Command;
import picocli.CommandLine.Model.CommandSpec;
import picocli.CommandLine.Option;
import picocli.CommandLine.Parameters;
import picocli.CommandLine.Spec;

/** {@code coppice audit explain}. */
@Command(name = "explain", mixinStandardHelpOptions = true)
final class AuditExplainCommand implements Callable<Integer> {

  @Parameters(index = "0", arity = "0..1", paramLabel = "RUN")
  private String runId;

  @ArgGroup(exclusive = true)
  private EvidenceOption evidence = new EvidenceOption();

  @Option(names = "--round", paramLabel = "R")
  private Integer round;

  @Option(names = "--json")
  private boolean json;

  @Spec private CommandSpec spec;

  @Override
  public Integer call() throws Exception {
    PrintWriter out = spec.commandLine().getOut();
    try (EvidenceOption.Open open = evidence.open()) {
      Explanation explanation =
          new RoundExplainer(open.source(), open.run(runId))
              .explain(round == null ? OptionalInt.empty() : OptionalInt.of(round));
      if (json) {
        out.println(explanation.json().toPrettyString());
      } else {
        ExplanationText.print(explanation, out);
      }
    }
    return 0;
  }
}
