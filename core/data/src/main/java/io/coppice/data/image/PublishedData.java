package io.coppice.data.image;

import io.coppice.common.user.DataFormatException;
import io.coppice.data.DataFiles;
import io.coppice.data.DataSource;
import io.coppice.data.Dataset;
import java.nio.file.Path;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.TreeMap;

/**
 * Reads benchmarks such as MNIST and CIFAR-10 from their original files, plain or gzip. It
 * recognises them by the file names.
 */
public final class PublishedData {

  /** MNIST, Fashion-MNIST and Kuzushiji-MNIST all have ten classes. */
  private static final int IDX_CLASSES = 10;

  private static final String IMAGES = "-images-idx3-ubyte";
  private static final String LABELS = "-labels-idx1-ubyte";

  private PublishedData() {}

  /**
   * The data set in a directory; empty if there is none.
   *
   * @throws DataFormatException when reading a missing or broken file
   */
  public static Optional<DataSource> find(Path directory) {
    Map<String, Path> files = new TreeMap<>();
    for (Path file : DataFiles.children(directory)) { // a plain file comes before its packed form
      files.putIfAbsent(file.getFileName().toString().replaceFirst("\\.gz$", ""), file);
    }
    return files.keySet().stream()
            .anyMatch(
                name -> name.matches("(train|t10k)" + IMAGES + "|(data_batch_\\d|test_batch).bin"))
        ? Optional.of(
            new DataSource(
                () -> read(directory, files, "train", "data_batch_.*"),
                Optional.of(() -> read(directory, files, "t10k", "test_batch.*"))))
        : Optional.empty();
  }

  private static Dataset read(
      Path directory, Map<String, Path> files, String part, String batches) {
    List<Path> found =
        files.keySet().stream().filter(name -> name.matches(batches)).map(files::get).toList();
    if (!found.isEmpty()) {
      return Cifar10Reader.read(found);
    }
    for (String name : List.of(part + IMAGES, part + LABELS)) {
      if (!files.containsKey(name)) {
        throw new DataFormatException("%s has no file %s.", directory, name);
      }
    }
    return IdxReader.read(files.get(part + IMAGES), files.get(part + LABELS), IDX_CLASSES);
  }
}
