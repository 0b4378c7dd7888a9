package io.coppice.console.predict;

import io.coppice.run.user.UserError;
import java.io.BufferedInputStream;
import java.io.IOException;
import java.io.InputStream;
import java.io.UncheckedIOException;
import java.nio.file.Files;
import java.nio.file.NoSuchFileException;
import java.nio.file.Path;
import java.util.Iterator;
import java.util.List;
import java.util.Optional;
import java.util.stream.Stream;

/** Images that come one after the other, without classes. */
interface Frames {

  /**
   * An image that is not decoded yet.
   *
   * @param name what the user calls it
   */
  @SuppressWarnings("ArrayRecordComponent") // never compared
  record Frame(String name, byte[] file) {}

  /** Larger files are films, or other things that are no images. */
  long LARGEST_FILE = 1 << 28;

  /** The next one; waits for it. Empty at the end. */
  Optional<Frame> next() throws IOException;

  /** All files of a folder and of those in it, by name. Ignores hidden ones. */
  static Frames ofFolder(Path folder) {
    try (Stream<Path> found = Files.walk(folder)) {
      List<Path> files =
          found.filter(Files::isRegularFile).filter(Frames::isVisible).sorted().toList();
      Iterator<Path> rest = files.iterator();
      return () -> rest.hasNext() ? Optional.of(read(folder, rest.next())) : Optional.empty();
    } catch (NoSuchFileException e) {
      throw UserError.badInput(e, "--frames: There is no folder " + folder + ".");
    } catch (IOException | UncheckedIOException e) {
      throw UserError.badInput(e, "--frames: " + folder + " cannot be read: " + e.getMessage());
    }
  }

  private static boolean isVisible(Path file) {
    return !file.getFileName().toString().startsWith(".");
  }

  private static Frame read(Path folder, Path file) throws IOException {
    Path name = folder.equals(file) ? file.getFileName() : folder.relativize(file);
    boolean isImage = Files.size(file) <= LARGEST_FILE;
    return new Frame(name.toString(), isImage ? Files.readAllBytes(file) : new byte[0]);
  }

  /** JPEG images one after the other, as ffmpeg and cameras send them. */
  static Frames ofStream(InputStream in) {
    JpegStream stream = new JpegStream(new BufferedInputStream(in, 1 << 16));
    int[] count = new int[1];
    return () -> stream.next().map(file -> new Frame("frame " + ++count[0], file));
  }
}
