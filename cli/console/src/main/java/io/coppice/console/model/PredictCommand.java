package io.coppice.console.model;

import static io.coppice.console.data.SnapshotOptions.isTopic;

import io.coppice.common.Failures;
import io.coppice.common.TextTable;
import io.coppice.common.user.UserError;
import io.coppice.console.common.Inputs;
import io.coppice.console.common.PlainWriter;
import io.coppice.console.common.Subcommand;
import io.coppice.data.DataFiles;
import io.coppice.data.image.Box;
import io.coppice.data.table.TableOptions;
import io.coppice.partner.card.ModelCard;
import io.coppice.partner.models.ModelStore;
import io.coppice.service.HealthServer;
import io.coppice.service.StopSignal;
import io.coppice.serving.AnswerFile;
import io.coppice.serving.CurrentModel;
import io.coppice.serving.OwnTopic;
import io.coppice.serving.PipePrediction;
import io.coppice.serving.PredictionMetrics;
import io.coppice.serving.PredictionReport;
import io.coppice.serving.RecordPredictor;
import io.coppice.serving.Regions;
import io.coppice.serving.StreamInput;
import io.coppice.serving.TopicPrediction;
import io.coppice.serving.TopicWriter;
import io.coppice.serving.VideoOptions;
import io.coppice.serving.VideoPrediction;
import io.coppice.serving.VideoSource;
import java.io.BufferedInputStream;
import java.io.IOException;
import java.io.InputStream;
import java.io.InterruptedIOException;
import java.io.Writer;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Instant;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.function.Consumer;
import picocli.CommandLine.Command;
import picocli.CommandLine.Mixin;
import picocli.CommandLine.Option;

/** {@code coppice predict}: answers new rows, images, a topic or a video with a model. */
@Command(name = "predict", mixinStandardHelpOptions = true, sortOptions = false)
public final class PredictCommand extends Subcommand {

  private static final int STOP_SECONDS = 20;

  /** Matches the start of a file of predictions. */
  private static final String ANSWERS = "(\\{\")?(row|line|image|frame)\\W.*\\bwarning\\b";

  @Mixin private ModelOption chosen;

  @Option(names = "--data", paramLabel = "PATH")
  private String data;

  @Option(names = "--video", paramLabel = "SOURCE")
  private String video;

  @Option(names = "--region", paramLabel = "NAME=BOX")
  private List<String> regions = new ArrayList<>();

  @Option(names = "--objects", negatable = true)
  private Boolean objects;

  @Option(names = "--exclude", paramLabel = "BOX")
  private List<String> excluded = new ArrayList<>();

  @Option(names = "--annotate", paramLabel = "FILE")
  private Path annotated;

  @Option(names = "--crops", paramLabel = "DIR")
  private Path crops;

  @Option(names = "--threshold", paramLabel = "CLASS=P")
  private List<String> thresholds = new ArrayList<>();

  @Option(names = "--predictions", paramLabel = "FILE")
  private String predictions;

  @Option(names = "--json")
  private boolean json;

  @Option(names = "--kafka-config", paramLabel = "FILE")
  private Path kafkaConfig;

  @Option(names = "--http-port", paramLabel = "PORT")
  private Integer httpPort;

  @Option(names = "--http-host", paramLabel = "ADDRESS", defaultValue = "0.0.0.0")
  private String httpHost;

  private final PredictionMetrics counts = new PredictionMetrics();

  /** Where the answers go, unless that is standard output or a topic. */
  private Optional<Path> file = Optional.empty();

  /** Whose model it is; empty for one from elsewhere. */
  private Optional<ModelStore> partner = Optional.empty();

  @Override
  protected void execute() throws Exception {
    file = Optional.ofNullable(predictions).filter(name -> !isTopic(name)).map(Path::of);
    file = file.filter(path -> !Inputs.isSame(path, PlainWriter.STANDARD_OUTPUT));
    json |= isTopic(predictions) || String.valueOf(predictions).matches("(?i).*\\.(jsonl?|ndjson)");
    if ((data == null) == (video == null)) {
      throw UserError.badInput("Name the new data with either --data or --video.");
    }
    if (video == null
        && (objects != null || annotated != null || crops != null || !excluded.isEmpty())) {
      throw UserError.badInput(
          "--objects, --exclude, --annotate and --crops need --video; in photos, name a --region.");
    }
    if (kafkaConfig != null && !isTopic(data) && !isTopic(predictions)) {
      throw UserError.badInput(
          "--kafka-config needs a topic; write it as kafka://HOST:PORT/TOPIC in --data or --predictions.");
    }
    checkOutputs();
    if (video != null) {
      answerVideo();
    } else if (isTopic(data)) {
      answerTopic();
    } else {
      answerData();
    }
  }

