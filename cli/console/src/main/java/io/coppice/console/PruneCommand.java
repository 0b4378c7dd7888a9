package io.coppice.console;

import io.coppice.common.user.UserError;
import io.coppice.console.common.Subcommand;
import io.coppice.pruning.MaskDecisionCase;
import java.nio.file.Path;
import picocli.CommandLine.Command;
import picocli.CommandLine.Parameters;

/** {@code coppice prune}: decides one mask from a file. */
@Command(name = "prune", hidden = true, mixinStandardHelpOptions = true)
final class PruneCommand extends Subcommand {

  @Parameters(index = "0", paramLabel = "CASE.json")
  private Path file;

  @Override
  protected void execute() {
    MaskDecisionCase decisionCase = UserError.reading(() -> MaskDecisionCase.read(file));
    out.println(decisionCase.toJson(UserError.reading(decisionCase::decide)));
  }
}
