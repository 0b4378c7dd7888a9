package io.coppice.serving;

import io.coppice.common.Diagnostic;
import io.coppice.common.Figures;
import io.coppice.common.Numbers;
import io.coppice.common.user.UserError;
import io.coppice.data.image.Box;
import io.coppice.data.image.Frame;
import io.coppice.inference.Model;
import io.coppice.inference.ObjectTracker;
import io.coppice.inference.Prediction;
import io.coppice.inference.TrackCrops;
import io.coppice.inference.TrackedObject;
import io.coppice.learning.export.TrainedModel;
import io.coppice.serving.Ffmpeg.Timed;
import java.io.IOException;
import java.io.PrintWriter;
import java.io.UncheckedIOException;
import java.io.Writer;
import java.math.BigDecimal;
import java.nio.file.Path;
import java.time.Duration;
import java.time.Instant;
import java.time.ZoneId;
import java.time.format.DateTimeFormatter;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.HashMap;
import java.util.HashSet;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Locale;
import java.util.Map;
import java.util.Optional;
import java.util.Set;
import java.util.function.BooleanSupplier;
import java.util.regex.Pattern;

/** Predicts the frames of a video as they arrive, and reports when the prediction changes. */
public final class VideoPrediction implements AutoCloseable {
  /**
   * The default time without a frame after which a live source counts as broken. Opening a stream
   * takes up to 5 s, and the next key frame may take as long.
   */
  public static final Duration SILENCE = Duration.ofSeconds(15);

  /**
   * The interval of explicit garbage collections. The serial collector would rather grow the heap
   * than collect old garbage, and a camera's stream never ends.
   */
  private static final Duration COLLECTION = Duration.ofSeconds(30);

  /** A warning that still applies is repeated after this time. */
  private static final Duration REMINDER = Duration.ofHours(1);

  /**
   * Errors that end the command if they come before the first frame. Retrying would not help, and
   * cameras lock an account after a few wrong passwords.
   */
  private static final Pattern REFUSED = Pattern.compile("401 Unauthorized|Protocol not found");

  /**
   * Errors after which retries are rare. Access may come back, but frequent attempts would keep the
   * account locked.
   */
  private static final Pattern DENIED = Pattern.compile("401 Unauthorized|403 Forbidden");

  private static final Duration DENIED_PAUSE = Duration.ofMinutes(5);

  private static final Diagnostic TOO_SLOW =
      Diagnostic.warning(
              "skipped-frames",
              "This machine cannot keep up with the video, so it skips frames and may miss objects.")
          .withRemedy("Lower the camera's resolution or frame rate.");
  private static final Diagnostic STARVED =
      Diagnostic.warning(
              "late-frames",
              "Frames arrive more slowly than their timestamps say, so events may be late.")
          .withRemedy(
              "If this machine or the network is overloaded, lower the camera's resolution.");

  private static final Duration PAUSE = Duration.ofSeconds(1);
  private static final DateTimeFormatter CLOCK =
      DateTimeFormatter.ofPattern("uuuu-MM-dd'T'HH:mm:ss.SSSXXX").withZone(ZoneId.systemDefault());

  /** The name of the whole frame among the regions. */
  private static final String WHOLE = "";

  private final Optional<CurrentModel> current;
  private final PredictionMetrics counts;
  private final VideoSource source;
  private final VideoOptions options;
  private final Optional<ObjectEvents> objects;
  private final Optional<VideoWriter> annotated;
  private final Map<String, RegionAnswer> regions = new LinkedHashMap<>();
  private final PrintWriter changes;
  private final PrintWriter err;
  private final Map<Diagnostic, Instant> told = new HashMap<>();
  private final RecentFrames recent = new RecentFrames();

  /**
   * A ring buffer of the newest frames' processing times. The first frames are too slow to count,
   * because of the JIT compiler.
   */
  private final double[] nanos = new double[100];

  private PredictionWriter answers;
  private PredictionWriter events;
  private long frames;
  private long taken;
  private long lastMillis;
  private long collectedAt = System.nanoTime();

  /** The time that events show: since the start of a file, or since 1970 for a live source. */
  private long shownMillis;

  /** The size of the first frame. Regions refer to it, so later frames are scaled to it. */
  private Optional<Box> picture = Optional.empty();

  /** The reasons for the current loss of signal that the user has been told. */
  private final Set<String> outage = new HashSet<>();

