package io.coppice.console.model;

import io.coppice.console.common.Subcommand;
import io.coppice.console.predict.PredictionReport;
import io.coppice.console.predict.VideoPrediction;
import io.coppice.console.predict.VideoSource;
import io.coppice.partner.card.ModelCard;
import io.coppice.partner.models.ModelStore;
import io.coppice.run.user.UserError;
import io.coppice.service.StopSignal;
import java.io.IOException;
import java.io.Writer;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Instant;
import java.util.Optional;
import java.util.function.BooleanSupplier;
import picocli.CommandLine.Command;
import picocli.CommandLine.Mixin;
import picocli.CommandLine.Option;

/** {@code coppice predict}: answers new rows, images or a video with a model. */
@Command(name = "predict", mixinStandardHelpOptions = true, sortOptions = false)
public final class PredictCommand extends Subcommand {

  @Mixin private ModelOption chosen;

  @Option(names = "--data", paramLabel = "PATH")
  private Path data;

  @Option(names = "--video", paramLabel = "SOURCE")
  private String video;

  @Option(names = "--predictions", paramLabel = "FILE")
  private Path predictions;

  @Option(names = "--json")
  private boolean json;

  /** Whose model it is; empty for one from elsewhere. */
  private Optional<ModelStore> partner = Optional.empty();

  @Override
  protected void execute() throws Exception {

    if (predictions != null) {
      UserError.checkWritable("--predictions", predictions);
      json |= predictions.toString().matches("(?i).*\\.(jsonl?|ndjson)");
    }
    if ((data == null) == (video == null)) {
      throw UserError.badInput(
          "Name the new data with either --data or --video; 'coppice model benchmark' measures"
              + " speed.");
    }
    if (video != null) {
      answerVideo();
    } else {
      answerData();
    }
  }

  private ModelCard readModel() throws Exception {
    boolean isChosen =
        chosen.namesRun()
            || spec.commandLine().getParseResult().matchedArgs().stream()
                .anyMatch(arg -> arg.group() != null);
    partner = isChosen ? chosen.file().flatMap(ModelStore::around) : ModelStore.near(Path.of(""));
    ModelCard card;
    if (isChosen || partner.isEmpty()) {
      card = chosen.read();
    } else {
      ModelStore store = partner.get();
      card = UserError.reading(() -> ModelCard.read(store.file(store.current())));
      store.otherSeries().forEach(err::println);
    }
    card.notes(Instant.now()).forEach(err::println);
    return card;
  }

  private void answerVideo() throws Exception {
    VideoSource source = VideoSource.of(video, System.getProperty("os.name"));
    if (!source.isLive()) {
      checkNotOverwritten(Path.of(video));
    }
    boolean printsRows = json && predictions == null;
    try (VideoPrediction prediction =
            new VideoPrediction(readModel().model(), source, printsRows ? err : out, err);
        Writer file =
            predictions == null ? Writer.nullWriter() : Files.newBufferedWriter(predictions);
        StopSignal stop = new StopSignal(() -> {}, 10)) {
      // A camera never ends, so it must notice when the program after a pipe is gone.
      BooleanSupplier isStopped = () -> stop.isGiven() || System.out.checkError();
      prediction.run(printsRows ? out : file, json, VideoPrediction.SILENCE, isStopped);
    }
  }

  private void checkNotOverwritten(Path input) throws IOException {
    if (predictions != null
        && Files.exists(predictions)
        && Files.exists(input)
        && Files.isSameFile(input, predictions)) {
      throw UserError.badInput("--predictions would overwrite %s; name another file.", input);
    }
  }

  private void answerData() throws Exception {
    if (VideoSource.isMeant(data.toString())) {
      throw UserError.badInput("--data takes tables and images; name a video with --video.");
    }
    checkNotOverwritten(data);
    ModelCard card = readModel();
    PredictionReport prediction =
        new PredictionReport(card.model(), data, partner.flatMap(store -> store.home().data()));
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

    prediction.notes(card.accuracy()).forEach(err::println);
  }
}
