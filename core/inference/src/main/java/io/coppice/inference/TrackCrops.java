package io.coppice.inference;

import io.coppice.common.random.SplitMix64;
import io.coppice.data.image.Box;
import io.coppice.data.image.Frame;
import io.coppice.data.image.Images;
import io.coppice.inference.TrackedObject.State;
import java.awt.image.BufferedImage;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.StandardCopyOption;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.regex.MatchResult;
import java.util.stream.Collectors;
import java.util.stream.IntStream;
import java.util.stream.Stream;
import javax.imageio.ImageIO;
import org.jspecify.annotations.Nullable;

/**
 * Saves up to five crops of each track as training data, in a folder for each class. Tracks without
 * a class go to {@code unsorted}, and one crop beside each track to {@code background}.
 *
 * <p>A track that the folder already has is not saved again, so corrections stay. Not thread-safe.
 */
public final class TrackCrops implements AutoCloseable {

  private static final int MAX = 5;
  private static final int SIDE = 128;

  /** Ignored tracks never leave. Others have left by then. */
  private static final long GONE_MILLIS = 15_000;

  private final Path folder;
  private final Set<String> present;
  private final Map<Integer, Crops> open = new HashMap<>();
  private long saved;

  private static final class Crops {
    final String name;
    final List<BufferedImage> images = new ArrayList<>();
    @Nullable BufferedImage background;
    String className = Images.UNSORTED;

    /** The areas of its largest box, and of the last one inside the picture; 0 without one. */
    double largest;

    double whole;
    long seenAt;
    long frames;
    long stride = 1;

    Crops(String name) {
      this.name = name;
    }
  }

  /**
   * Opens a folder for crops, which are PNG files of 128 x 128 pixels.
   *
   * @param folder is created if it is missing
   * @throws IOException if that fails, or it cannot be read
   */
  public TrackCrops(Path folder) throws IOException {
    this.folder = Files.createDirectories(folder);
    try (Stream<Path> files = Files.walk(folder.toRealPath())) {
      present =
          files
              .flatMap(file -> Images.TRACK.matcher(String.valueOf(file.getFileName())).results())
              .map(MatchResult::group)
              .collect(Collectors.toSet());
    }
  }

  /**
   * Takes what {@link ObjectTracker#next} has returned for a frame. A track is saved once it has
   * been gone for 15 seconds, or by {@link #close}.
   *
   * @param millis the frame's time, as the tracker got it
   * @throws IOException if a crop cannot be written
   */
  public void add(Frame frame, long millis, List<TrackedObject> objects) throws IOException {
    for (TrackedObject object : objects) {
      // A fast object appears as it leaves, when the frame no longer shows it.
      if (objects.stream()
          .noneMatch(other -> other.track() == object.track() && other.state() == State.LEAVES)) {
        Crops crops = open.computeIfAbsent(object.track(), _ -> new Crops(name(object, frame)));
        crops.seenAt = millis;
        crops.className = folderOf(object.prediction());
        keep(crops, frame, object.box(), objects);
      }
    }
    for (int track : List.copyOf(open.keySet())) {
      if (Math.abs(millis - open.get(track).seenAt) > GONE_MILLIS) {
        save(open.remove(track));
      }
    }
  }

  /** Other videos have the same track numbers, but other pixels. */
  private static String name(TrackedObject object, Frame frame) {
    return "track-%d-%08x".formatted(object.track(), Arrays.hashCode(frame.rgb()));
  }

  /** A class comes from the model's file, and must not lead out of the folder. */
  private static String folderOf(Prediction prediction) {
    return prediction.label() == null || prediction.isUnknown()
        ? Images.UNSORTED
        : prediction.label().replaceAll("^\\.|[/\\\\\\p{Cntrl}]", "_");
  }

  /** Keeps crops that are evenly spread over a track of unknown length. */
  private static void keep(Crops crops, Frame frame, Box box, List<TrackedObject> objects) {
    crops.largest = Math.max(crops.largest, box.area());
    boolean isInside = !box.touches(frame.box());
    if (isInside && crops.whole > 0) {
      crops.whole = box.area();
    } else if (isInside && 2 * box.area() > crops.largest) { // a smaller box is only a piece
      crops.whole = box.area();
      crops.images.clear();
      crops.frames = 0;
      crops.stride = 1;
    }
    // Somebody may stand at the edge for long, and still be nearly whole.
    if (box.area() < 0.7 * crops.whole || crops.frames++ % crops.stride != 0) {
      return;
    }
    crops.images.add(frame.crop(box, SIDE));
    if (crops.images.size() > MAX) {
      IntStream.rangeClosed(1, crops.images.size() / 2).forEach(i -> crops.images.remove(i));
      crops.stride *= 2;
    }
    List<Box> taken = objects.stream().map(TrackedObject::box).toList();
    frame
        .box()
        .background(box.longerSide(), taken, new SplitMix64(SplitMix64.seed(crops.name)))
        .ifPresent(place -> crops.background = frame.crop(place, SIDE));
  }

  private void save(Crops crops) throws IOException {
    if (present.contains(crops.name)) {
      return;
    }
    for (int i = 0; i < crops.images.size(); i++) {
      write(crops.images.get(i), crops.className, crops.name + "_" + (i + 1));
    }
    if (crops.background != null) {
      write(crops.background, Images.BACKGROUND, crops.name + "_beside");
    }
    saved++;
  }

  /** A partner may be reading the folder, and skips hidden files. */
  private void write(BufferedImage image, String className, String name) throws IOException {
    Path part = Files.createDirectories(folder.resolve(className)).resolve(".part-" + name);
    try {
      try (var out = Files.newOutputStream(part)) {
        ImageIO.write(image, "png", out);
      }
      Files.move(part, part.resolveSibling(name + ".png"), StandardCopyOption.ATOMIC_MOVE);
    } finally {
      Files.deleteIfExists(part);
    }
  }

  /** The number of tracks that were saved so far. */
  public long saved() {
    return saved;
  }

  /**
   * Saves the tracks that are still open.
   *
   * @throws IOException if a crop cannot be written
   */
  @Override
  public void close() throws IOException {
    for (int track : List.copyOf(open.keySet())) {
      save(open.remove(track));
    }
  }
}
