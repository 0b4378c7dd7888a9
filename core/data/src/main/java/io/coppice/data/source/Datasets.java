package io.coppice.data.source;

import io.coppice.common.Diagnostic;
import io.coppice.common.Figures;
import io.coppice.common.user.DataFormatException;
import io.coppice.data.DataSource;
import io.coppice.data.DataSpec;
import io.coppice.data.Dataset;
import io.coppice.data.Notes;
import io.coppice.data.Timeline;
import io.coppice.data.image.ImageFile;
import io.coppice.data.image.ImageInput;
import io.coppice.data.image.Images;
import io.coppice.data.partition.HoldOut;
import io.coppice.data.table.AgreedSchema;
import io.coppice.data.table.Reading;
import io.coppice.data.table.TableOptions;
import io.coppice.data.table.TableSamples;
import io.coppice.data.table.TimeSeries;
import java.io.IOException;
import java.io.UncheckedIOException;
import java.nio.file.FileVisitOption;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.Arrays;
import java.util.BitSet;
import java.util.DoubleSummaryStatistics;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.Set;
import java.util.TreeSet;
import java.util.function.Function;
import java.util.function.Supplier;
import java.util.stream.DoubleStream;
import java.util.stream.Stream;

/** Opens data sets. It detects the format from the files, so most users need no options. */
public final class Datasets {

  /** Without test data, this share is held out. */
  private static final double HELD_OUT = 0.2;

  private static final int LARGE_BYTES = 5_000_000;

  private Datasets() {}

  /**
   * The training and test split of a data set.
   *
   * @param isHeldOut whether the test data was held out from the training data
   */
  public record Parts(Dataset train, Dataset test, boolean isHeldOut) {

    /** Notes and warnings for the user about both splits. */
    public List<Diagnostic> notes() {
      Notes own = new Notes();
      noteUntested(own);
      noteInterleaved(own);
      return Notes.ordered(
          Stream.of(train.notes(), test.notes(), train.notesOnDividing(test), own.list())
              .flatMap(List::stream));
    }

    /** Warns if the user's test rows lie between training rows in time, which inflates scores. */
    private void noteInterleaved(Notes notes) {
      if (isHeldOut) {
        return;
      }
      DoubleSummaryStatistics trained = times(train).summaryStatistics();
      long count =
          times(test).filter(time -> time > trained.getMin() && time < trained.getMax()).count();
      notes.warnIf(
          count > 0 && train.grouping().areNeighboursAlike(),
          "test-rows-interleaved",
          "%,d of %,d test rows lie between training rows in time, so scores may be too good.",
          count,
          test.size());
    }

    private static DoubleStream times(Dataset data) {
      return data.grouping().timeline().filter(Timeline::isAbsolute).stream()
          .flatMapToDouble(
              timeline -> Arrays.stream(data.positions()).mapToDouble(timeline.times()));
    }

    private void noteUntested(Notes notes) {
      Set<String> classes = new TreeSet<>(train.classNames());
      classes.removeAll(test.classNames());
      notes.warnIf(
          !classes.isEmpty() && train.target().isEmpty(),
          "untested-classes",
          "The test data have no samples of these classes: %s.",
          DataSpec.listed(List.copyOf(classes)));
    }
  }

  /**
   * Reads the training or the test data, or everything if the data set is not divided. The formats
   * are:
   *
   * <ul>
   *   <li>tables (text, Excel, JSON, Avro, Parquet): a file, or a directory of files or partitions;
   *       those with "test" in their names are the test data
   *   <li>arrays of NumPy: an {@code .npz} file, or a directory of {@code .npy} files
   *   <li>images: a directory with a directory per class, or with two such directories, {@code
   *       train} and {@code test}
   *   <li>photos with boxes in YOLO, COCO or Pascal VOC format; the samples are their crops
   *   <li>MNIST and CIFAR-10
   * </ul>
   *
   * @throws DataFormatException if there is no such data set, or a file is broken
   */
  public static Dataset open(Path path, Split split) {
    return open(path, split, Optional.empty());
  }

