package io.coppice.console.predict;

import static java.nio.charset.StandardCharsets.UTF_8;

import io.coppice.learning.data.image.ImageInput;
import io.coppice.run.user.UserError;
import java.io.BufferedReader;
import java.io.IOException;
import java.io.InputStream;
import java.lang.ProcessBuilder.Redirect;
import java.util.ArrayList;
import java.util.List;
import java.util.Optional;
import java.util.concurrent.ArrayBlockingQueue;
import java.util.concurrent.BlockingQueue;
import java.util.concurrent.LinkedBlockingQueue;
import java.util.concurrent.TimeUnit;
import java.util.regex.Matcher;
import java.util.regex.Pattern;

/** A process of the user's ffmpeg that decodes a video and scales its frames for a model. */
final class Ffmpeg implements AutoCloseable {
  /**
   * A scaled frame.
   *
   * @param number from 1, counting skipped frames
   * @param millis since the start of a file; since 1970 for a live source
   * @param rgb in the order row, column, colour
   */
  @SuppressWarnings("ArrayRecordComponent") // never compared
  record Frame(long number, long millis, byte[] rgb) {}

  /** Raw frames have no time, and rates vary. So these filters print it to standard error. */
  private static final String PRINT_TIMES =
      ",settb=1/1000,metadata=add:key=coppice:value=1"
          + ",metadata=print:key=coppice:direct=1:file='pipe\\:2'";

  private static final Pattern TIME = Pattern.compile("frame:\\d+ +pts:(-?\\d+)?");

  /** Lines that say nothing about the source. */
  private static final Pattern NOISE =
      Pattern.compile("coppice=1|monotonic|message repeated|^\\s*$");

  private final VideoSource source;
  private final Process process;
  private final Thread frameReader;
  private final Thread messageReader;
  private final BlockingQueue<Frame> frames;
  private final BlockingQueue<Long> times = new LinkedBlockingQueue<>();
  private volatile String complaint = "";

  /**
   * @throws UserError if ffmpeg is not installed
   */
  Ffmpeg(VideoSource source, ImageInput input) {
    this.source = source;
    frames = new ArrayBlockingQueue<>(source.isLive() ? 1 : 16);
    try {
      process = new ProcessBuilder(command(source, input)).redirectInput(Redirect.INHERIT).start();
    } catch (IOException e) {
      throw UserError.failed(
          "--video needs ffmpeg on the PATH: install it with apt, brew or winget.");
    }
    messageReader = Thread.ofPlatform().daemon().start(this::readMessages);
    frameReader =
        Thread.ofPlatform().daemon().start(() -> readFrames(3 * input.shape().positions()));
  }

  private static List<String> command(VideoSource source, ImageInput input) throws IOException {
    List<String> command = new ArrayList<>(List.of("ffmpeg", "-nostdin", "-loglevel", "error"));
    command.addAll(source.options());
    // Each thread holds back a frame.
    command.addAll(List.of("-threads", source.isLive() ? "2" : "0", "-i", source.input()));
    command.addAll(List.of("-vf", fitting(input) + (source.isLive() ? "" : PRINT_TIMES)));
    command.addAll(List.of(isOld() ? "-vsync" : "-fps_mode", "passthrough"));
    command.addAll(List.of("-threads", "1", "-f", "rawvideo", "pipe:1"));
    return command;
  }

  /** Version 5.1 has renamed an option. */
  private static boolean isOld() throws IOException {
    try (InputStream out = new ProcessBuilder("ffmpeg", "-version").start().getInputStream()) {
      return new String(out.readAllBytes(), UTF_8).matches("(?s)ffmpeg version n?(4\\.|5\\.0).*");
    }
  }

  /** Filters that treat a frame as {@link ImageInput} treats a photo. Pixels may not be square. */
  private static String fitting(ImageInput input) {
    String smoothly = ":flags=bilinear+accurate_rnd+full_chroma_int+full_chroma_inp,format=rgb24";
    String filters =
        switch (input.fit()) {
          case CROP ->
              "crop='min(iw,ih*W/H/sar)':'min(ih,iw*sar*H/W)':exact=1,scale=W:H" + smoothly;
          case PAD ->
              "scale='clip(round(H*dar),1,W)':'clip(round(W/dar),1,H)'"
                  + smoothly
                  + ",pad=W:H:-1:-1";
          case STRETCH -> "scale=W:H" + smoothly;
        };
    return filters
        .replace("W", String.valueOf(input.shape().width()))
        .replace("H", String.valueOf(input.shape().height()));
  }

  private void readMessages() {
    try (BufferedReader lines = process.errorReader(UTF_8)) {
      long millis = 0;
      for (String line = lines.readLine(); line != null; line = lines.readLine()) {
        Matcher time = TIME.matcher(line);
        if (time.find()) {
          millis = time.group(1) == null ? millis : Long.parseLong(time.group(1));
          times.add(millis);
        } else if (!NOISE.matcher(line).find()) {
          // The reason comes last. What is before it may quote parts of the address.
          complaint =
              line.replace(source.input(), "").replaceAll("^.*(: |] )|\\S*://\\S*|\\.$", "");
        }
      }
    } catch (IOException e) {
      complaint = "its messages cannot be read";
    }
  }

  private void readFrames(int size) {
    try (InputStream in = process.getInputStream()) {
      long number = 0;
      for (byte[] rgb = in.readNBytes(size); rgb.length == size; rgb = in.readNBytes(size)) {
        if (source.isLive()) {
          frames.clear();
        }
        frames.put(
            new Frame(++number, source.isLive() ? System.currentTimeMillis() : times.take(), rgb));
      }
      messageReader.join();
      if (process.waitFor() != 0 && complaint.isEmpty()) {
        complaint = "exit code " + process.exitValue();
      }
    } catch (IOException | InterruptedException e) {
      complaint = "its frames cannot be read";
    }
  }

  /** The next frame of a file, or the newest of a live source. Empty if none comes in a moment. */
  Optional<Frame> poll() throws InterruptedException {
    return Optional.ofNullable(frames.poll(100, TimeUnit.MILLISECONDS));
  }

  boolean hasEnded() {
    return !frameReader.isAlive() && frames.isEmpty();
  }

  /** The last error, without the source's address. */
  Optional<String> complaint() {
    return complaint.isEmpty() ? Optional.empty() : Optional.of("ffmpeg: " + complaint);
  }

  /** Waits for the end, because only one process can have a camera. */
  @Override
  public void close() {
    frameReader.interrupt();
    process.destroyForcibly().onExit().join();
  }
}
