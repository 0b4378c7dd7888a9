package io.coppice.console.data;

import io.coppice.console.common.Subcommand;
import io.coppice.learning.data.DataFormatException;
import io.coppice.learning.data.Dataset;
import io.coppice.learning.data.source.Datasets;
import io.coppice.learning.data.source.Split;
import io.coppice.learning.data.table.SchemaSkew;
import io.coppice.run.RunDefinition;
import io.coppice.run.draft.RunDraft;
import io.coppice.run.user.UserError;
import io.coppice.schemas.TrainingRun;
import java.nio.file.Path;
import java.time.Instant;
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
      try {
        if (definition) {
          DataReport.printDefinition(
              path, Datasets.open(path, Split.TRAIN, chosen).labelled(), out, err);
        } else if (file == null) {
          new DataReport(path, chosen, out).print(Datasets.parts(path, chosen));
        } else {
          Dataset data = Datasets.open(path, Split.TRAIN, chosen);
          RunDefinition run = run();
          DataReport.printFit(
              path, run.fit(data).noting(SchemaSkew.unknownWords(data, run.dataSpec())), file, out);
        }
      } catch (DataFormatException e) {
        throw UserError.badInput(e, e.getMessage());
      }
      out.flush();
    }

    private RunDefinition run() {
      TrainingRun run =
          new RunDraft().file(file).onlyChecked().complete().setCreatedAt(Instant.EPOCH).build();
      return RunDefinition.of(run, 0);
    }
  }
}
