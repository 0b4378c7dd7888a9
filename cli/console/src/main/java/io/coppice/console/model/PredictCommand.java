package io.coppice.console.model;

import io.coppice.console.common.Subcommand;
import io.coppice.console.predict.PredictionReport;
import io.coppice.console.predict.Regions;
import io.coppice.console.predict.VideoOptions;
import io.coppice.console.predict.VideoPrediction;
import io.coppice.console.predict.VideoSource;
import io.coppice.learning.data.image.Box;
import io.coppice.partner.card.ModelCard;
import io.coppice.partner.models.ModelStore;
import io.coppice.run.user.UserError;
import io.coppice.service.StopSignal;
import java.io.IOException;
import java.io.Writer;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Instant;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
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

  @Option(names = "--region", paramLabel = "NAME=BOX")
  private List<String> regions = new ArrayList<>();

  @Option(names = "--objects", negatable = true)
  private Boolean objects;

  @Option(names = "--annotate", paramLabel = "FILE")
  private Path annotated;

  @Option(names = "--crops", paramLabel = "DIR")
  private Path crops;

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
    if (video == null && (objects != null || annotated != null || crops != null)) {
      throw UserError.badInput(
          "--objects, --annotate and --crops need --video; in photos, name a --region.");
    }
    if (video != null) {
      answerVideo();
    } else {
      answerData();
    }
  }

  private boolean isChosen() {
    return chosen.namesRun()
        || spec.commandLine().getParseResult().matchedArgs().stream()
            .anyMatch(arg -> arg.group() != null);
  }

  /** The first crops are collected before there is a model. */
  private Optional<ModelCard> readVideoModel() throws Exception {
    boolean needsNone = (crops != null || Boolean.TRUE.equals(objects)) && regions.isEmpty();
    if (needsNone
        && !isChosen()
        && ModelStore.near(Path.of("")).filter(ModelStore::hasCurrent).isEmpty()) {
      err.println("There is no model, so objects get no class.");
      return Optional.empty();
    }
    return Optional.of(readModel());
  }

  private ModelCard readModel() throws Exception {
    boolean isChosen = isChosen();
    partner = isChosen ? chosen.file().flatMap(ModelStore::around) : ModelStore.near(Path.of(""));
    ModelCard card;
    if (isChosen || partner.isEmpty()) {
      card = chosen.read();
    } else {
      ModelStore store = partner.get();
      card = UserError.reading(() -> ModelCard.readWithKnown(store.file(store.current())));
      store.otherSeries().forEach(err::println);
    }
    card.notes(Instant.now()).forEach(err::println);
    return card;
  }

  private void answerVideo() throws Exception {
    VideoSource source = VideoSource.of(video, System.getProperty("os.name"));
    if (!source.isLive()) {
      checkNotOverwritten("--predictions", predictions, Path.of(video));
      checkNotOverwritten("--annotate", annotated, Path.of(video));
    }
    if (annotated != null) {
      UserError.checkWritable("--annotate", annotated);
    }
    if (crops != null && Boolean.FALSE.equals(objects)) {
      throw UserError.badInput("--crops saves objects, so leave --no-objects out.");
    }
    Map<String, Box> named = Regions.parse(regions);
    Optional<ModelCard> card = readVideoModel();
    boolean namesObjects = card.filter(own -> own.model().namesObjects()).isPresent();
    if (objects == null && namesObjects) {
      err.println(
          "The model has the class background, so it names what moves; --no-objects turns that off.");
    }
    VideoOptions options =
        new VideoOptions(
            named,
            objects != null ? objects : namesObjects || crops != null,
            Optional.ofNullable(crops),
            Optional.ofNullable(annotated));
    boolean printsRows = json && predictions == null;
    // The signal is closed last, so that the process lives until its files are complete.
    try (StopSignal stop = new StopSignal(() -> {}, 10);
        VideoPrediction prediction =
            new VideoPrediction(card, source, options, printsRows ? err : out, err);
        Writer file =
            predictions == null ? Writer.nullWriter() : Files.newBufferedWriter(predictions)) {
      // A camera never ends, so it must notice when the program after a pipe is gone.
      BooleanSupplier isStopped = () -> stop.isGiven() || System.out.checkError();
      prediction.run(printsRows ? out : file, json, VideoPrediction.SILENCE, isStopped);
    }
  }

  private static void checkNotOverwritten(String option, Path output, Path input)
      throws IOException {
    if (output != null
        && Files.exists(output)
        && Files.exists(input)
        && Files.isSameFile(input, output)) {
      throw UserError.badInput("%s would overwrite %s; name another file.", option, input);
    }
  }

  private void answerData() throws Exception {
    if (VideoSource.isMeant(data.toString())) {
      throw UserError.badInput("--data takes tables and images; name a video with --video.");
    }
    checkNotOverwritten("--predictions", predictions, data);
    Map<String, Box> named = Regions.parse(regions);
    ModelCard card = readModel();
    PredictionReport prediction =
        new PredictionReport(card, data, partner.flatMap(store -> store.home().data()), named);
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
