package io.coppice.console;

import io.coppice.console.LogOption.OpenLog;
import io.coppice.learning.export.CompactModel;
import io.coppice.learning.export.OnnxFile;
import io.coppice.learning.export.OnnxFile.Variant;
import io.coppice.learning.export.TrainedModel;
import io.coppice.run.user.CoppiceVersion;
import io.coppice.run.user.Figures;
import io.coppice.run.user.UserError;
import io.coppice.schemas.WholeFile;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.EnumSet;
import java.util.Locale;
import java.util.Optional;
import java.util.Set;
import picocli.CommandLine.ArgGroup;
import picocli.CommandLine.Command;
import picocli.CommandLine.Option;
import picocli.CommandLine.Parameters;

/** {@code coppice model}: models in files. */
@Command(
    name = "model",
    mixinStandardHelpOptions = true,
    subcommands = {ModelCheckCommand.class, ModelCommand.Export.class})
final class ModelCommand {

  /** {@code coppice model export}. */
  @Command(name = "export", mixinStandardHelpOptions = true, sortOptions = false)
  static final class Export extends Subcommand {

    @Parameters(index = "0", arity = "0..1", paramLabel = "RUN")
    private String runId;

    @ArgGroup(exclusive = true)
    private LogOption.Either log = new LogOption.Either();

    @Option(names = "--round", paramLabel = "N")
    private Integer round;

    @Option(names = "--out", paramLabel = "FILE", required = true)
    private Path file;

    @Option(names = "--full-size")
    private boolean fullSize;

    @Option(names = "--float16")
    private boolean half;

    @Option(names = "--bare")
    private boolean bare;

    @Override
    void execute() throws Exception {
      UserError.checkWritable("--out", file);
      if (!file.toString().toLowerCase(Locale.ROOT).endsWith(".onnx")) {
        throw UserError.badInput("--out is " + file + "; its name must end in .onnx.");
      }
      TrainedModel model;
      try (OpenLog open = log.open()) {
        model = LoggedModel.find(open, Optional.ofNullable(runId), Optional.ofNullable(round));
      }
      write(fullSize ? model : CompactModel.of(model));
      out.println(LoggedModel.sentence(model));
      out.println(sizes(model));
    }

    private void write(TrainedModel model) {
      Set<Variant> variants = EnumSet.noneOf(Variant.class);
      if (bare) {
        variants.add(Variant.BARE);
      }
      if (half) {
        variants.add(Variant.FLOAT16);
      }
      try {
        String version = CoppiceVersion.read();
        WholeFile.write(file, part -> OnnxFile.write(model, version, part, variants));
      } catch (IllegalArgumentException e) {
        throw UserError.badInput(e, e.getMessage());
      } catch (IOException e) {
        throw UserError.failed(e, "The model cannot be written to " + file + ": " + e.getMessage());
      }
    }

    private String sizes(TrainedModel model) throws IOException {
      long bytes = Files.size(file);
      return String.format(
          "%s has %s, %s %% of the dense float32 model (%s).",
          file,
          Figures.bytes(bytes),
          Figures.decimals(100.0 * bytes / model.denseBytes(), 1),
          Figures.bytes(model.denseBytes()));
    }
  }
}