  /**
   * Reads the training or the test data.
   *
   * @param label the column of a table with the classes; empty if nobody has chosen one
   */
  public static Dataset open(Path path, Split split, Optional<String> label) {
    return read(path, split, folder -> TableOptions.in(folder, label));
  }

  /**
   * Reads test data for a run. Tables take its window, and whatever else its schema says about
   * forming samples, unless their own data.yaml has these keys.
   *
   * @param label a label column that overrides both files
   * @param window the number of table rows in one sample of the run; 1 for other data
   * @param schema the file that the run was started with, if it is at hand
   * @throws DataFormatException as {@link #open} does
   */
  public static Dataset openToTest(
      Path path, Optional<String> label, int window, Optional<Path> schema) {
    TableOptions fixed =
        schema.map(file -> TableOptions.read(file, Optional.empty())).orElse(TableOptions.DEFAULTS);
    return read(path, Split.TEST, folder -> TableOptions.ofTestData(folder, label, window, fixed));
  }

  /**
   * Reads a partner's training data.
   *
   * @param agreed the schema stored when the data's owner consented to training, which replaces
   *     type inference
   * @param reading the rules by which the partner's directory has hashed its rows
   * @throws DataFormatException also if a table does not fit it
   */
  public static Dataset openAs(Path path, Optional<AgreedSchema> agreed, Reading reading) {
    return read(
        path,
        Split.TRAIN,
        folder -> TableOptions.in(folder, Optional.empty()).readingBy(agreed, reading));
  }

  /** Reads a partner's training data by the newest rules. */
  public static Dataset openAs(Path path, Optional<AgreedSchema> agreed) {
    return openAs(path, agreed, Reading.SECOND);
  }

  /** A line to show before a large table is read, because that takes a while. */
  public static Optional<Diagnostic> progress(Path path) {
    try (Stream<Path> files = Files.walk(path, FileVisitOption.FOLLOW_LINKS)) {
      long bytes = files.filter(Formats::isTable).mapToLong(file -> file.toFile().length()).sum();
      return bytes >= LARGE_BYTES
          ? Optional.of(Diagnostic.info("Reading %s (%s) ...", path, Figures.bytes(bytes)))
          : Optional.empty();
    } catch (IOException | UncheckedIOException _) {
      return Optional.empty(); // the reader says what is wrong
    }
  }

  private static Dataset read(Path path, Split split, Function<Path, TableOptions> options) {
    return reading(
        path,
        () -> {
          DataSource source = Formats.at(path, options);
          if (split == Split.TEST) {
            return source.test().orElse(source.train()).get();
          }
          Dataset train = checkMapping(path, source.train().get());
          boolean isLabelOpen =
              TableSamples.of(train).filter(TableSamples::isLabelGuessed).isPresent();
          return isLabelOpen && source.test().isPresent()
              ? TableSamples.withLabelMissingIn(open(path, Split.TEST), train)
              : train;
        });
  }

  /**
   * Reads data for a trained model: an image, a folder of images, or what {@link #open} takes as
   * test data.
   *
   * @param window the number of table rows in one model input; 0 if the model takes no table
   * @param trainedOn the path of the training data, whose options apply if the new data have none
   * @param model how the model takes images, if it does
   * @throws DataFormatException as {@link #open} does
   */
  public static Dataset openToPredict(
      Path path, int window, Optional<Path> trainedOn, Optional<ImageInput> model) {
    return reading(path, () -> toPredict(path, window, trainedOn, model));
  }

