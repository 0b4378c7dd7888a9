package io.coppice.learning.predict;

import io.coppice.learning.data.DataFormatException;
import io.coppice.learning.data.image.Box;
import io.coppice.learning.data.image.Frame;
import io.coppice.learning.data.image.Images;
import io.coppice.learning.export.Thresholds;
import io.coppice.learning.motion.Motion;
import io.coppice.learning.motion.Track;
import io.coppice.learning.motion.Tracks;
import io.coppice.learning.predict.TrackedObject.State;
import java.util.ArrayList;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import org.jspecify.annotations.Nullable;

/**
 * Finds, follows and names what moves in front of one fixed camera.
 *
 * <pre>{@code
 * ObjectTracker tracker = new ObjectTracker(model);
 * for (TrackedObject object : tracker.next(new Frame(1280, 720, rgb), millis)) { ... }
 * }</pre>
 *
 * <p>Not thread-safe. Its memory does not grow with the length of the video.
 */
public final class ObjectTracker {

  private static final Prediction UNNAMED = Prediction.none("no-model", "no model");

  /** A new track is named in each frame. After so many votes, now and then is enough. */
  private static final int FIRST_VOTES = 3;

  private static final long VOTE_MILLIS = 200;

  /** The weight of a vote while the object is at the edge of the picture, and may be cut off. */
  private static final double CUT_OFF = 0.05;

  private @Nullable Model model;
  private final Tracks tracks = new Tracks();
  private final Map<Track, Named> named = new LinkedHashMap<>();
  private @Nullable Motion motion;
  private @Nullable Box picture;
  private long lastMillis;
  private boolean isBlind;

  private static final class Named {
    final Votes votes = new Votes();
    long votedAt;
    boolean hasAppeared;
  }

  /**
   * @param model names the objects; the caller closes it
   * @throws DataFormatException unless it takes images and predicts classes
   */
  public ObjectTracker(Model model) {
    use(model);
  }

  /**
   * Names objects with another model from the next frame on. Tracks keep their numbers and votes.
   *
   * @throws DataFormatException unless it takes images and predicts classes
   */
  public void use(Model other) {
    other.checkNamesImages();
    model = other;
  }

  /** Follows objects without naming them, such as to collect the first {@link TrackCrops}. */
  public ObjectTracker() {
    this.model = null;
  }

  /**
   * Takes the next frame. The first one is taken for the background, also after a change of size.
   *
   * @param millis the frame's time, from any start
   * @return the objects in this frame, and those that have just left
   */
  public List<TrackedObject> next(Frame frame, long millis) {
    List<TrackedObject> objects = new ArrayList<>();
    if (motion == null || !frame.box().equals(picture)) {
      objects.addAll(end());
      picture = frame.box();
      motion = new Motion(picture);
    }
    Optional<List<Box>> found = motion.find(frame, Math.clamp(millis - lastMillis, 5, 1000) / 1e3f);
    lastMillis = millis;
    isBlind = found.isEmpty();
    int step = motion.step();
    List<Track> present = tracks.follow(found.orElse(List.of()), millis, frame.box(), step);
    objects.addAll(
        leave(named.keySet().stream().filter(track -> !present.contains(track)).toList()));
    present.stream()
        .filter(Track::isSeen)
        .forEach(track -> objects.add(name(track, frame, millis, step)));
    return objects;
  }

  private TrackedObject name(Track track, Frame frame, long millis, int step) {
    Named own = named.computeIfAbsent(track, _ -> new Named());
    int count = own.votes.count();
    boolean isDue = count < FIRST_VOTES || Math.abs(millis - own.votedAt) >= VOTE_MILLIS;
    if (count == 0 || (isDue && track.isAlone())) {
      Box box = track.box();
      // A near object shows more than a distant one.
      own.votes.add(
          model == null ? UNNAMED : model.predictObject(frame, box, step),
          Math.sqrt(box.area()) * (box.touches(frame.box()) ? CUT_OFF : 1),
          model == null ? Thresholds.NONE : model.thresholds());
      own.votedAt = millis;
    }
    Prediction vote = own.votes.result();
    State state =
        own.hasAppeared
            ? State.MOVES
            : Images.BACKGROUND.equals(vote.label()) ? State.IGNORED : State.APPEARS;
    own.hasAppeared = state != State.IGNORED;
    return new TrackedObject(track.number(), state, track.box(), vote);
  }

  /**
   * Lets all objects leave, and forgets the background. Call it when the video ends or breaks off.
   * Frames may follow, and tracks then get new numbers.
   */
  public List<TrackedObject> end() {
    tracks.clear();
    motion = null;
    return leave(List.copyOf(named.keySet()));
  }

  private List<TrackedObject> leave(List<Track> gone) {
    List<TrackedObject> objects = new ArrayList<>();
    for (Track track : gone) {
      Named own = named.remove(track);
      if (own.hasAppeared) {
        objects.add(
            new TrackedObject(track.number(), State.LEAVES, track.box(), own.votes.result()));
      }
    }
    return objects;
  }

  /** Whether the last frame was black, or had mostly changed, so that nothing could be found. */
  public boolean isBlind() {
    return isBlind;
  }
}
