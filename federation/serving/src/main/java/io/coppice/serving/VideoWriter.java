package io.coppice.serving;

import io.coppice.common.WholeFile;
import io.coppice.common.user.UserError;
import io.coppice.data.image.Frame;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;

/**
 * A process of ffmpeg that writes frames to a video file. The file appears when it is complete. It
 * has a constant rate, so frames are repeated or dropped to keep their times.
 */
final class VideoWriter implements AutoCloseable {

  private static final int LIVE_RATE = 25;

  /** A longer gap between frames, as while a camera is disconnected, is shortened to this. */
  private static final long MAX_GAP_MILLIS = 2000;

  /** ffmpeg's exit code if it has also received Ctrl-C, and has finished its file properly. */
  private static final int INTERRUPTED = 255;

  private final Path file;
  private final Path part;
  private final boolean isLive;

  /** A part of a stream is worth keeping, but not a part of a file. */
  private boolean isKept;

  /**
   * A copy of the first frame. It is held back until the second one, because their distance in time
   * gives the frame rate.
   */
  private Frame first;

  private Process process;
  private long rate = LIVE_RATE;
  private long lastMillis;
  private long playedMillis;
  private long written;

  VideoWriter(Path file, VideoSource source) {
    this.file = file;
    // Keeps the extension, from which ffmpeg takes the format.
    this.part = file.resolveSibling(".part." + file.getFileName());
    this.isLive = source.isLive();
    this.isKept = source.isStream();
  }

  /** Says that the source has no further frame. */
  void complete() {
    isKept = true;
  }

  /**
   * @throws UserError if ffmpeg fails
   */
  void write(Frame frame, long millis) throws IOException {
    long gap = Math.clamp(millis - lastMillis, 1, MAX_GAP_MILLIS);
    lastMillis = millis;
    if (first == null) {
      first = new Frame(frame.width(), frame.height(), frame.rgb().clone());
      return;
    }

    if (process == null) {
      // High rates are rounded to a multiple of 5, because whole milliseconds cannot distinguish 59
      // frames per second from 60.
      rate =
          isLive
              ? rate
              : gap < 38 ? 5 * Math.round(200.0 / gap) : Math.max(1, Math.round(1000.0 / gap));
      start();
    }
    playedMillis += gap;
    while (written <= Math.round(playedMillis * rate / 1e3)) {
      send(frame);
    }
  }

  private void start() throws IOException {
    // Without -xerror, ffmpeg reports success if only the end of its file finds the disk full.
    String options =
        "ffmpeg -loglevel quiet -xerror -y -f rawvideo -pix_fmt rgb24 -s %dx%d -r %d -i pipe:0 -vf pad=ceil(iw/2)*2:ceil(ih/2)*2 -pix_fmt yuv420p";
    List<String> command =
        new ArrayList<>(List.of(options.formatted(first.width(), first.height(), rate).split(" ")));
    command.add("file:" + part);
    process = new ProcessBuilder(command).start();
    send(first);
  }

  private void send(Frame frame) {
    written++;
    try {
      process.getOutputStream().write(frame.rgb());
    } catch (IOException e) {
      checkEnd();
    }
  }

  private void checkEnd() {
    int code = process.onExit().join().exitValue();
    if (code != 0 && code != INTERRUPTED) {
      throw UserError.failed(
          "--annotate: ffmpeg cannot write %s; check the free space, and use an ending such as .mp4.",
          file);
    }
  }

  @Override
  public void close() throws IOException {
    if (first == null) {
      return;
    }
    try {
      if (process == null) {
        start();
      }
      try {
        process.getOutputStream().close();
      } catch (IOException e) {
        // checkEnd reports the failure from ffmpeg's exit code.
      }
      checkEnd();
      if (isKept) {
        WholeFile.move(part, file);
      }
    } finally {
      Files.deleteIfExists(part);
    }
  }
}