  private static Dataset toPredict(
      Path path, int window, Optional<Path> trainedOn, Optional<ImageInput> model) {
    ImageFile image = ImageFile.at(path, String.valueOf(path.getFileName()));
    if (Files.isRegularFile(path) && !Formats.isTable(path) && image.isImage()) {
      return Images.readFor(List.of(new Images.Sample(image, "", "", 0)), model);
    }
    Optional<Dataset> images =
        window == 0 && Files.isDirectory(path)
            ? Optional.of(new ImageFolders(path))
                .filter(folders -> BoxFolders.in(path, folders).isEmpty())
                .flatMap(folders -> folders.toPredict(model))
            : Optional.empty();
    if (images.isPresent()) {
      return images.get();
    }
    DataSource source =
        Formats.at(path, folder -> TableOptions.toPredict(folder, Math.max(1, window), trainedOn));
    return source.test().orElse(source.train()).get();
  }

  /**
   * Reads training and test data. Without test data, holds out a fifth of the samples,
   * deterministically.
   *
   * @param label the column of a table with the classes; empty if nobody has chosen one
   * @throws DataFormatException as {@link #open} does
   */
  public static Parts parts(Path path, Optional<String> label) {
    return parts(path, label, _ -> Map.of());
  }

  /**
   * Reads training and test data of several sites, which may cover different periods.
   *
   * @param sites groups the samples by site, as {@code Partitioner.sites} does, so that each site's
   *     latest samples can be held out
   */
  public static Parts parts(
      Path path, Optional<String> label, Function<Dataset, Map<String, int[]>> sites) {
    return reading(
        path, () -> parts(path, Formats.at(path, folder -> TableOptions.in(folder, label)), sites));
  }

  /**
   * Like {@link #parts(Path, Optional)}, but reuses training data that are in memory, because
   * reading photos or a large table again takes minutes.
   */
  public static Parts partsWith(Dataset train, Path path, Optional<String> label) {
    return reading(
        path,
        () -> {
          DataSource files = Formats.at(path, folder -> TableOptions.in(folder, label));
          return parts(path, new DataSource(() -> train, files.test()), _ -> Map.of());
        });
  }

  private static Parts parts(
      Path path, DataSource source, Function<Dataset, Map<String, int[]>> sites) {
    Dataset found = checkMapping(path, source.train().get());
    Optional<Dataset> test = source.test().map(Supplier::get);
    Dataset train =
        test.map(heldOut -> TableSamples.withLabelMissingIn(heldOut, found))
            .orElse(found)
            .labelled();
    if (train.classes() < 2 && train.target().isEmpty()) {
      throw new DataFormatException(
          "%s has samples of a single class; a network needs at least two to learn.%s",
          path,
          train.notes().stream()
              .filter(note -> note.code().equals(TimeSeries.SKIPPED_EVENTS))
              .map(note -> " " + note.text())
              .findFirst()
              .orElse(""));
    }
    if (test.isEmpty()) {
      return holdOut(path, train, sites);
    }
    Optional<String> column = TableSamples.of(train).flatMap(TableSamples::label);
    Dataset labelled = test.get().labelledBy(column, train.target());
    // Competitions hide their test labels behind one placeholder, such as -1.
    Set<String> names = labelled.classNames();
    boolean isForeign = train.target().isPresent() || !train.classNames().containsAll(names);
    boolean areHidden = names.size() == 1 && labelled.size() > 1 && isForeign;
    return labelled.hasClasses() && !areHidden
        ? new Parts(train, labelled.labelled(), false)
        : holdOut(path, train.noting(List.of(unlabelled(labelled))), sites);
  }

  private static Dataset checkMapping(Path path, Dataset data) {
    if (!data.kind().hasColumnNames() && Files.isDirectory(path) && TableOptions.hasMapping(path)) {
      throw new DataFormatException(
          "data.yaml maps names only in tables, but %s has images or arrays. Rename their classes in the data.",
          path);
    }
    return data;
  }

