package io.coppice.data.source;

import io.coppice.common.user.DataFormatException;
import io.coppice.data.DataFiles;
import io.coppice.data.DataSource;
import io.coppice.data.DataSpec;
import io.coppice.data.Dataset;
import io.coppice.data.Notes;
import io.coppice.data.array.NumpyArrays;
import io.coppice.data.array.NumpyReader;
import io.coppice.data.image.PublishedData;
import io.coppice.data.table.Table;
import io.coppice.data.table.TableOptions;
import io.coppice.data.table.reading.ImageTable;
import io.coppice.data.table.reading.TableReader;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
import java.util.Locale;
import java.util.Optional;
import java.util.function.Function;
import java.util.function.Supplier;

/** Recognises the format of data, and its test part, by the names of files and folders. */
final class Formats {

  static final String TRAIN = "train|training";

  /** File extensions that nearly always mean a table. */
  private static final String TABLES = "csv|tsv|tab|xlsx|xlsm";

  /** File extensions that may mean a table, but also documentation or settings. */
  private static final String OTHER_TABLES = "txt|data|dat|json|jsonl|ndjson";

  /** Matches a competition's sample submission, which is not training data. */
  private static final String SUBMISSION = "(?is).*submission.*";

  private static final String NO_DATA = "(?i)(read.?me|licen[cs]e|copying|requirements)\\b.*";

  /** Names for test data, best first. */
  static final List<String> TEST = List.of("test|testing", "val|valid|validation");

  private Formats() {}

  /**
   * Recognises data by the names of files and directories.
   *
   * @param optionsIn the options for the tables of a directory
   * @throws DataFormatException if there is no data, or data in several formats
   */
  static DataSource at(Path path, Function<Path, TableOptions> optionsIn) {
    if (Files.isRegularFile(path)) {
      return ofFile(path, optionsIn);
    }
    if (!Files.isDirectory(path)) {
      throw DataFormatException.missing(path.toString(), "file or directory");
    }
    return PublishedData.find(path).orElseGet(() -> ofDirectory(path, optionsIn));
  }

  static boolean isTable(Path file) {
    return ending(file).matches(TABLES + "|" + OTHER_TABLES + "|parquet|avro|xls");
  }

  private static DataSource ofFile(Path file, Function<Path, TableOptions> optionsIn) {
    if (isTable(file)) {
      TableOptions options = optionsIn.apply(file.toAbsolutePath().getParent());
      return whole(() -> TableReader.samples(TableReader.read(List.of(file), options, false)));
    }
    return switch (ending(file)) {
      case "npz" -> NumpyReader.of(NumpyArrays.in(file));
      case "npy" -> NumpyReader.ofSamples(file);
      case "zip", "tar", "tgz", "7z", "rar" ->
          throw new DataFormatException("Unpack %s first, and give the path of its folder.", file);
      default ->
          throw new DataFormatException(
              "%s must end in .csv, .tsv, .txt, .xlsx, .json, .jsonl, .avro, .parquet or .npz.",
              file);
    };
  }

  private static DataSource ofDirectory(Path directory, Function<Path, TableOptions> optionsIn) {
    ImageFolders images = new ImageFolders(directory);
    Optional<BoxFolders> boxes = BoxFolders.in(directory, images);
    if (boxes.isPresent() || images.haveClasses()) {
      for (Path file : ending(DataFiles.children(directory), TABLES)) {
        try {
          images.consider(TableReader.read(List.of(file), optionsIn.apply(directory), true));
        } catch (DataFormatException e) {
          // An unreadable metadata table is not fatal, because the images have their own labels. A
          // note tells the user that it was skipped.
          boxes.ifPresent(folders -> folders.leaveOut(e.getMessage()));
        }
      }
      return boxes.map(BoxFolders::source).orElseGet(images::source);
    }
    TableOptions options = optionsIn.apply(directory);
    Function<List<Path>, Dataset> tables =
        files -> {
          Table table = TableReader.read(files, options, images.haveImages());
          return TableReader.samples(
              images.haveImages() ? ImageTable.find(table, images.byName(table.file())) : table);
        };
    List<Path> children = DataFiles.children(directory);
    List<Path> archives = ending(children, "npz");
    List<Path> arrays = ending(children, "npy");
    List<DataSource> found = new ArrayList<>();
    byName(ending(children, TABLES), tables, found);
    byName(ending(children, "parquet"), tables, found);
    byName(
        children.stream().filter(child -> !SinkFiles.at(child).isEmpty()).toList(),
        entries -> tables.apply(entries.stream().flatMap(e -> SinkFiles.at(e).stream()).toList()),
        found);
    if (archives.size() == 1) {
      found.add(NumpyReader.of(NumpyArrays.in(archives.getFirst())));
    } else {
      byName(archives, NumpyReader::readArchives, found);
    }
    if (!arrays.isEmpty()) {
      found.add(NumpyReader.of(NumpyArrays.in(directory, arrays)));
    }
    if (found.size() > 1) {
      throw new DataFormatException("%s has data in several formats: name one file.", directory);
    }
    return found.isEmpty() ? other(directory, children, images, optionsIn) : found.getFirst();
  }

