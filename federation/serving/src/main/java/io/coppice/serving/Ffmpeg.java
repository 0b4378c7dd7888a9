package io.coppice.serving;

import static java.nio.charset.StandardCharsets.UTF_8;

import io.coppice.common.user.UserError;
import io.coppice.data.image.Box;
import io.coppice.data.image.Frame;
import io.coppice.data.image.ImageInput;
import java.io.BufferedReader;
import java.io.IOException;
import java.io.InputStream;
import java.lang.ProcessBuilder.Redirect;
import java.util.ArrayList;
import java.util.List;
import java.util.Optional;
import java.util.OptionalDouble;
import java.util.Queue;
import java.util.concurrent.ArrayBlockingQueue;
import java.util.concurrent.BlockingQueue;
import java.util.concurrent.ConcurrentLinkedQueue;
import java.util.concurrent.LinkedBlockingQueue;
import java.util.concurrent.TimeUnit;
import java.util.regex.Matcher;
import java.util.regex.Pattern;

/** A process of the user's ffmpeg that decodes a video, and may scale its frames for a model. */
final class Ffmpeg implements AutoCloseable {
  /** A frame with its time since the start of the video. */
  record Timed(long millis, Frame frame) {}

  /**
   * The ffmpeg filters that keep the full picture, stretched to square pixels as a player shows it.
   */
  static final String FULL_SIZE = "scale='round(iw*sar)':ih,format=rgb24";

  /** Matches the aspect ratio that the crop filter of {@link #fitting} prints. */
  private static final Pattern NUMBER = Pattern.compile("(?:\\[.*] )?(\\d+\\.\\d+)");

  /**
   * Filters that print each frame's timestamp to standard error. Raw frames carry none, and frame
   * rates vary.
   */
  private static final String PRINT_TIMES =
      ",settb=1/1000,metadata=add:key=coppice:value=1"
          + ",metadata=print:key=coppice:direct=1:file='pipe\\:2'";

  private static final Pattern TIME = Pattern.compile("frame:\\d+ +pts:(-?\\d+)?");

  /** Matches lines of ffmpeg's standard error that report no problem with the source. */
  private static final Pattern NOISE =
      Pattern.compile("coppice=1|monotonic|message repeated|Did you mean|^\\s*$");

  private final VideoSource source;
  private final Process process;
  private final Thread frameReader;
  private final Thread messageReader;
  private final BlockingQueue<Timed> frames = new ArrayBlockingQueue<>(2);

  /** Pixel buffers for reuse. Allocating one per frame would fill the heap within seconds. */
  private final Queue<byte[]> free = new ConcurrentLinkedQueue<>();

  private Optional<Timed> taken = Optional.empty();
  private volatile OptionalDouble proportions = OptionalDouble.empty();
  private final BlockingQueue<Long> times = new LinkedBlockingQueue<>();
  private volatile String complaint = "";

  /**
   * @param scaling {@link #FULL_SIZE}, or the filters from {@link #fitting} or {@link #scaledTo}
   * @throws UserError if ffmpeg is not installed
   */
  Ffmpeg(VideoSource source, String scaling) {
    this.source = source;

    try {
      process =
          new ProcessBuilder(command(source, scaling)).redirectInput(Redirect.INHERIT).start();
    } catch (IOException e) {
      throw UserError.failed(
          "--video needs ffmpeg on the PATH: install it with apt, brew or winget.");
    }
    messageReader = Thread.ofPlatform().daemon().start(this::readMessages);
    frameReader = Thread.ofPlatform().daemon().start(this::readFrames);
  }

  private static List<String> command(VideoSource source, String scaling) throws IOException {
    List<String> command = new ArrayList<>(List.of("ffmpeg", "-nostdin", "-loglevel", "error"));
    command.addAll(source.options());
    // Each decoding thread delays the output by one frame, so live sources get only two.
    command.addAll(List.of("-threads", source.isLive() ? "2" : "0", "-i", source.input()));
    command.addAll(List.of("-vf", scaling + PRINT_TIMES));
    command.addAll(List.of(isOld() ? "-vsync" : "-fps_mode", "passthrough"));
    command.addAll(List.of("-threads", "1", "-c:v", "ppm", "-f", "image2pipe", "pipe:1"));
    return command;
  }