  /** Runs a reader, and turns unexpected failures into errors that a user can understand. */
  private static <T> T reading(Path path, Supplier<T> reader) {
    try {
      return reader.get();
    } catch (DataFormatException e) {
      throw e;
    } catch (OutOfMemoryError e) {
      throw DataFormatException.tooLarge(path.toString(), e);
    } catch (RuntimeException | StackOverflowError e) {
      throw e.getCause() instanceof IOException cause
          ? DataFormatException.unreadable(path.toString(), cause)
          : new DataFormatException(e, DataFormatException.damaged(path.toString()));
    }
  }

  private static Diagnostic unlabelled(Dataset test) {
    return Diagnostic.warning(
        "unlabelled-test-data",
        "%s has no usable labels, so it is skipped, and a fifth of the other data is"
            + " held out for tests.",
        TableSamples.of(test).map(rows -> rows.table().file().toString()).orElse("The test data"));
  }

  /**
   * Holds out the latest samples of each site. If a class would then be untested, or mostly held
   * out, it takes the latest samples of each class instead.
   */
  private static BitSet latest(Dataset all, Map<String, int[]> sites, Notes notes) {
    BitSet latest = ofEach(all, sites, site -> HoldOut.latest(site, HELD_OUT).orElseThrow());
    boolean isFair =
        all.target().isPresent()
            || Arrays.stream(all.groupedBy(all::label))
                .allMatch(
                    rows -> {
                      long tested = Arrays.stream(rows).filter(latest::get).count();
                      return (tested > 0 || rows.length < 1 / HELD_OUT)
                          && 2 * tested <= rows.length;
                    });
    notes.add(
        "The latest fifth%s%s is held out for tests, ordered by %s.",
        isFair ? "" : " of each class",
        sites.isEmpty() ? "" : " at each site",
        all.grouping().timeline().orElseThrow().column());
    notes.warnIf(
        !isFair,
        "classes-differ-in-time",
        "The classes occur at different times, so the model may learn a drift instead of the"
            + " class, and scores may be too good.");
    return isFair ? latest : ofEach(all, sites, site -> HoldOut.latestOfEachClass(site, HELD_OUT));
  }

  private static BitSet ofEach(
      Dataset all, Map<String, int[]> sites, Function<Dataset, BitSet> choice) {
    if (sites.isEmpty()) {
      return choice.apply(all);
    }
    BitSet chosen = new BitSet();
    sites
        .values()
        .forEach(rows -> choice.apply(all.subset(rows)).stream().forEach(i -> chosen.set(rows[i])));
    for (int[] group : all.groups()) { // a person may be at two sites
      boolean isLate = Arrays.stream(group).allMatch(chosen::get);
      Arrays.stream(group).forEach(i -> chosen.set(i, isLate));
    }
    return chosen;
  }

  /**
   * Holds out a fifth of labelled data, the latest if they have times. With very few groups, the
   * test part is empty.
   */
  public static Parts holdOut(Dataset all) {
    return holdOut(all, _ -> Map.of());
  }

  private static Parts holdOut(
      Path path, Dataset all, Function<Dataset, Map<String, int[]>> sites) {
    Parts parts = holdOut(all, sites);
    if (parts.test().size() == 0) {
      throw new DataFormatException(
          "%s has only one sample or group in each class, so none is left for tests; add test data.",
          path);
    }
    return parts;
  }

  private static Parts holdOut(Dataset all, Function<Dataset, Map<String, int[]>> sites) {
    Notes notes = new Notes();
    boolean hasTimes = all.grouping().timeline().isPresent();
    BitSet heldOut =
        hasTimes ? latest(all, sites.apply(all), notes) : HoldOut.random(all, HELD_OUT);
    notes.warnIf(
        !hasTimes && all.grouping().areNeighboursAlike(),
        "similar-neighbours",
        "Neighbouring rows are similar, as in a time series, so scores on random test rows may be"
            + " too good. Add a time column, or provide separate test data.");

    Dataset train = all.where(i -> !heldOut.get(i)).noting(notes.list());
    return new Parts(train, all.where(heldOut::get), true);
  }
}
