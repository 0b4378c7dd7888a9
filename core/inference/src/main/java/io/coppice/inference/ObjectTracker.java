package io.coppice.inference;

import io.coppice.common.user.DataFormatException;
import io.coppice.data.image.Box;
import io.coppice.data.image.Frame;
import io.coppice.data.image.Images;
import io.coppice.inference.TrackedObject.State;
import io.coppice.inference.motion.Blob;
import io.coppice.inference.motion.Motion;
import io.coppice.inference.motion.Track;
import io.coppice.inference.motion.Tracks;
import io.coppice.learning.export.Thresholds;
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

  /** The time between two votes on a track. Until its name is steady, a third of that. */
  private static final long VOTE_MILLIS = 200;

  private @Nullable Model model;
  private final Tracks tracks = new Tracks();
  private final Map<Track, Named> named = new LinkedHashMap<>();
  private @Nullable Motion motion;
  private @Nullable Box picture;
  private List<Box> excluded = List.of();
  private long lastMillis;
  private boolean isBlind;

  private static final class Named {
    final Votes votes = new Votes();
    long votedAt;

    /** Its last steady name; null until it has appeared. */
    @Nullable Prediction name;

    boolean isBackground() {
      return Images.BACKGROUND.equals(votes.result().label());
    }
  }

  /**
   * Creates a tracker that has seen no frame yet.
   *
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
   * Ignores all changes in some areas from the next frame on, such as a clock or a tree.
   *
   * @param areas in pixels; they replace earlier ones, and may reach beyond the frame
   */
  public void exclude(List<Box> areas) {
    excluded = List.copyOf(areas);
  }

  /**
   * Takes the next frame. The first one is taken for the background, also after a change of size.
   *
   * @param millis the frame's time in milliseconds, from any start
   * @return the objects in this frame, and those that have just left. A fast object may appear and
   *     leave in the same list
   * @throws IllegalStateException if the model is needed, but closed
   */
  public List<TrackedObject> next(Frame frame, long millis) {
    List<TrackedObject> objects = new ArrayList<>();
    if (motion == null || !frame.box().equals(picture)) {
      objects.addAll(end());
      picture = frame.box();
      motion = new Motion(picture);
    }
    // A patch of light has no outline. The background learns it, and so its track ends.
    List<Box> kept = named.keySet().stream().filter(Track::hasOutline).map(Track::box).toList();
    float seconds = Math.clamp(millis - lastMillis, 5, 1000) / 1e3f;
    Optional<List<Blob>> found = motion.find(frame, seconds, kept, excluded);
    lastMillis = millis;
    isBlind = found.isEmpty();
    int step = motion.step();
    List<Track> present = tracks.follow(found.orElse(List.of()), millis, frame.box(), step);
    present.stream().filter(Track::isParked).map(Track::box).forEach(motion::absorb);
    objects.addAll(
        leave(named.keySet().stream().filter(track -> !present.contains(track)).toList()));
    present.stream()
        .filter(Track::isSeen)
        .forEach(track -> objects.add(name(track, frame, millis, step)));
    return objects;
  }

  private TrackedObject name(Track track, Frame frame, long millis, int step) {
    Named own = named.computeIfAbsent(track, _ -> new Named());
    boolean isDue = Math.abs(millis - own.votedAt) >= VOTE_MILLIS / (own.votes.isSteady() ? 1 : 3);
    Box box = track.box();
    if (own.votes.count() == 0 || (isDue && (track.isAlone() || own.name == null))) {
      own.votes.add(
          model == null ? UNNAMED : model.predictObject(frame, box, step),
          Math.sqrt(box.area()),
          box.touches(frame.box()),
          model == null ? Thresholds.NONE : model.thresholds());
      own.votedAt = millis;
    }
    State state = own.name == null ? State.APPEARS : State.MOVES;
    if (model == null || (own.votes.isSteady() && !own.isBackground())) {
      own.name = own.votes.result();
    }
    return own.name == null
        ? new TrackedObject(track.number(), State.IGNORED, box, own.votes.result())
        : new TrackedObject(track.number(), state, box, own.name);
  }

  /**
   * Lets all objects leave, and forgets the background. Call it when the video ends or breaks off.
   * Frames may follow, and tracks then get new numbers.
   *
   * @return an object that {@code LEAVES} for each track that has appeared. A fast one may first
   *     appear in this list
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
      if (own.name == null && own.votes.isConfirmed() && !own.isBackground()) {
        own.name = own.votes.result(); // it was too fast for more votes
        objects.add(new TrackedObject(track.number(), State.APPEARS, track.box(), own.name));
      }
      if (own.name != null) {
        objects.add(new TrackedObject(track.number(), State.LEAVES, track.box(), own.name));
      }
    }
    return objects;
  }

  /** Whether the last frame was black, or had mostly changed, so that nothing could be found. */
  public boolean isBlind() {
    return isBlind;
  }
}