  /**
   * The fallback for a directory without an obvious format. It tries images, then a single file
   * that may be a table, and then a single subfolder.
   */
  private static DataSource other(
      Path directory,
      List<Path> children,
      ImageFolders images,
      Function<Path, TableOptions> optionsIn) {
    List<Path> folders =
        children.stream()
            .filter(child -> Files.isDirectory(child) && !SinkFiles.hasNoRows(child))
            .toList();
    if (images.haveImages() && !(folders.size() == 1 && hasTable(folders.getFirst()))) {
      return images.source();
    }
    List<Path> files =
        ending(children, OTHER_TABLES).stream()
            .filter(file -> !file.getFileName().toString().matches(NO_DATA))
            .toList();
    if (files.size() == 1) {
      return ofFile(files.getFirst(), optionsIn);
    }
    if (files.size() > 1) {
      throw new DataFormatException(
          "%s has several files that may be tables: %s; name one of them.",
          directory, names(files));
    }
    if (folders.size() == 1) { // downloads often wrap the data in one more folder
      Path options = directory.resolve("data.yaml");
      if (hasTable(folders.getFirst()) && Files.exists(options)) {
        throw new DataFormatException(
            "%s is not beside its table; move it to %s.", options, folders.getFirst());
      }
      return at(folders.getFirst(), optionsIn);
    }
    if (folders.stream().anyMatch(Formats::hasTable)) {
      throw new DataFormatException(
          "%s has tables in several folders; name one of them, or put their rows into one table,"
              + " with a column for the class.",
          directory);
    }
    throw new DataFormatException(
        "%s has no data; Coppice reads .csv, .xlsx, .json, .avro, .parquet, .npz and .npy files, a"
            + " directory of images per class, boxes in YOLO, COCO or Pascal VOC format, and the files of MNIST and CIFAR-10.",
        directory);
  }

  static String names(List<Path> files) {
    return DataSpec.listed(
        files.stream().map(file -> file.getFileName().toString()).distinct().toList());
  }

  private static boolean hasTable(Path folder) {
    List<Path> children = DataFiles.children(folder);
    return !ending(children, TABLES + "|parquet").isEmpty()
        || children.stream().anyMatch(child -> !SinkFiles.at(child).isEmpty());
  }

  private static DataSource whole(Supplier<Dataset> everything) {
    return new DataSource(everything, Optional.empty());
  }

  /**
   * Adds data whose names tell training from test data, like {@code train.csv} and {@code
   * mnist_test.csv}.
   */
  private static void byName(
      List<Path> entries, Function<List<Path>, Dataset> reader, List<DataSource> found) {
    List<Path> test = forTests(entries);
    List<Path> train = new ArrayList<>(named(entries, TRAIN));
    if (train.isEmpty()) {
      train.addAll(entries);
      train.removeAll(test);
    }
    if (train.size() > 1) {
      train.removeIf(entry -> entry.getFileName().toString().matches(SUBMISSION));
    }
    List<Path> others =
        entries.stream().filter(entry -> !train.contains(entry) && !test.contains(entry)).toList();
    Notes notes = new Notes();
    notes.warnIf(
        !others.isEmpty(),
        "neither-train-nor-test",
        "Skipped %s, which is named neither train nor test.",
        names(others));
    if (!train.isEmpty() && !test.isEmpty()) {
      found.add(
          new DataSource(
              () -> reader.apply(train).noting(notes.list()),
              Optional.of(() -> reader.apply(test))));
    } else if (!entries.isEmpty()) {
      found.add(whole(() -> reader.apply(train.isEmpty() ? test : train).noting(notes.list())));
    }
  }

  /** The files or folders named as test data, or failing that, as validation data. */
  static List<Path> forTests(List<Path> entries) {
    return TEST.stream()
        .map(words -> named(entries, words))
        .filter(part -> !part.isEmpty())
        .findFirst()
        .orElse(List.of());
  }

  static List<Path> named(List<Path> entries, String words) {
    String form = "(?i)(?![^=]*=)([^=]*[-_. ])?(" + words + ")([-+_. 0-9][^=]*)?";
    return entries.stream().filter(entry -> entry.getFileName().toString().matches(form)).toList();
  }

  private static List<Path> ending(List<Path> files, String endings) {
    return files.stream()
        .filter(file -> Files.isRegularFile(file) && ending(file).matches(endings))
        .toList();
  }

  /** A file's extension in lower case; {@code .gz} does not count. */
  static String ending(Path file) {
    String name = file.getFileName().toString().toLowerCase(Locale.ROOT).replaceFirst("\\.gz$", "");
    return name.substring(name.lastIndexOf('.') + 1);
  }
}