  /**
   * @param current the model; it may be empty if objects are only tracked, and not classified
   * @param changes gets a line whenever a prediction changes, or an object appears or leaves
   * @param err gets warnings and the summary
   * @throws UserError if the model does not take images, or the crops' folder cannot be used
   */
  public VideoPrediction(
      Optional<CurrentModel> current,
      VideoSource source,
      VideoOptions options,
      PredictionMetrics counts,
      PrintWriter changes,
      PrintWriter err) {
    this.current = current;
    this.counts = counts;
    trained().ifPresent(model -> UserError.reading("--video", model::imageInput));
    this.source = source;
    this.options = options;
    this.changes = changes;
    this.err = err;
    this.objects = options.followsObjects() ? Optional.of(objects()) : Optional.empty();
    this.annotated = options.annotated().map(file -> new VideoWriter(file, source));
    options.regions().keySet().forEach(name -> regions.put(name, new RegionAnswer(name)));
    if (regions.isEmpty() && objects.isEmpty()) {
      regions.put(WHOLE, new RegionAnswer(WHOLE));
    }
    model().ifPresent(model -> Regions.notes(options.regions(), model).forEach(err::println));
    if (objects.isPresent() && model().filter(model -> !model.namesObjects()).isPresent()) {
      err.println(
          "The model was trained on whole photos. It sees the middle of each object; up to 25 % is cut off.");
    }
  }

  private Optional<TrainedModel> trained() {
    return current.map(loaded -> loaded.card().model());
  }

  private Optional<Model> model() {
    return current.map(CurrentModel::model);
  }

  private ObjectEvents objects() {
    ObjectTracker tracker =
        UserError.reading(
            "--objects", () -> model().map(ObjectTracker::new).orElseGet(ObjectTracker::new));
    tracker.exclude(options.excluded());
    Optional<Path> folder = options.crops();
    try {
      return new ObjectEvents(
          tracker, folder.isEmpty() ? Optional.empty() : Optional.of(new TrackCrops(folder.get())));
    } catch (IOException e) {
      throw UserError.badInput(
          e,
          "--crops %s cannot be used: it is a file, or there is no permission.",
          folder.orElseThrow());
    }
  }

  /**
   * Predicts until a file ends or the user stops. A live source is reopened whenever it breaks off.
   *
   * @param rows gets each frame's prediction without delay, as CSV or JSON lines
   * @param topic gets each event as a line of JSON
   * @param silence the time without a frame after which a live source counts as broken
   * @return false if it was stopped before the end
   * @throws UserError if ffmpeg is missing, a file has no frame, or a stream refuses the password
   *     at the start
   */
  public boolean run(
      Writer rows, boolean isJson, Writer topic, Duration silence, BooleanSupplier isStopped)
      throws IOException, InterruptedException {
    answers = writer(rows, isJson);
    events = new PredictionWriter(topic, true, List.of());
    long start = System.nanoTime();
    do {
      long before = frames;
      Optional<String> problem = watch(rows, silence, isStopped);
      if (objects.isPresent()) {
        objects.get().end(this::show);
      }
      if (source.isLive() || problem.isPresent()) {
        Thread.sleep(PAUSE); // Ctrl-C may end ffmpeg first, which is no outage
      }
      if (!isStopped.getAsBoolean()) {
        ended(problem);
        if (source.isLive()
            && frames == before
            && problem.filter(DENIED.asPredicate()).isPresent()) {
          pauseAfterDenial(isStopped);
        }
      }
    } while (source.isLive() && !isStopped.getAsBoolean());
    boolean isComplete = !isStopped.getAsBoolean();
    if (isComplete) {
      annotated.ifPresent(VideoWriter::complete);
    }
    summarise((System.nanoTime() - start) / 1e9);
    return isComplete;
  }

  private void pauseAfterDenial(BooleanSupplier isStopped) throws InterruptedException {
    tell(
        Diagnostic.warning(
                "access-denied",
                "The stream denies access, so Coppice tries only every %d minutes.",
                DENIED_PAUSE.toMinutes())
            .withRemedy("Check the user name and the password."));
    for (long left = DENIED_PAUSE.dividedBy(PAUSE); left > 0 && !isStopped.getAsBoolean(); left--) {
      Thread.sleep(PAUSE);
    }
  }

