package io.coppice.console.data;

import io.coppice.common.Figures;
import io.coppice.common.Shell;
import io.coppice.common.user.DataFormatException;
import io.coppice.common.user.UserError;
import io.coppice.console.common.Inputs;
import io.coppice.console.common.Subcommand;
import io.coppice.data.Dataset;
import io.coppice.data.source.Datasets;
import io.coppice.data.source.Split;
import io.coppice.data.table.OptionFiles;
import io.coppice.data.table.TableOptions;
import io.coppice.data.table.schema.SchemaFile;
import io.coppice.data.table.schema.SchemaInference;
import io.coppice.planner.DataDefaults;
import io.coppice.planner.Facts;
import io.coppice.planner.Overrides;
import io.coppice.planner.Purpose;
import io.coppice.planner.RunPlanner;
import io.coppice.run.TrainingPlan;
import io.coppice.schemas.TrainingRun;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.Optional;
import picocli.CommandLine.Command;
import picocli.CommandLine.Mixin;
import picocli.CommandLine.Option;
import picocli.CommandLine.Parameters;

/** {@code coppice data}: checks and exports training data. */
@Command(
    name = "data",
    mixinStandardHelpOptions = true,
    subcommands = {DataCommand.Check.class, DataCommand.Pull.class})
public final class DataCommand {

  private DataCommand() {}

  /** {@code coppice data pull}. */
  @Command(name = "pull", mixinStandardHelpOptions = true, sortOptions = false)
  static final class Pull extends Subcommand {

    @Parameters(index = "0", paramLabel = "TOPIC")
    private String address;

    @Option(names = "--out", paramLabel = "FILE", required = true)
    private Path file;

    @Mixin private final SnapshotOptions topic = new SnapshotOptions();

    @Override
    protected void execute() throws IOException, InterruptedException {
      if (!file.toString().endsWith(".jsonl")) {
        throw UserError.badInput("--out is %s; it must end in .jsonl.", file);
      }
      Inputs.of(spec).checkSpared("--out", file, Inputs.ANY_CONTENT);
      topic.snapshot("TOPIC", address, file).renew(out::println).throwIfFailed();
    }
  }

  /** {@code coppice data check}. */
  @Command(name = "check", mixinStandardHelpOptions = true, sortOptions = false)
  static final class Check extends Subcommand {

    @Parameters(index = "0", paramLabel = "PATH")
    private Path path;

    @Option(names = "--write-schema")
    private boolean writesSchema;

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
      Datasets.progress(path).ifPresent(err::println);
      try {
        if (writesSchema) {
          writeSchema(Datasets.open(path, Split.TRAIN, chosen).labelled());
        } else if (definition) {
          DataReport.printDefinition(
              path, Datasets.open(path, Split.TRAIN, chosen).labelled(), out.forData(), err);
        } else if (file == null) {
          report.print(Datasets.parts(path, chosen));
        } else if (OptionFiles.isSchema(file)) {
          SchemaFile schema = SchemaFile.read(file, Optional.empty());
          report.printFit(Datasets.open(path, Split.TRAIN, chosen), schema, file);
        } else {
          report.printFit(Datasets.open(path, Split.TRAIN, chosen), run(), file);
        }
      } catch (DataFormatException e) {
        throw UserError.badInput(e, e.getMessage());
      }
      out.flush();
    }

    private void writeSchema(Dataset data) {
      if (definition || file != null) {
        throw UserError.badInput("--write-schema cannot be combined with --definition or --file.");
      }
      SchemaInference schema = new SchemaInference(data);
      DataDefaults.checkCanPublish(path.toString(), data);
      String lines = schema.missingLines();
      Path target = schema.file();
      if (lines.isEmpty()) {
        out.printf("%s describes every column already.%n", target);
        return;
      }
      UserError.writing(
          "The schema",
          target,
          part -> {
            Files.writeString(
                part,
                Files.exists(target) ? Files.readString(target) + lines : lines.stripLeading());
            try {
              var _ = TableOptions.read(part, Optional.empty());
            } catch (DataFormatException e) {
              throw UserError.badInput(
                  e,
                  "No lines can be added to %s; give each of its keys a line and a value.",
                  target);
            }
          });
      out.printf(
          "Wrote the schema to %s, with %s to check.%n",
          target,
          Figures.count(lines.lines().filter(line -> line.contains("# check:")).count(), "line"));
      out.println("It comes from real rows, so read all of it before you share it.");
      out.printf(
          "%nAn operator needs only this file:%n  %s run start --schema %s%n",
          Shell.coppice(), Shell.quoted(target));
    }

    private TrainingPlan run() {
      TrainingRun run =
          RunPlanner.plan(new Overrides().file(file), Facts.of(Purpose.CHECK)).definition();
      return TrainingPlan.of(run, 0);
    }
  }
}