  private void checkOutputs() throws IOException {
    Inputs inputs = Inputs.of(spec);
    inputs.and(video == null ? "--data" : "--video", Path.of(video == null ? data : video));
    if (!isChosen()) {
      ModelStore.near(Path.of(""))
          .filter(ModelStore::hasCurrent)
          .ifPresent(store -> inputs.and("the current model", store.currentFile()));
    }
    if (file.isPresent()) {
      UserError.checkWritable("--predictions", file.get());
      inputs.checkSpared("--predictions", file.get(), ANSWERS);
    } else {
      inputs.checkSpared("Standard output", PlainWriter.STANDARD_OUTPUT, ANSWERS);
    }
    if (annotated != null) {
      UserError.checkWritable("--annotate", annotated);
      inputs.checkSpared("--annotate", annotated, Inputs.ANY_CONTENT);
    }
  }

  /** Whether the answers go to standard output. */
  private boolean arePrinted() {
    return file.isEmpty() && !isTopic(predictions);
  }

  private OwnTopic topic(String option, String address) {
    return OwnTopic.of(option, address, Optional.ofNullable(kafkaConfig));
  }

  private boolean isChosen() {
    return chosen.namesRun()
        || spec.commandLine().getParseResult().matchedArgs().stream()
            .anyMatch(arg -> arg.group() != null);
  }

  /** The first crops are collected before there is a model. */
  private Optional<CurrentModel> readVideoModel() throws Exception {
    boolean needsNone = (crops != null || Boolean.TRUE.equals(objects)) && regions.isEmpty();
    if (needsNone
        && !isChosen()
        && ModelStore.near(Path.of("")).filter(ModelStore::hasCurrent).isEmpty()) {
      err.println("There is no model, so objects get no class.");
      return Optional.empty();
    }
    return Optional.of(readModel());
  }

  private CurrentModel readModel() throws Exception {
    boolean isChosen = isChosen();
    partner = isChosen ? chosen.file().flatMap(ModelStore::around) : ModelStore.near(Path.of(""));
    Consumer<ModelCard> prepare = card -> thresholds.forEach(card::setThreshold);
    CurrentModel model;
    if (!isChosen && partner.isPresent()) {
      ModelStore store = partner.get();
      model = UserError.reading(() -> new CurrentModel(store.currentFile(), prepare, err));
      store.otherSeries().forEach(err::println);
    } else if (chosen.file().isPresent() && !chosen.namesRun()) {
      model =
          UserError.reading("--model", () -> new CurrentModel(chosen.file().get(), prepare, err));
    } else if (isTopic(data) || isTopic(predictions)) {
      // Otherwise --bootstrap and its relatives could be taken for options of the topic.
      throw UserError.badInput(
          "A topic needs the model as a file: name it with --model, or start in a partner's"
              + " directory. Client properties for your own Kafka go into --kafka-config.");
    } else {
      ModelCard card = chosen.read();
      prepare.accept(card);
      model = new CurrentModel(card);
    }
    model.card().notes(Instant.now()).forEach(err::println);
    return model;
  }

  /** Topics and cameras run as services, so they have a port by default. */
  private HealthServer openPort(boolean isService, Optional<CurrentModel> model) {
    HealthServer server =
        HealthServer.open(
            httpHost, httpPort != null ? httpPort : isService ? HealthServer.DEFAULT_PORT : 0);
    counts.showOn(server, model);
    if (server.port() != 0) {
      err.printf("/health and /prometheus are at port %d.%n", server.port());
    }
    return server;
  }

