package io.coppice.serving;

import io.coppice.data.image.Box;
import java.nio.file.Path;
import java.util.List;
import java.util.Map;
import java.util.Optional;

/**
 * What to do with a video's frames.
 *
 * @param regions by name; each gets its own prediction
 * @param followsObjects whether to detect and track moving objects. Without that and regions, the
 *     whole frame gets one prediction
 * @param excluded areas in which nothing counts as an object
 * @param crops the folder for crops of the objects
 * @param annotated the file for the video with boxes and names
 */
public record VideoOptions(
    Map<String, Box> regions,
    boolean followsObjects,
    List<Box> excluded,
    Optional<Path> crops,
    Optional<Path> annotated) {

  /**
   * Whether only the model reads the frames, so that ffmpeg may scale them down to its input size.
   */
  boolean needsOnlyInput() {
    return regions.isEmpty() && !followsObjects && annotated.isEmpty();
  }
}
