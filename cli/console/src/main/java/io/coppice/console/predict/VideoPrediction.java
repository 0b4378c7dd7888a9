package io.coppice.console.predict;

import io.coppice.console.predict.Ffmpeg.Frame;
import io.coppice.learning.data.DataSpec;
import io.coppice.learning.data.Moments;
import io.coppice.learning.data.Notation;
import io.coppice.learning.data.image.ImageInput;
import io.coppice.learning.export.TrainedModel;
import io.coppice.learning.predict.Model;
import io.coppice.learning.predict.Prediction;
import io.coppice.run.user.Figures;
import io.coppice.run.user.PlainText;
import io.coppice.run.user.UserError;
import java.io.IOException;
import java.io.PrintWriter;
import java.io.Writer;
import java.math.BigDecimal;
import java.time.Duration;
import java.time.Instant;
import java.time.ZoneId;
import java.time.format.DateTimeFormatter;
import java.util.Arrays;
import java.util.List;
import java.util.Locale;
import java.util.Optional;
import java.util.function.BooleanSupplier;

/** Answers the frames of a video while they arrive, and says when the answer changes. */
public final class VideoPrediction implements AutoCloseable {
  /** Opening a stream takes up to 5 s, and the next key frame may take as long. */
  public static final Duration SILENCE = Duration.ofSeconds(15);

  private static final Duration PAUSE = Duration.ofSeconds(1);
  private static final DateTimeFormatter CLOCK =
      DateTimeFormatter.ofPattern("uuuu-MM-dd'T'HH:mm:ss.SSSXXX").withZone(ZoneId.systemDefault());

  private final DataSpec data;
  private final VideoSource source;
  private final ImageInput input;
  private final Model model;
  private final PrintWriter changes;
  private final PrintWriter err;
  private final Smoothing smoothing = new Smoothing();

  /** What the last frames took. The first ones wait for the compiler. */
  private final long[] nanos = new long[100];

  private long frames;
  private long taken;

  /** Null while there is no signal. */
  private String shown;

  private long shownAt;

  /**
   * @param changes gets a line whenever the smoothed answer changes
   * @param err gets warnings and the summary
   * @throws UserError if the model does not take images
   */
  public VideoPrediction(
      TrainedModel model, VideoSource source, PrintWriter changes, PrintWriter err) {
    this.data = model.data();
    this.source = source;
    this.input = UserError.reading("--video", model::imageInput);
    this.model = new Model(model);
    this.changes = changes;
    this.err = err;
  }

  /**
   * Predicts until a file ends or the user stops. A live source is opened again and again.
   *
   * @param rows gets the answer to every frame at once, as CSV or JSON lines
   * @param silence after which a live source counts as broken
   * @throws UserError if ffmpeg is missing, or the source does not give a first frame
   */
  public void run(Writer rows, boolean isJson, Duration silence, BooleanSupplier isStopped)
      throws IOException, InterruptedException {
    AnswerWriter writer =
        new AnswerWriter(
            rows, isJson, List.of("frame", source.isLive() ? "time" : "seconds", "smoothed"), data);
    long start = System.nanoTime();
    do {
      Optional<String> problem = watch(writer, rows, silence, isStopped);
      if (source.isLive() || problem.isPresent()) {
        Thread.sleep(PAUSE); // Ctrl-C may reach ffmpeg before us
      }
      if (!isStopped.getAsBoolean()) {
        ended(problem);
      }
    } while (source.isLive() && !isStopped.getAsBoolean());
    summarise((System.nanoTime() - start) / 1e9);
  }

  /** Opens the source once, and returns what went wrong. */
  private Optional<String> watch(
      AnswerWriter writer, Writer rows, Duration silence, BooleanSupplier isStopped)
      throws IOException, InterruptedException {
    try (Ffmpeg video = new Ffmpeg(source, input)) {
      long before = frames;
      long heard = System.nanoTime();
      while (!video.hasEnded() && !isStopped.getAsBoolean()) {
        Optional<Frame> frame = video.poll();
        if (frame.isPresent()) {
          frames = before + frame.get().number();
          answer(frame.get(), writer);
          rows.flush();
          heard = System.nanoTime();
        } else if (source.isLive() && System.nanoTime() - heard > silence.toNanos()) {
          return Optional.of("silent for " + silence.toSeconds() + " s");
        }
      }
      return video.complaint();
    }
  }

  private void ended(Optional<String> problem) {
    String why = problem.orElse("it has ended");
    if (frames == 0) {
      throw UserError.badInput("--video: No frame can be read from %s (%s).", source.name(), why);
    }
    if (source.isLive() && shown != null) {
      shown = null;
      changes.printf("%s  (no signal)%n", time(System.currentTimeMillis()));
      err.printf("Lost %s (%s). Opening it again until it is back.%n", source.name(), why);
    } else if (!source.isLive() && problem.isPresent()) {
      err.printf("Warning: Frames of %s may be missing or damaged (%s).%n", source.name(), why);
    }
  }

  private void answer(Frame frame, AnswerWriter writer) throws IOException {
    long start = System.nanoTime();
    Prediction prediction = model.predictFrame(frame.rgb());
    nanos[(int) (taken++ % nanos.length)] = System.nanoTime() - start;
    Object smoothed = smooth(frame.millis(), prediction);
    Object when = source.isLive() ? time(frame.millis()) : BigDecimal.valueOf(frame.millis(), 3);
    writer.write(Arrays.asList(frames, when, smoothed), prediction);
  }

  /** Shows and returns the smoothed answer: a class, a number, or null for none. */
  private Object smooth(long millis, Prediction prediction) {
    Prediction winner = smoothing.add(millis, prediction);
    if (!winner.isAnswered()) {
      show(millis, "(no answer)", "");
      return null;
    }
    if (data.target().isEmpty()) {
      show(millis, winner.label(), "  " + Figures.decimals(smoothing.mean(), 2));
      return winner.label();
    }
    // A number changes with nearly every frame.
    if (shown == null || Math.abs(millis - shownAt) >= PAUSE.toMillis()) {
      show(millis, Notation.plain(Moments.rounded(smoothing.mean(), 3)), "");
    }
    return (float) smoothing.mean();
  }

  private void show(long millis, String answer, String probability) {
    if (!answer.equals(shown)) {
      changes.printf("%s  %s%s%n", time(millis), PlainText.line(answer), probability);
      shown = answer;
      shownAt = millis;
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
      long[] sorted = Arrays.stream(nanos).sorted().toArray();
      err.printf(
          " Without decoding, the model could take %s per second.",
          Figures.count(Math.round(1e9 / sorted[sorted.length / 2])));
    }
    err.println();
  }

  @Override
  public void close() {
    model.close();
  }
}
