package io.coppice.console.model;

import io.coppice.common.user.ReportFile;
import io.coppice.common.user.UserError;
import io.coppice.console.benchmark.Benchmark;
import io.coppice.console.common.CoppiceHome;
import io.coppice.console.common.Subcommand;
import io.coppice.data.Dataset;
import io.coppice.data.source.Datasets;
import io.coppice.data.source.Split;
import io.coppice.learning.export.TrainedModel;
import java.nio.file.Path;
import java.util.List;
import java.util.Optional;
import java.util.stream.IntStream;
import picocli.CommandLine.Command;
import picocli.CommandLine.Help.Visibility;
import picocli.CommandLine.Mixin;
import picocli.CommandLine.Option;

/** {@code coppice model benchmark}. */
@Command(
    name = "benchmark",
    mixinStandardHelpOptions = true,
    showDefaultValues = true,
    sortOptions = false)
final class ModelBenchmarkCommand extends Subcommand {

  @Mixin private ModelOption chosen;

  @Option(names = "--data", paramLabel = "PATH", showDefaultValue = Visibility.NEVER)
  private Path data;

  @Option(names = "--images", paramLabel = "N", showDefaultValue = Visibility.NEVER)
  private Integer images;

  @Option(names = "--batch", paramLabel = "N", split = ",", defaultValue = "1,20")
  private List<Integer> batches;

  @Option(names = "--report", paramLabel = "FILE.json")
  private Path report;

  @Override
  protected void execute() throws Exception {
    batches.forEach(batch -> UserError.checkAtLeast("--batch", batch, 1));
    UserError.checkAtLeast("--images", images, 1);
    if (report != null) {
      ReportFile.checkWritable(report);
    }

    Dataset found = readData();
    TrainedModel model = chosen.read().model();
    new Benchmark(model, preprocess(found, model), err)
        .run(batches, Optional.ofNullable(report), out);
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

  private Dataset preprocess(Dataset found, TrainedModel model) {
    return UserError.reading(
        "--data",
        () -> found.preprocessToPredict(model.data(), model.architecture().stack().input()));
  }
}
