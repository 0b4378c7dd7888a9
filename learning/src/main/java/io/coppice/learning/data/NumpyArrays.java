package io.coppice.learning.data;

import java.io.IOException;
import java.io.InputStream;
import java.nio.file.Path;
import java.util.List;
import java.util.function.Function;
import java.util.zip.ZipException;
import java.util.zip.ZipFile;

/**
 * Arrays of NumPy: those of an {@code .npz} archive, or {@code .npy} files. Each is read when it is
 * needed.
 *
 * @param where what the user calls them
 * @param names without {@code .npy}
 */
public record NumpyArrays(Path where, List<String> names, Function<String, NumpyArray> reader) {

  /**
   * The arrays of an archive.
   *
   * @throws DataFormatException if it cannot be read
   */
  public static NumpyArrays in(Path archive) {
    List<String> names =
        read(archive, zip -> zip.stream().map(entry -> plain(entry.getName())).toList());
    return new NumpyArrays(archive, names, name -> read(archive, zip -> entry(zip, name)));
  }

  /** Closing the archive closes the entry's stream. */
  private static NumpyArray entry(ZipFile zip, String name) throws IOException {
    return new NumpyArray(
        zip.getInputStream(zip.getEntry(name + ".npy")), zip.getName() + ": " + name);
  }

  private interface Reading<T> {
    T from(ZipFile archive) throws IOException;
  }

  private static <T> T read(Path archive, Reading<T> reading) {
    try (ZipFile zip = new ZipFile(archive.toFile())) {
      return reading.from(zip);
    } catch (ZipException e) {
      throw new DataFormatException(
          e, "%s is no archive of NumPy arrays: %s.", archive, e.getMessage());
    } catch (IOException e) {
      throw DataFormatException.unreadable(archive.toString(), e);
    }
  }

  /** Arrays in files of a directory. */
  static NumpyArrays in(Path directory, List<Path> files) {
    return new NumpyArrays(
        directory,
        files.stream().map(file -> plain(file.getFileName().toString())).toList(),
        name -> read(directory.resolve(name + ".npy")));
  }

  /** Reads a file with a single array. */
  static NumpyArray read(Path file) {
    try (InputStream in = DataFiles.open(file)) {
      return new NumpyArray(in, file.toString());
    } catch (IOException e) {
      throw DataFormatException.unreadable(file.toString(), e);
    }
  }

  private static String plain(String name) {
    return name.replaceFirst("\\.npy$", "");
  }

  /**
   * Reads an array.
   *
   * @throws DataFormatException if it is missing or broken
   */
  public NumpyArray read(String name) {
    if (!names.contains(name)) {
      throw new DataFormatException("%s: the array %s is missing.", where, name);
    }
    return reader.apply(name);
  }
}
