package io.coppice.console.audit;

import com.fasterxml.jackson.databind.ObjectMapper;
import com.fasterxml.jackson.databind.SerializationFeature;
import io.coppice.audit.RunDiff;
import io.coppice.console.common.ProgressLine;
import io.coppice.console.common.Subcommand;
import io.coppice.run.RunDefinition;
import io.coppice.run.user.Figures;
import io.coppice.run.user.UserError;
import java.nio.file.Path;
import picocli.CommandLine.ArgGroup;
import picocli.CommandLine.Command;
import picocli.CommandLine.Option;
import picocli.CommandLine.Parameters;

/** {@code coppice audit diff}: the first difference between two runs. */
@Command(name = "diff", mixinStandardHelpOptions = true)
final class AuditDiffCommand extends Subcommand {

  private static final ObjectMapper JSON =
      new ObjectMapper().enable(SerializationFeature.INDENT_OUTPUT);

  @Parameters(index = "0", paramLabel = "RUN1")
  private String first;

  @Parameters(index = "1", paramLabel = "RUN2")
  private String second;

  @ArgGroup(exclusive = true)
  private EvidenceOption evidence = new EvidenceOption();

  @ArgGroup(
      exclusive = true,
      heading = "%nWhere to find RUN2, if it is in another log:%n",
      order = 40)
  private Other other;

  static final class Other {
    @Option(names = "--with-dir", paramLabel = "DIR", required = true)
    private Path dir;

    @Option(names = "--with-bundle", paramLabel = "DIR", required = true)
    private Path bundle;

    EvidenceOption.Open open() {
      return bundle != null
          ? EvidenceOption.openBundle("--with-bundle", bundle)
          : EvidenceOption.openDirectory("--with-dir", dir);
    }
  }

  @Option(names = "--json")
  private boolean json;

  @Override
  protected void execute() throws Exception {
    if (other == null && first.equals(second)) {
      throw UserError.badInput(
          "RUN1 and RUN2 are both %s; name two different runs, or another log for RUN2.", first);
    }
    try (EvidenceOption.Open firstLog = evidence.open();
        EvidenceOption.Open secondLog = other == null ? null : other.open()) {
      compare(firstLog, other == null ? firstLog : secondLog);
    }
  }

  private void compare(EvidenceOption.Open firstLog, EvidenceOption.Open secondLog)
      throws Exception {
    RunDefinition firstRun = firstLog.run(first);
    RunDefinition secondRun = secondLog.run(second);
    RunDiff.Result result;
    try (ProgressLine line = new ProgressLine(err, "compare")) {
      double rounds = Math.min(firstRun.lastRound(), secondRun.lastRound()) + 1.0;
      result =
          RunDiff.compare(
              firstLog.source(),
              firstRun,
              secondLog.source(),
              secondRun,
              round -> line.show(Math.clamp((round + 1) / rounds, 0, 1)));
    }
    if (json) {
      out.println(JSON.writeValueAsString(result));
    } else {
      print(result);
      boolean isPrivate = firstRun.isPrivate() || secondRun.isPrivate();
      if (isPrivate && !first.equals(second) && result.difference() != null) {
        out.println("Private runs always differ, because their agents draw batches at random.");
      }
    }
    failed = result.difference() != null;
  }

  private void print(RunDiff.Result result) {
    out.printf("Equal rounds, bit for bit: %d.%n", result.equalRounds());
    if (result.contributorsFrom() != null) {
      out.printf("The contributors differ from %s on.%n", Figures.round(result.contributorsFrom()));
    }
    RunDiff.Difference found = result.difference();
    if (found == null) {
      out.printf("RUN1: %s.%n", result.firstEnd() == null ? "it continues" : result.firstEnd());
      out.printf("RUN2: %s.%n", result.secondEnd() == null ? "it continues" : result.secondEnd());
    } else {
      out.printf(
          "The first difference is in %s: %s%s.%n",
          Figures.round(found.round()),
          found.in(),
          found.shard() == null ? "" : ", shard " + found.shard());
    }
  }
}