  /**
   * Opens the source once, and predicts its frames until it ends. Returns what went wrong, if
   * anything.
   */
  private Optional<String> watch(Writer rows, Duration silence, BooleanSupplier isStopped)
      throws IOException, InterruptedException {
    String scaling =
        trained().isPresent() && options.needsOnlyInput()
            ? Ffmpeg.fitting(trained().get().imageInput())
            : picture.map(Ffmpeg::scaledTo).orElse(Ffmpeg.FULL_SIZE);
    LiveClock clock = new LiveClock(lastMillis + PAUSE.toMillis(), source.maxBacklogMillis());
    try (Ffmpeg video = new Ffmpeg(source, scaling)) {
      long before = frames;
      long heard = System.nanoTime();
      while (!video.hasEnded() && !isStopped.getAsBoolean()) {
        Optional<Timed> next = video.poll();
        if (next.isPresent()) {
          Frame frame = next.get().frame();
          if (regions.containsKey(WHOLE)) {
            noteCutOff(video.proportions().orElse((double) frame.width() / frame.height()));
          }
          boolean isReplayed = source.isPlaylist() && !recent.add(frame) && frames == before;
          if (!isReplayed && advance(clock, next.get().millis(), heard)) {
            answer(frame);
            rows.flush();
          }
          heard = System.nanoTime();
          if (heard - collectedAt > COLLECTION.toNanos()) {
            System.gc();
            collectedAt = heard;
          }
        } else if (source.isLive() && System.nanoTime() - heard > silence.toNanos()) {
          return Optional.of("silent for " + silence.toSeconds() + " s");
        }
      }
      return video.complaint();
    }
  }

  /**
   * Counts a frame, and advances the clocks to it. Returns false if the frame must be skipped to
   * keep up.
   */
  private boolean advance(LiveClock clock, long stamp, long idleSinceNanos) {
    frames++;
    if (!source.isLive()) {
      lastMillis = stamp;
      shownMillis = stamp;
      return true;
    }
    long now = System.currentTimeMillis();
    clock.next(stamp, now - (System.nanoTime() - idleSinceNanos) / 1_000_000, now);
    lastMillis = clock.millis();
    shownMillis = clock.timeOfDay();
    if (clock.isBehind() || clock.isStarved()) {
      tell(clock.isBehind() ? TOO_SLOW : STARVED);
    }
    return !clock.isBehind();
  }

  private void ended(Optional<String> problem) {
    String why = problem.orElse("it has ended");
    if (frames == 0 && (!source.isLive() || REFUSED.matcher(why).find())) {
      throw UserError.badInput("--video: No frame can be read from %s (%s).", source.name(), why);
    }
    if (source.isLive() && outage.isEmpty()) {
      regions.values().forEach(RegionAnswer::forget);
      shownMillis = System.currentTimeMillis();
      show(new VideoEvent("no signal", "(no signal)"));
      counts.setFault(Optional.of("No signal from " + source.name() + "."));
    }
    if (source.isLive() && outage.add(why)) {
      err.println(
          Diagnostic.warning(
              "no-signal", "No signal from %s (%s). Coppice keeps trying.", source.name(), why));
    } else if (!source.isLive() && problem.isPresent()) {
      err.println(
          Diagnostic.warning(
              "damaged-frames",
              "Frames of %s may be missing or damaged (%s).",
              source.name(),
              why));
    }
  }

  private void answer(Frame frame) throws IOException {
    long start = System.nanoTime();
    if (picture.isEmpty()) {
      picture = Optional.of(frame.box());
      checkExcluded(frame.box());
    }
    if (counts.setFault(Optional.empty())) {
      outage.clear();
      err.printf("Receiving frames from %s.%n", source.name());
    }
    if (source.isLive() && current.isPresent() && current.get().refresh()) {
      objects.ifPresent(events -> events.use(current.get().model()));
    }
    List<Runnable> drawings = new ArrayList<>();
    for (String name : regions.keySet()) {
      Box box = options.regions().getOrDefault(name, frame.box());
      answerRegion(name, frame, box);
      drawings.add(() -> Painter.draw(frame, box, regions.get(name).caption(), 0));
    }
    for (TrackedObject object :
        objects.isEmpty()
            ? List.<TrackedObject>of()
            : objects.get().next(frame, lastMillis, this::show)) {
      Prediction vote = object.prediction();
      note(vote);
      Box box = object.box();
      answers.write(
          row(object.track(), null, box, vote.label(), ObjectEvents.probability(vote), vote));
      drawings.add(() -> Painter.draw(frame, box, ObjectEvents.caption(object), object.track()));
    }
    nanos[(int) (taken++ % nanos.length)] = (double) (System.nanoTime() - start);
    if (annotated.isPresent()) {
      drawings.forEach(Runnable::run); // only now, because the model must not see them
      annotated.get().write(frame, lastMillis);
    }
  }

  private void checkExcluded(Box frame) {
    for (Box area : options.excluded()) {
      if (area.overlap(frame) == 0 || area.contains(frame)) {
        throw UserError.badInput(
            "--exclude is %s; it must cover a part of the frame of %d x %d pixels.",
            area, frame.width(), frame.height());
      }
    }
  }

