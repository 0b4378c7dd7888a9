package io.coppice.console.data;

import io.coppice.console.common.Subcommand;
import io.coppice.learning.data.DataFormatException;
import io.coppice.learning.data.source.Datasets;
import io.coppice.learning.data.source.Split;
import io.coppice.planner.Facts;
import io.coppice.planner.Overrides;
import io.coppice.planner.Purpose;
import io.coppice.planner.RunPlanner;
import io.coppice.run.RunDefinition;
import io.coppice.run.user.UserError;
import io.coppice.schemas.TrainingRun;
import java.nio.file.Path;
import java.util.Optional;
import picocli.CommandLine.Command;
import picocli.CommandLine.Option;
import picocli.CommandLine.Parameters;

/** {@code coppice data}: checks training data. */
@Command(name = "data", mixinStandardHelpOptions = true, subcommands = DataCommand.Check.class)
public final class DataCommand {

  private DataCommand() {}

  /** {@code coppice data check}. */
  @Command(name = "check", mixinStandardHelpOptions = true, sortOptions = false)
  static final class Check extends Subcommand {

    @Parameters(index = "0", paramLabel = "PATH")
    private Path path;

    @Option(names = "--definition")
    private boolean definition;

    @Option(names = "--file", paramLabel = "FILE")
    private Path file;

    @Option(names = "--label", paramLabel = "COLUMN")
    private String label;

    @Override
    protected void execute() {

      Optional<String> chosen = Optional.ofNullable(label);
      DataReport report = new DataReport(path, chosen, verbose, out);
      try {
        if (definition) {
          DataReport.printDefinition(
              path, Datasets.open(path, Split.TRAIN, chosen).labelled(), out, err);
        } else if (file == null) {
          report.print(Datasets.parts(path, chosen));
        } else {
          report.printFit(Datasets.open(path, Split.TRAIN, chosen), run(), file);
        }
      } catch (DataFormatException e) {
        throw UserError.badInput(e, e.getMessage());
      }
      out.flush();
    }

    private RunDefinition run() {
      TrainingRun run =
          RunPlanner.plan(new Overrides().file(file), Facts.of(Purpose.CHECK)).definition();
      return RunDefinition.of(run, 0);
    }
  }
}
