package io.coppice.serving;

import static java.nio.charset.StandardCharsets.UTF_8;

import io.coppice.common.user.UserError;
import java.io.File;
import java.net.URLEncoder;
import java.util.List;
import java.util.regex.Matcher;
import java.util.regex.Pattern;

/**
 * A video file, a camera or a network stream.
 *
 * @param name for messages. Never an address, since any part of one may be a password
 * @param isLive whether frames keep coming even if nobody takes them
 * @param options ffmpeg's options before {@code -i}
 * @param input the value of ffmpeg's {@code -i}
 */
public record VideoSource(String name, boolean isLive, List<String> options, String input) {
  private static final String CAMERA = "camera:";
  private static final String ADDRESS = "(?s)\\w{3,}:/.*";
  private static final String DEVICE = "/dev/(video|v4l/).*";

  /**
   * Matches the host in an address. Unlike a user's name or a piece of a password, a host usually
   * has a dot.
   */
  private static final String HOST = "(?:[\\w-]+(?:\\.[\\w-]+)+|localhost|\\[[\\w:]+])(?::\\d+)?/";

  /**
   * Finds the password in an address. It ends at the first @ before a host, or else at the last @,
   * because both password and path may contain an @.
   */
  private static final Pattern PASSWORD =
      Pattern.compile("(?s)\\w+://(?!" + HOST + ")[^:/]*:(.*?(?=@" + HOST + ")|.*(?=@))");

  /** Whether an argument looks like a video source, although it was given to another option. */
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
      return new VideoSource("the stream", true, options, withEncodedPassword(given));
    }
    if (given.equals("-")) {
      return new VideoSource("standard input", false, List.of(), "pipe:0");
    }
    File file = new File(given);
    // ffmpeg would accept a text file, and render it as a video.
    if (!file.exists() || file.isDirectory() || given.endsWith(".txt")) {
      throw UserError.badInput(
          "--video: %s is not a video file, a camera such as camera:0, or an rtsp:// address.",
          given.replaceFirst(":.*@", ":***@"));
    }
    return new VideoSource(given, false, List.of(), "file:" + given);
  }

  /** Percent-encodes the password, unless the user has done so. */
  private static String withEncodedPassword(String address) {
    Matcher password = PASSWORD.matcher(address);
    if (!password.lookingAt() || password.group(1).matches("([^%/?#@\\s]|%\\p{XDigit}{2})*")) {
      return address;
    }
    return address.substring(0, password.start(1))
        + URLEncoder.encode(password.group(1), UTF_8).replace("+", "%20")
        + address.substring(password.end(1));
  }

  /** Whether its frames cannot be read again, because it is live or a pipe. */
  public boolean isStream() {
    return isLive || !new File(name).isFile();
  }

  /** Whether it is HLS or DASH. */
  boolean isPlaylist() {
    return isLive && input.matches("(?is).*\\.(m3u8|mpd)\\b.*");
  }

  /**
   * How far processing may fall behind before frames are skipped. A local camera gets less, because
   * it buffers only a few frames, and silently drops the rest.
   */
  long maxBacklogMillis() {
    return input.matches(ADDRESS) ? 3000 : 500;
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
