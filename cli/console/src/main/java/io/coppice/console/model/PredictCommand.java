package io.coppice.console.model;

import io.coppice.console.common.Subcommand;
import io.coppice.console.predict.FramePrediction;
import io.coppice.console.predict.Prediction;
import io.coppice.run.user.UserError;
import java.io.Writer;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.Optional;
import java.util.OptionalDouble;
import picocli.CommandLine.Command;
import picocli.CommandLine.Mixin;
import picocli.CommandLine.Option;

/** {@code coppice predict}: answers new rows or images with a model. */
@Command(name = "predict", mixinStandardHelpOptions = true, sortOptions = false)
public final class PredictCommand extends Subcommand {

  @Mixin private ModelOption chosen;

  @Option(names = "--data", paramLabel = "PATH")
  private Path data;

  @Option(names = "--frames", paramLabel = "FOLDER")
  private String frames;

  @Option(names = "--images", paramLabel = "N")
  private Integer images;

  @Option(names = "--predictions", paramLabel = "FILE")
  private Path predictions;

  @Option(names = "--json")
  private boolean json;

  @Override
  protected void execute() throws Exception {
    UserError.checkAtLeast("--images", images, 1);
    if (predictions != null) {
      UserError.checkWritable("--predictions", predictions);
      json |= predictions.toString().matches("(?i).*\\.(jsonl?|ndjson)");
    }
    if ((data == null) == (frames == null)) {
      throw UserError.badInput(
          "Name the new data with either --data or --frames; 'coppice model benchmark' measures speed.");
    }
    if (frames != null) {
      new FramePrediction(chosen.read(), out, FramePrediction.USUAL_WARM_UP)
          .run(
              frames,
              images == null ? Integer.MAX_VALUE : images,
              Optional.ofNullable(predictions));
    } else {
      answerData();
    }
  }

  private void answerData() throws Exception {
    if (images != null) {
      throw UserError.badInput("--images is only for --frames.");
    }
    if (predictions != null
        && Files.exists(predictions)
        && Files.exists(data)
        && Files.isSameFile(data, predictions)) {
      throw UserError.badInput("--predictions would overwrite %s; name another file.", data);
    }
    Prediction prediction = new Prediction(chosen.read(), data, Optional.empty());
    if (predictions == null) {
      prediction.write(out, json);
    } else {
      UserError.writing(
          "The predictions",
          predictions,
          part -> {
            try (Writer file = Files.newBufferedWriter(part)) {
              prediction.write(file, json).print(out);
            }
          });
      out.printf("%s has all answers.%n", predictions);
    }
    prediction.notes(OptionalDouble.empty()).forEach(err::println);
  }
}
