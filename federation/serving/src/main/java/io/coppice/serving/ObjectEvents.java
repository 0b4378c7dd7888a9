package io.coppice.serving;

import io.coppice.common.Figures;
import io.coppice.common.PlainText;
import io.coppice.data.image.Box;
import io.coppice.data.image.Frame;
import io.coppice.inference.Model;
import io.coppice.inference.ObjectTracker;
import io.coppice.inference.Prediction;
import io.coppice.inference.TrackCrops;
import io.coppice.inference.TrackedObject;
import io.coppice.inference.TrackedObject.State;
import java.io.IOException;
import java.util.ArrayList;
import java.util.BitSet;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.Optional;
import java.util.function.Consumer;

/** Reports when tracked objects appear, change their class and leave, and saves their crops. */
final class ObjectEvents {

  /** After this time without a usable picture, the user is told. */
  private static final long BLIND_MILLIS = 1000;

  private final ObjectTracker tracker;
  private final Optional<TrackCrops> crops;

  /** The class that was last reported, by track number. */
  private final Map<Integer, String> shown = new HashMap<>();

  private final BitSet ignored = new BitSet();
  private long appeared;
  private long blindFrames;
  private Long blindSince;
  private boolean isBlindShown;

  ObjectEvents(ObjectTracker tracker, Optional<TrackCrops> crops) {
    this.tracker = tracker;
    this.crops = crops;
  }

  void use(Model model) {
    tracker.use(model);
  }

  /**
   * Tracks the objects in the next frame, and reports changes to {@code events}. Returns the
   * visible objects, without those classified as background.
   */
  List<TrackedObject> next(Frame frame, long millis, Consumer<VideoEvent> events)
      throws IOException {
    List<TrackedObject> objects = tracker.next(frame, millis);
    if (crops.isPresent()) {
      crops.get().add(frame, millis, objects);
    }
    objects.forEach(object -> tell(object, events));
    blindFrames += tracker.isBlind() ? 1 : 0;
    blindSince = tracker.isBlind() ? Objects.requireNonNullElse(blindSince, millis) : null;
    boolean isBlind = blindSince != null && millis - blindSince >= BLIND_MILLIS;
    if (isBlind != isBlindShown) {
      events.accept(
          isBlind
              ? new VideoEvent("no picture", "(no answer: the picture is black, or keeps changing)")
              : new VideoEvent("picture", "(the picture is back)"));
      isBlindShown = isBlind;
    }
    return objects.stream()
        .filter(object -> object.state() == State.APPEARS || object.state() == State.MOVES)
        .toList();
  }

  private void tell(TrackedObject object, Consumer<VideoEvent> events) {
    ignored.set(object.track(), object.state() == State.IGNORED);
    String label = object.prediction().label();
    String what =
        switch (object.state()) {
          case APPEARS -> "appears";
          case LEAVES -> "leaves";
          case MOVES -> Objects.equals(label, shown.get(object.track())) ? "" : "is now";
          case IGNORED -> "";
        };
    if (what.isEmpty()) {
      return;
    }
    appeared += object.state() == State.APPEARS ? 1 : 0;
    shown.compute(object.track(), (_, _) -> object.state() == State.LEAVES ? null : label);
    Box box = object.box();
    String text =
        "track %d %s  %sat %s"
            .formatted(object.track(), what, name(object.prediction(), "  "), box);
    events.accept(
        new VideoEvent(object.state() == State.MOVES ? "changes" : what, text)
            .with("track", object.track())
            .with("class", label)
            .with("probability", PredictionWriter.rounded(probability(object.prediction())))
            .with("box", List.of(box.left(), box.top(), box.right(), box.bottom())));
  }

  static String caption(TrackedObject object) {
    return (object.track() + " " + name(object.prediction(), " ")).strip();
  }

  /** Class and probability as text, each followed by the separator. A missing one is left out. */
  private static String name(Prediction prediction, String separator) {
    Double probability = probability(prediction);
    return (prediction.label() == null ? "" : PlainText.line(prediction.label()) + separator)
        + (probability == null ? "" : Figures.decimals(probability, 2) + separator);
  }

  static Double probability(Prediction prediction) {
    return prediction.isUnknown() ? null : prediction.probabilities().get(prediction.label());
  }

  /** Reports all tracked objects as leaving, because the video has ended or broken off. */
  void end(Consumer<VideoEvent> events) throws IOException {
    tracker.end().forEach(object -> tell(object, events));
    if (crops.isPresent()) {
      crops.get().close();
    }
  }

  List<String> summary() {
    List<String> sentences = new ArrayList<>(List.of("Objects: " + Figures.count(appeared) + "."));
    if (!ignored.isEmpty()) {
      sentences.add(
          "Left out: %s that the model took for background, or gave no steady name."
              .formatted(Figures.count(ignored.cardinality(), "track")));
    }
    if (blindFrames > 0) {
      sentences.add(
          "Skipped %s in which the picture was black, or had mostly changed."
              .formatted(Figures.count(blindFrames, "frame")));
    }
    crops.ifPresent(
        saved ->
            sentences.add(
                "Saved the crops of %s. Move wrong and unsorted ones into the folder of their class, and check the folder 'background'."
                    .formatted(Figures.count(saved.saved(), "new track"))));
    return sentences;
  }
}
