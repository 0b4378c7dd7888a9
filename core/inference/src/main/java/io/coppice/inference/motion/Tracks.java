package io.coppice.inference.motion;

import io.coppice.data.image.Box;
import java.util.ArrayList;
import java.util.Comparator;
import java.util.HashSet;
import java.util.List;
import java.util.Set;

/** Links the boxes of successive frames by their overlap, as SORT does (Bewley et al., 2016). */
public final class Tracks {

  /** An object may be hidden for this long, such as behind a pole. */
  private static final long HIDDEN_MILLIS = 700;

  /** Objects that touch for longer count as one. */
  private static final long TOUCHING_MILLIS = 10_000;

  private record Pair(Track track, Box box, double score) {}

  private final List<Track> tracks = new ArrayList<>();
  private int count;

  /**
   * Takes the boxes of the next frame.
   *
   * @param step pixels by which a box may be off
   * @return the objects that have not left, oldest first
   */
  public List<Track> follow(List<Blob> blobs, long millis, Box picture, int step) {
    List<Box> found = blobs.stream().map(Blob::box).toList();
    tracks.removeIf(Track::isParked);
    List<Pair> pairs = new ArrayList<>();
    for (Track track : tracks) {
      track.box = null;
      track.isAlone = true;
      Box expected = track.expected(millis);
      // Otherwise it would take the next object that enters there.
      if (4 * expected.overlap(picture) >= expected.area()) {
        found.forEach(box -> pairs.add(new Pair(track, box, score(track, expected, box))));
      }
    }
    pairs.removeIf(pair -> pair.score <= 0);
    pairs.sort(
        Comparator.comparing((Pair pair) -> pair.track.number == 0)
            .thenComparing(pair -> -pair.score));
    Set<Box> taken = new HashSet<>();
    for (Pair pair : pairs) {
      if (pair.track.box == null && taken.add(pair.box)) {
        pair.track.box = pair.box;
        pair.track.hasOutline = blobs.contains(new Blob(pair.box, true));
      }
    }
    tracks.forEach(track -> keepIfTouching(track, millis));
    for (Track track : tracks) {
      if (track.isSeen() && track.isAlone) {
        track.moveTo(track.box, millis);
      }
    }
    tracks.removeIf(
        track ->
            !track.isSeen()
                && (track.number == 0 || Math.abs(millis - track.seenAt) > HIDDEN_MILLIS));
    found.stream()
        .filter(box -> !taken.contains(box))
        .forEach(box -> tracks.add(new Track(box, millis)));
    for (Track track : tracks) {
      if (track.number == 0 && track.confirm(picture, step) && !isPiece(track)) {
        track.number = ++count;
      }
    }
    return tracks.stream().filter(track -> track.number > 0).toList();
  }

  /** Whether it lies mostly inside an object's box, as a hand does. */
  private boolean isPiece(Track track) {
    return tracks.stream()
        .anyMatch(
            other -> other.number > 0 && 2 * other.box().overlap(track.box) > track.box.area());
  }

  /** Ends all tracks. Numbers continue. */
  public void clear() {
    tracks.clear();
  }

  /** Above 1 for boxes that overlap. A small, fast object may only be near its expected place. */
  private static double score(Track track, Box expected, Box found) {
    double overlap = expected.overlap(found);
    if (overlap > 0) {
      return 1 + overlap / (expected.area() + found.area() - overlap);
    }
    double ratio = found.area() / expected.area();
    if (ratio > 2 && track.number > 0) {
      // The last piece of an object vanishes behind a pole, and the rest is on the other side.
      return 1 - Track.distance(expected, found) / found.longerSide();
    }
    return ratio < 0.5 || ratio > 2
        ? 0
        : 1 - Track.distance(expected, found) / (2 * expected.longerSide());
  }

  /** Two objects in one box keep their speeds, so that each finds its own box afterwards. */
  private void keepIfTouching(Track hidden, long millis) {
    if (hidden.isSeen()
        || hidden.number == 0
        || Math.abs(millis - hidden.aloneAt()) > TOUCHING_MILLIS) {
      return;
    }
    Box expected = hidden.expected(millis);
    for (Track other : tracks) {
      if (other.isSeen() && 2 * other.box.overlap(expected) > expected.area()) {
        other.isAlone = false;
        other.seenAt = millis;
        hidden.seenAt = millis;
      }
    }
  }
}