  private void answerVideo() throws Exception {
    VideoSource source = VideoSource.of(video, System.getProperty("os.name"));
    if (crops != null && Boolean.FALSE.equals(objects)) {
      throw UserError.badInput("--crops saves objects, so leave --no-objects out.");
    }
    Map<String, Box> named = Regions.parse("--region", regions);
    Optional<CurrentModel> model = readVideoModel();
    boolean namesObjects =
        model.filter(current -> current.card().model().namesObjects()).isPresent();
    if (objects == null && namesObjects) {
      err.println(
          "The model has the class 'background', so it tracks and classifies moving objects; --no-objects turns that off.");
    }
    VideoOptions options =
        new VideoOptions(
            named,
            objects != null ? objects : namesObjects || crops != null,
            List.copyOf(Regions.parse("--exclude", excluded).values()),
            Optional.ofNullable(crops),
            Optional.ofNullable(annotated));
    if (!excluded.isEmpty() && !options.followsObjects()) {
      throw UserError.badInput("--exclude applies only to moving objects, so it needs --objects.");
    }
    boolean printsRows = arePrinted() && (json || predictions != null);
    untilStopped(
        () -> {},
        stop -> {
          try (var _ = model.orElse(null);
              var _ = openPort(source.isLive() && isTopic(predictions), model);
              VideoPrediction prediction =
                  new VideoPrediction(model, source, options, counts, printsRows ? err : out, err);
              Writer target = openOutput(source.name(), source.isLive())) {
            Writer none = Writer.nullWriter();
            Writer events = isTopic(predictions) ? target : none;
            if (file.isPresent() && !source.isStream()) {
              writeFile(rows -> play(prediction, source, rows, events, stop));
            } else {
              Writer rows = printsRows ? out.forData() : file.isPresent() ? target : none;
              play(prediction, source, rows, events, stop);
            }
          }
        });
  }

  private void play(
      VideoPrediction prediction, VideoSource source, Writer rows, Writer events, StopSignal stop)
      throws IOException {
    try {
      boolean isComplete =
          prediction.run(rows, json, events, VideoPrediction.SILENCE, stop::isGiven);
      if (!isComplete && !source.isStream() && (file.isPresent() || annotated != null)) {
        throw UserError.failed("Stopped before the end of %s, so no file is written.", video);
      }
    } catch (InterruptedException e) {
      Thread.currentThread().interrupt();
      throw new InterruptedIOException();
    }
  }

  private interface Stoppable {
    void run(StopSignal stop) throws Exception;
  }

  /** After a signal, the process lives until the work has closed its output, or said why not. */
  private void untilStopped(Runnable onSignal, Stoppable work) throws Exception {
    try (StopSignal stop = new StopSignal(onSignal, STOP_SECONDS)) {
      try {
        work.run(stop);
      } catch (UserError e) {
        if (!stop.isGiven()) {
          throw e;
        }
        err.println(e.getMessage());
        failed = true;
      }
    }
  }

  /**
   * The file or topic of --predictions, for answers that come one by one.
   *
   * @param key of a topic's records
   */
  private Writer openOutput(String key, boolean isLive) throws IOException, InterruptedException {
    if (isTopic(predictions)) {
      OwnTopic topic = topic("--predictions", predictions);
      return isLive
          ? new TopicWriter(topic, key, err)
          : new TopicWriter(topic, key, err, TopicWriter.Source.PATIENT);
    }
    return file.isPresent() ? new AnswerFile(file.get()) : Writer.nullWriter();
  }

  private Optional<Path> trainedOn() {
    return partner.flatMap(store -> store.home().data());
  }

  /**
   * @param folder may have a data.yaml
   */
  private RecordPredictor records(CurrentModel model, Path folder, String source) {
    int window = Math.max(1, model.model().window());
    TableOptions options =
        UserError.reading(() -> TableOptions.toPredict(folder, window, trainedOn()));
    return new RecordPredictor(model, options, source, counts, err);
  }

  private void answerTopic() throws Exception {
    OwnTopic input = topic("--data", data);
    if (!isTopic(predictions) || !regions.isEmpty()) {
      throw UserError.badInput(
          "A topic takes no --region, and needs a second topic for its answers, such as"
              + " --predictions %s-predictions.",
          data);
    }
    try (StopSignal stop = new StopSignal(() -> {}, STOP_SECONDS);
        CurrentModel model = readModel()) {
      TopicPrediction prediction =
          new TopicPrediction(
              records(model, Path.of(""), "The topic " + input.name()),
              input,
              topic("--predictions", predictions));
      try (var _ = openPort(true, Optional.of(model))) {
        prediction.run(stop);
      }
      err.println(counts.summary());
    }
  }

