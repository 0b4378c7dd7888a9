package io.coppice.console.predict;

import static io.coppice.console.predict.AnswerWriter.cell;
import static io.coppice.run.user.Figures.count;
import static io.coppice.run.user.Figures.decimals;

import io.coppice.console.common.LoggedModel;
import io.coppice.console.predict.Frames.Frame;
import io.coppice.learning.data.DataFormatException;
import io.coppice.learning.engine.KernelPolicy;
import io.coppice.learning.export.CompactModel;
import io.coppice.learning.export.SavedModel;
import io.coppice.learning.export.SavedModel.Answer;
import io.coppice.learning.export.TrainedModel;
import io.coppice.run.user.PlainText;
import io.coppice.run.user.TextTable;
import io.coppice.run.user.UserError;
import java.io.IOException;
import java.io.PrintWriter;
import java.io.Writer;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.Arrays;
import java.util.Optional;

/**
 * Says what images show while they arrive, and how many a dense and a pruned model can take per
 * second.
 */
public final class FramePrediction {

  public static final Duration USUAL_WARM_UP = Duration.ofSeconds(1);

  /** A person can read so many rows at once, and then one per pause. */
  private static final int FIRST_ROWS = 20;

  private static final long PAUSE_NANOS = 1_000_000_000L;

  private static final String ROW = "%-24s  %-20s  %11s%n";

  private final TrainedModel model;
  private final PrintWriter out;
  private final Duration warmUp;

  private final Pace reading = new Pace();
  private final Pace dense = new Pace();
  private final Pace pruned = new Pace();
  private int unusable;
  private String problem = "";
  private long rowAt;

  /** The time that something usually takes: the median of the last frames. */
  private static final class Pace {
    private final long[] nanos = new long[1000];
    private int frames;

    void add(long start) {
      nanos[Math.floorMod(frames++, nanos.length)] = System.nanoTime() - start;
    }

    double millis() {
      long[] sorted = Arrays.copyOf(nanos, Math.min(frames, nanos.length));
      Arrays.sort(sorted);
      return sorted[sorted.length / 2] / 1e6;
    }
  }

  /**
   * @param out receives the answers
   * @param warmUp time before the first image, for the just-in-time compiler
   */
  public FramePrediction(TrainedModel model, PrintWriter out, Duration warmUp) {
    this.model = model;
    this.out = out;
    this.warmUp = warmUp;
  }

  /**
   * Predicts until the frames end.
   *
   * @param source a folder of images, or {@code -} for JPEG images on standard input
   * @param most number of frames after which to stop
   * @param predictions a file for all answers
   * @throws UserError if the model does not take images, or there are none
   */
  public void run(String source, int most, Optional<Path> predictions) {
    boolean isStream = source.equals("-");
    Frames frames = isStream ? Frames.ofStream(System.in) : Frames.ofFolder(Path.of(source));
    try (SavedModel full = new SavedModel(model, KernelPolicy.DENSE);
        SavedModel small = new SavedModel(CompactModel.of(model), KernelPolicy.USUAL);
        Writer file =
            predictions.isPresent()
                ? Files.newBufferedWriter(predictions.get())
                : Writer.nullWriter()) {
      warmUp(full, small);
      file.write("picture,answer,probability\n");
      Optional<Frame> next = frames.next();
      while (next.isPresent() && reading.frames < most) {
        answer(next.get(), full, small, file);
        next = frames.next();
      }
    } catch (DataFormatException e) {
      throw UserError.badInput(e, e.getMessage());
    } catch (IOException e) {
      throw UserError.failed(e, "The frames cannot be processed: " + e.getMessage());
    }
    if (reading.frames == 0) {
      throw UserError.badInput(
          isStream
              ? "--frames: Standard input has no JPEG images"
                  + reason()
                  + "; 'ffmpeg -i VIDEO -f mjpeg -' writes them."
              : "--frames: " + source + " has no images" + reason() + ".");
    }
    printPace();
  }

  private void warmUp(SavedModel full, SavedModel small) {
    float[] nothing = new float[full.input().shape().size()];
    long end = System.nanoTime() + warmUp.toNanos();
    while (System.nanoTime() < end) {
      full.predict(nothing);
      small.predict(nothing);
    }
  }

  private void answer(Frame frame, SavedModel full, SavedModel small, Writer file)
      throws IOException {
    long start = System.nanoTime();
    float[] values;
    try {
      values = small.input().read(frame.name(), frame.file());
    } catch (DataFormatException e) { // a camera sends a broken one now and then
      unusable++;
      problem = e.getMessage();
      return;
    }
    reading.add(start);
    if (reading.frames == 1) {
      out.println(LoggedModel.sentence(model));
      out.printf("%n" + ROW, "picture", "answer", "probability");
    }
    start = System.nanoTime();
    full.predict(values);
    dense.add(start);
    start = System.nanoTime();
    Answer answer = small.predict(values);
    pruned.add(start);

    String probability =
        answer.probability().isPresent() ? decimals(answer.probability().getAsDouble(), 4) : "";
    file.write(String.join(",", cell(frame.name()), cell(answer.name()), probability) + "\n");
    if (reading.frames <= FIRST_ROWS || System.nanoTime() - rowAt > PAUSE_NANOS) {
      out.printf(ROW, PlainText.line(frame.name()), PlainText.line(answer.name()), probability);
      file.flush();
      rowAt = System.nanoTime();
    }
  }

  private String reason() {
    return unusable == 0 ? "" : ": " + problem.replaceFirst("\\.$", "");
  }

  private void printPace() {
    out.printf("%n%s images.", count(reading.frames));
    if (unusable > 0) {
      out.printf(" Left out: %s more. %s", count(unusable), problem);
    }
    out.printf("%n%n");
    TextTable table = new TextTable(1, "model", "ms per frame", "frames/s", "with decoding");
    row(table, "dense", dense);
    row(table, "pruned", pruned);
    table.print(out);
    out.printf(
        "%nDecoding an image takes %s ms. All on one thread.%n", decimals(reading.millis(), 2));
  }

  private void row(TextTable table, String name, Pace pace) {
    table.row(
        name,
        decimals(pace.millis(), 3),
        count(Math.round(1000 / pace.millis())),
        count(Math.round(1000 / (pace.millis() + reading.millis()))));
  }
}
