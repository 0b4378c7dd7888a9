package io.coppice.console.model;

import io.coppice.console.common.LogOption;
import io.coppice.console.common.LogOption.OpenLog;
import io.coppice.console.common.LoggedModel;
import io.coppice.partner.card.ModelCard;
import io.coppice.run.user.UserError;
import java.nio.file.Path;
import java.util.Optional;
import picocli.CommandLine.ArgGroup;
import picocli.CommandLine.Help.Visibility;
import picocli.CommandLine.Option;
import picocli.CommandLine.Parameters;

/** The options that choose a trained model: in a log, or in a file. */
final class ModelOption {

  static final class ModelFile {
    @Option(names = "--model", paramLabel = "FILE.onnx", required = true)
    private Path file;
  }

  static final class Source extends LogOption.Either {
    @ArgGroup(exclusive = false)
    private ModelFile model;
  }

  @Parameters(arity = "0..1", paramLabel = "RUN", showDefaultValue = Visibility.NEVER)
  private String runId;

  @ArgGroup(exclusive = true)
  private Source source = new Source();

  @Option(names = "--round", paramLabel = "N", showDefaultValue = Visibility.NEVER)
  private Integer round;

  boolean namesRun() {
    return runId != null || round != null;
  }

  Optional<Path> file() {
    return Optional.ofNullable(source.model).map(model -> model.file);
  }

  /** Closes the log again, so that no broker disturbs what is timed later. */
  ModelCard read() throws Exception {
    if (source.model == null) {
      try (OpenLog open = source.open()) {
        return LoggedModel.find(open, Optional.ofNullable(runId), Optional.ofNullable(round));
      }
    }
    if (namesRun()) {
      throw UserError.badInput(
          "RUN and --round choose a model in a log, but --model names a file with a single"
              + " model.");
    }
    return UserError.reading("--model", () -> ModelCard.read(source.model.file));
  }
}