  private void answerRegion(String name, Frame frame, Box box) throws IOException {
    Model own = model().orElseThrow();
    Prediction prediction =
        name.equals(WHOLE)
            ? own.predict(frame)
            : UserError.reading("--region " + name, () -> own.predict(frame, box));
    note(prediction);
    RegionAnswer answer = regions.get(name);
    Object smoothed = answer.add(lastMillis, prediction, this::show);
    if (objects.isPresent()) {
      answers.write(row(null, name, box, smoothed, answer.probability(), prediction));
    } else {
      answers.write(name.equals(WHOLE) ? cells(smoothed) : cells(name, smoothed), prediction);
    }
  }

  private PredictionWriter writer(Writer rows, boolean isJson) throws IOException {
    List<String> titles = new ArrayList<>(List.of("frame", source.isLive() ? "time" : "seconds"));
    liveModel().ifPresent(_ -> titles.add("model"));
    if (objects.isPresent()) {
      titles.addAll(
          List.of("track", "left", "top", "right", "bottom", "class", "probability", "warning"));
    }
    if (!options.regions().isEmpty()) {
      titles.add("region");
    }
    if (objects.isPresent()) {
      return new PredictionWriter(rows, isJson, titles);
    }
    titles.add("smoothed");
    return new PredictionWriter(rows, isJson, titles, trained().orElseThrow().data());
  }

  /** An output row with {@code --objects}, for a tracked object or for a region. */
  private List<Object> row(
      Integer track,
      String region,
      Box box,
      Object label,
      Double probability,
      Prediction warnings) {
    List<Object> cells =
        cells(
            track,
            box.left(),
            box.top(),
            box.right(),
            box.bottom(),
            label,
            PredictionWriter.rounded(probability),
            PredictionWriter.warning(warnings),
            region);
    return cells.subList(0, cells.size() - (options.regions().isEmpty() ? 1 : 0));
  }

  /** The cells that begin every row (frame, time and perhaps model), followed by the given ones. */
  private List<Object> cells(Object... others) {
    List<Object> cells = new ArrayList<>(List.of(frames, when()));
    liveModel().ifPresent(cells::add);
    cells.addAll(Arrays.asList(others));
    return cells;
  }

  /**
   * The model's name for the output. Only a live source has this column, because only its model can
   * be reloaded.
   */
  private Optional<String> liveModel() {
    return source.isLive() ? current.map(CurrentModel::name) : Optional.empty();
  }

  private Object when() {
    return source.isLive() ? time(shownMillis) : BigDecimal.valueOf(shownMillis, 3);
  }

  private void show(VideoEvent event) {
    changes.printf("%s  %s%n", time(shownMillis), event.text());
    event
        .with(source.isLive() ? "time" : "seconds", when())
        .with("model", current.map(CurrentModel::name).orElse(null));
    try {
      events.write(event.fields());
    } catch (IOException e) {
      throw new UncheckedIOException(e);
    }
  }

  private void note(Prediction prediction) {
    counts.add(prediction);
    if (prediction.isDark()) {
      tell(
          Diagnostic.warning(
              "dark",
              "Some pictures are much darker than the training photos, so their answers may be wrong."));
    }
  }

  private void noteCutOff(double proportions) {
    double share = model().orElseThrow().cutOff(proportions);
    if (share > Regions.NEGLIGIBLE) {
      tell(
          Diagnostic.info(
              "%s Name another part with %s, or find what moves with --objects.",
              Regions.cutOff("each frame", share), Regions.EXAMPLE));
    }
  }

  private void tell(Diagnostic sentence) {
    Instant last = told.get(sentence);
    if (last == null || (sentence.isWarning() && last.plus(REMINDER).isBefore(Instant.now()))) {
      told.put(sentence, Instant.now());
      err.println(sentence);
    }
  }

  private String time(long millis) {
    return source.isLive()
        ? CLOCK.format(Instant.ofEpochMilli(millis))
        : String.format(
            Locale.ROOT,
            "%d:%02d:%06.3f",
            millis / 3_600_000,
            millis / 60_000 % 60,
            millis % 60_000 / 1e3);
  }

  private void summarise(double seconds) {
    err.printf(
        "Frames: %s in %s s, %s of them skipped.",
        Figures.count(frames), Figures.decimals(seconds, 1), Figures.count(frames - taken));
    if (taken >= nanos.length) {
      err.printf(
          " Without decoding, the model could take %s per second.",
          Figures.count(Math.round(1e9 / Numbers.median(nanos))));
    }
    err.println();
    objects.ifPresent(events -> events.summary().forEach(err::println));
  }

  @Override
  public void close() throws IOException {
    if (annotated.isPresent()) {
      annotated.get().close();
    }
  }
}
