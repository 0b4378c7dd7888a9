package io.coppice.console.model;

import io.coppice.console.common.CoppiceHome;
import io.coppice.console.common.Subcommand;
import io.coppice.console.predict.FramePrediction;
import io.coppice.console.predict.Prediction;
import io.coppice.learning.data.Dataset;
import io.coppice.learning.data.source.Datasets;
import io.coppice.learning.data.source.Split;
import io.coppice.learning.export.TrainedModel;
import io.coppice.run.user.ReportFile;
import io.coppice.run.user.UserError;
import java.nio.file.Path;
import java.util.List;
import java.util.Optional;
import java.util.stream.IntStream;
import picocli.CommandLine.Command;
import picocli.CommandLine.Help.Visibility;
import picocli.CommandLine.Mixin;
import picocli.CommandLine.Option;

/** {@code coppice predict}: classifies test data or new images with a model. */
@Command(
    name = "predict",
    mixinStandardHelpOptions = true,
    showDefaultValues = true,
    sortOptions = false)
public final class PredictCommand extends Subcommand {

  @Mixin private ModelOption chosen;

  @Option(names = "--data", paramLabel = "PATH", showDefaultValue = Visibility.NEVER)
  private Path data;

  @Option(names = "--frames", paramLabel = "FOLDER", showDefaultValue = Visibility.NEVER)
  private String frames;

  @Option(names = "--images", paramLabel = "N", showDefaultValue = Visibility.NEVER)
  private Integer images;

  @Option(names = "--batch", paramLabel = "N", split = ",", defaultValue = "1,20")
  private List<Integer> batches;

  @Option(names = "--report", paramLabel = "FILE.json")
  private Path report;

  @Option(names = "--predictions", paramLabel = "FILE.csv")
  private Path predictions;

  @Override
  protected void execute() throws Exception {
    batches.forEach(batch -> UserError.checkAtLeast("--batch", batch, 1));
    UserError.checkAtLeast("--images", images, 1);
    if (report != null) {
      ReportFile.checkWritable(report);
    }
    if (predictions != null) {
      UserError.checkWritable("--predictions", predictions);
    }
    if (frames != null) {
      List.of("--data", "--batch", "--report").forEach(this::checkUnusedWithFrames);
      new FramePrediction(chosen.read(), out, FramePrediction.USUAL_WARM_UP)
          .run(
              frames,
              images == null ? Integer.MAX_VALUE : images,
              Optional.ofNullable(predictions));
      return;
    }
    Dataset found = readData();
    TrainedModel model = chosen.read();
    new Prediction(model, fit(found, model), found.leftOutRows(), err)
        .run(batches, Optional.ofNullable(report), Optional.ofNullable(predictions), out);
  }

  private void checkUnusedWithFrames(String option) {
    if (spec.commandLine().getParseResult().hasMatchedOption(option)) {
      throw UserError.badInput(
          option + " is about test data, but --frames names new images; choose one of them.");
    }
  }

  private Dataset readData() {
    Path path = data != null ? data : CoppiceHome.resolve("data", "mnist");
    Dataset all = UserError.reading("--data", () -> Datasets.open(path, Split.TEST));
    if (images == null) {
      return all;
    }
    if (images > all.size()) {
      throw UserError.badInput(
          "--images is %d; there are only %d test images.", images, all.size());
    }
    return all.subset(IntStream.range(0, images).toArray());
  }

  private Dataset fit(Dataset found, TrainedModel model) {
    return UserError.reading(
        "--data", () -> found.fitToPredict(model.data(), model.architecture().stack().input()));
  }
}
