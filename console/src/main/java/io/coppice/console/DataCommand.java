package io.coppice.console;

import io.coppice.console.data.DataReport;
import io.coppice.learning.data.DataFormatException;
import io.coppice.learning.data.Dataset;
import io.coppice.learning.data.Datasets;
import io.coppice.learning.data.Split;
import io.coppice.run.RunDefinition;
import io.coppice.run.draft.RunDraft;
import io.coppice.run.user.UserError;
import io.coppice.schemas.TrainingRun;
import java.io.PrintWriter;
import java.nio.file.Path;
import java.time.Instant;
import java.util.Optional;
import java.util.concurrent.Callable;
import picocli.CommandLine.Command;
import picocli.CommandLine.Model.CommandSpec;
import picocli.CommandLine.Option;
import picocli.CommandLine.Parameters;
import picocli.CommandLine.Spec;

/** {@code coppice data}: checks training data. */
@Command(name = "data", mixinStandardHelpOptions = true, subcommands = DataCommand.Check.class)
final class DataCommand {

  private DataCommand() {}

  /** {@code coppice data check}. */
  @Command(name = "check", mixinStandardHelpOptions = true, sortOptions = false)
  static final class Check implements Callable<Integer> {

    @Parameters(index = "0", paramLabel = "PATH")
    private Path path;

    @Option(names = "--definition")
    private boolean definition;

    @Option(names = "--file", paramLabel = "FILE")
    private Path file;

    @Option(names = "--label", paramLabel = "COLUMN")
    private String label;

    @Spec private CommandSpec spec;

    @Override
    public Integer call() {
      PrintWriter out = spec.commandLine().getOut();
      Optional<String> chosen = Optional.ofNullable(label);
      try {
        if (definition) {
          DataReport.printDefinition(
              path,
              Datasets.open(path, Split.TRAIN, chosen).labelled(),
              out,
              spec.commandLine().getErr());
        } else if (file == null) {
          new DataReport(path, chosen, out).print(Datasets.parts(path, chosen));
        } else {
          Dataset data = Datasets.open(path, Split.TRAIN, chosen);
          DataReport.printFit(path, run().fit(data), file, out);
        }
      } catch (DataFormatException e) {
        throw UserError.badInput(e, e.getMessage());
      }
      out.flush();
      return 0;
    }

    private RunDefinition run() {
      TrainingRun run = new RunDraft().file(file).complete().setCreatedAt(Instant.EPOCH).build();
      return RunDefinition.of(run, 0);
    }
  }
}