  private void answerData() throws Exception {
    if (VideoSource.isMeant(data)) {
      throw UserError.badInput("--data takes tables and images; name a video with --video.");
    }
    Path path = Path.of(data);
    Map<String, Box> named = Regions.parse("--region", regions);
    boolean isPipe = Files.exists(path) && !Files.isRegularFile(path) && !Files.isDirectory(path);
    boolean isFile = !isPipe && !data.equals("-");
    if (isFile) {
      err.holdWarnings();
    }
    try (CurrentModel model = readModel()) {
      if (isFile) {
        answerFiles(model, path, named);
        return;
      }
      StreamInput stream = isPipe ? new StreamInput(data) : new StreamInput();
      InputStream in = new BufferedInputStream(stream);
      PipePrediction pipe = new PipePrediction(records(model, Path.of(""), "The input"), in);
      boolean takesRows = model.model().window() > 0;
      if (takesRows && named.isEmpty() && !pipe.isDocument()) {
        answerPipe(model, pipe, stream);
      } else {
        answerFiles(model, spool(in, takesRows), named);
      }
    }
  }

  private void answerPipe(CurrentModel model, PipePrediction pipe, StreamInput in)
      throws Exception {
    // A signal may come while the input is silent, so it ends the input.
    untilStopped(
        () -> Failures.closeQuietly(in, "the input"),
        stop -> {
          try (var _ = openPort(false, Optional.of(model));
              Writer target = openOutput("input", /* isLive= */ false)) {
            pipe.run(arePrinted() ? out.forData() : target, json, true, stop::isGiven);
          }
          summarise();
        });
  }

  private void summarise() {
    if (areDelivered()) {
      err.println(counts.summary());
      failed = counts.areAllUnanswered();
    }
  }

  /** A summary would count answers that standard output has lost, or that nobody wanted. */
  private boolean areDelivered() {
    return !arePrinted() || !System.out.checkError();
  }

  /** Readers of files pass over them several times. Only the owner can read the directory. */
  private static Path spool(InputStream in, boolean isTable) throws IOException {
    byte[] bytes = in.readAllBytes();
    boolean isJson = bytes.length > 0 && (bytes[0] == '[' || bytes[0] == '{');
    Path directory = Files.createTempDirectory("coppice");
    Path copy = directory.resolve(!isTable ? "stdin" : isJson ? "stdin.json" : "stdin.csv");
    directory.toFile().deleteOnExit();
    copy.toFile().deleteOnExit();
    return Files.write(copy, bytes);
  }

  private void answerFiles(CurrentModel model, Path path, Map<String, Box> named)
      throws IOException {
    if (isTopic(predictions)) {
      throw UserError.badInput(
          "Only a topic, a video or lines on standard input (--data -) can be answered in a topic.");
    }
    PredictionReport report;
    try {
      report = new PredictionReport(model.card(), path, trainedOn(), named);
    } catch (UserError unreadable) {
      if (!named.isEmpty() || !answerLines(model, path)) {
        throw unreadable;
      }
      return;
    }
    write(
        target -> {
          TextTable first = report.write(target, json);
          file.ifPresent(_ -> first.print(out));
        });
    if (areDelivered()) {
      report.notes(model.card().scores().accuracy()).forEach(err::println);
    }
  }

  /** One broken record must not stop the others. Returns false if the whole file is unfit. */
  private boolean answerLines(CurrentModel model, Path path) throws IOException {
    // Line by line, a time series could get other windows than the file as a whole.
    if (model.model().window() != 1 || !Files.isRegularFile(path) || !Files.isReadable(path)) {
      return false;
    }
    RecordPredictor records = records(model, path.toAbsolutePath().getParent(), path.toString());
    try (InputStream start = new BufferedInputStream(DataFiles.open(path));
        InputStream in = new BufferedInputStream(DataFiles.open(path))) {
      if (!new PipePrediction(records, start).hasBadRecords()) {
        return false;
      }
      write(target -> new PipePrediction(records, in).run(target, json, false, () -> false));
    }
    summarise();
    return true;
  }

  private interface Answers {
    void writeTo(Writer target) throws IOException;
  }

  /** Writes to standard output, or to the file of --predictions completely or not at all. */
  private void write(Answers answers) throws IOException {
    if (file.isEmpty()) {
      answers.writeTo(out.forData());
    } else {
      writeFile(answers);
      out.printf("All predictions are in %s.%n", predictions);
    }
  }

  private void writeFile(Answers answers) {
    UserError.writing(
        "The predictions",
        file.get(),
        part -> {
          try (Writer target = Files.newBufferedWriter(part)) {
            answers.writeTo(target);
          }
        });
  }
}