  /** Whether ffmpeg is older than 5.1, which renamed {@code -vsync} to {@code -fps_mode}. */
  private static boolean isOld() throws IOException {
    try (InputStream out = new ProcessBuilder("ffmpeg", "-version").start().getInputStream()) {
      return new String(out.readAllBytes(), UTF_8).matches("(?s)ffmpeg version n?(4\\.|5\\.0).*");
    }
  }

  static String scaledTo(Box picture) {
    return "scale=" + picture.width() + ":" + picture.height() + ",format=rgb24";
  }

  /**
   * The ffmpeg filters that crop, pad or stretch a frame as {@link ImageInput} does a photo. They
   * allow for pixels that are not square.
   */
  static String fitting(ImageInput input) {
    String smoothly = ":flags=bilinear+accurate_rnd+full_chroma_int+full_chroma_inp,format=rgb24";
    String filters =
        switch (input.fit()) {
          case CROP ->
              "crop='min(iw,ih*W/H/sar)+0*print(dar,16)':'min(ih,iw*sar*H/W)':exact=1,scale=W:H"
                  + smoothly;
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
        Matcher number = NUMBER.matcher(line);
        if (number.matches()) {
          proportions = OptionalDouble.of(Double.parseDouble(number.group(1)));
        } else if (time.find()) {
          millis = time.group(1) == null ? millis : Long.parseLong(time.group(1));
          times.add(millis);
        } else if (!NOISE.matcher(line).find()) {
          // Keeps only the reason, which comes last. The text before it may quote the address,
          // including its password.
          complaint =
              line.replace(source.input(), "").replaceAll("^.*(: |] )|\\S*://\\S*|\\.$", "");
        }
      }
    } catch (IOException e) {
      complaint = "its messages cannot be read";
    }
  }

  private void readFrames() {
    try (InputStream in = process.getInputStream()) {

      for (Optional<Frame> frame = read(in); frame.isPresent(); frame = read(in)) {
        frames.put(new Timed(times.take(), frame.get()));
      }
      messageReader.join();
      if (process.waitFor() != 0 && complaint.isEmpty()) {
        complaint = "exit code " + process.exitValue();
      }
    } catch (IOException | InterruptedException e) {
      complaint = "its frames cannot be read";
    }
  }

  /** Reads a PPM image: three lines of header, the second with the size, and then the pixels. */
  private Optional<Frame> read(InputStream in) throws IOException {
    StringBuilder header = new StringBuilder();
    for (int lines = 0; lines < 3; ) {
      int next = in.read();
      if (next < 0) {
        return Optional.empty();
      }
      header.append((char) next);
      lines += next == '\n' ? 1 : 0;
    }
    List<String> words = List.of(header.toString().split("\\s"));
    int width = Integer.parseInt(words.get(1));
    int height = Integer.parseInt(words.get(2));
    byte[] rgb = free.poll();
    rgb = rgb != null && rgb.length == 3 * width * height ? rgb : new byte[3 * width * height];
    return in.readNBytes(rgb, 0, rgb.length) == rgb.length
        ? Optional.of(new Frame(width, height, rgb))
        : Optional.empty();
  }

  /**
   * The next frame; empty if none arrives within 100 ms. The next call may overwrite its pixels.
   */
  Optional<Timed> poll() throws InterruptedException {
    taken.ifPresent(done -> free.add(done.frame().rgb()));
    taken = Optional.ofNullable(frames.poll(100, TimeUnit.MILLISECONDS));
    return taken;
  }

  /** The video's width, divided by its height; empty unless ffmpeg has cropped a frame. */
  OptionalDouble proportions() {
    return proportions;
  }

  boolean hasEnded() {
    return !frameReader.isAlive() && frames.isEmpty();
  }

  /** The last error, without the source's address. */
  Optional<String> complaint() {
    return complaint.isEmpty() ? Optional.empty() : Optional.of("ffmpeg: " + complaint);
  }

  /** Kills ffmpeg, and waits until it has ended, because only one process can open a camera. */
  @Override
  public void close() {
    frameReader.interrupt();
    process.destroyForcibly().onExit().join();
  }
}
