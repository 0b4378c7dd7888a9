package io.coppice.data.array;

import io.coppice.common.user.DataFormatException;
import io.coppice.data.DataFiles;
import java.io.IOException;
import java.io.InputStream;
import java.nio.file.Path;
import java.util.List;
import java.util.function.Function;
import java.util.zip.CRC32;
import java.util.zip.CheckedInputStream;
import java.util.zip.ZipEntry;
import java.util.zip.ZipFile;

/**
 * Arrays of NumPy: those of an {@code .npz} archive, or {@code .npy} files. Each is read when it is
 * needed.
 *
 * @param where the archive or directory, for messages
 * @param names the array names, without {@code .npy}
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
    ZipEntry entry = zip.getEntry(name + ".npy");
    if (entry == null) {
      throw new DataFormatException("%s: %s is not a NumPy array.", zip.getName(), name);
    }
    CheckedInputStream in = new CheckedInputStream(zip.getInputStream(entry), new CRC32());
    NumpyArray array = new NumpyArray(in, zip.getName() + ": " + name);
    DataFiles.checkSum(in, entry);
    return array;
  }

  private interface Reading<T> {
    T from(ZipFile archive) throws IOException;
  }

  private static <T> T read(Path archive, Reading<T> reading) {
    try (ZipFile zip = new ZipFile(archive.toFile())) {
      return reading.from(zip);

    } catch (IOException e) {
      throw DataFormatException.unreadable(archive.toString(), e);
    }
  }

  /** Arrays in files of a directory. */
  public static NumpyArrays in(Path directory, List<Path> files) {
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
