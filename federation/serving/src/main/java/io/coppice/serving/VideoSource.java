package io.coppice.serving;

import io.coppice.run.user.UserError;
import java.io.File;
import java.util.List;

/**
 * A video file, a camera or a network stream.
 *
 * @param name for messages. Never an address, since any part of one may be a password
 * @param isLive whether frames keep coming even if nobody takes them
 * @param options what ffmpeg needs to know before it opens the input
 * @param input as ffmpeg spells it
 */
public record VideoSource(String name, boolean isLive, List<String> options, String input) {
  private static final String CAMERA = "camera:";
  private static final String ADDRESS = "(?s)\\w{3,}:/.*";
  private static final String DEVICE = "/dev/(video|v4l/).*";

  /** Whether something that was given as other data looks like a video. */
  public static boolean isMeant(String given) {
    return given.matches(
        "(?i)(rtsps?:|" + CAMERA + ").*|" + DEVICE + "|.*\\.(mp4|mov|mkv|avi|webm)");
  }

  /**
   * Reads what the user has typed.
   *
   * @param system Java's {@code os.name}
   * @throws UserError if it names a file that is missing
   */
  public static VideoSource of(String given, String system) {
    if (given.startsWith(CAMERA) || given.matches(DEVICE)) {
      return camera(given, given.replaceFirst(CAMERA, ""), system);
    }
    if (given.matches(ADDRESS)) {
      // Over UDP, lost packets smear the picture.
      List<String> options =
          given.startsWith("rtsp:") ? List.of("-rtsp_flags", "prefer_tcp") : List.of();
      return new VideoSource("the stream", true, options, given);
    }
    if (given.equals("-")) {
      return new VideoSource("standard input", false, List.of(), "pipe:0");
    }
    File file = new File(given);
    // ffmpeg would render a text as a film.
    if (!file.exists() || file.isDirectory() || given.endsWith(".txt")) {
      throw UserError.badInput(
          "--video: %s is not a video file, a camera such as camera:0, or an rtsp:// address.",
          given.replaceFirst(":.*@", ":***@"));
    }
    return new VideoSource(given, false, List.of(), "file:" + given);
  }

  private static VideoSource camera(String name, String device, String system) {
    if (system.startsWith("Mac")) {
      // Most cameras refuse ffmpeg's default of 29.97.
      return new VideoSource(
          name, true, List.of("-f", "avfoundation", "-framerate", "30"), device + ":none");
    }
    if (system.startsWith("Windows")) {
      return new VideoSource(name, true, List.of("-f", "dshow"), "video=" + device);
    }
    return new VideoSource(
        name, true, List.of("-f", "v4l2"), device.matches("\\d+") ? "/dev/video" + device : device);
  }
}
