package io.coppice.learning.data.source;

import static io.coppice.learning.Preconditions.format;

import io.coppice.learning.data.DataFormatException;
import io.coppice.learning.data.DataSource;
import io.coppice.learning.data.DataSpec;
import io.coppice.learning.data.Dataset;
import io.coppice.learning.data.partition.Partitioners;
import io.coppice.learning.data.table.TableSamples;
import io.coppice.learning.random.SplitMix64;
import java.io.IOException;
import java.nio.file.Path;
import java.util.BitSet;
import java.util.List;
import java.util.Optional;
import java.util.Set;
import java.util.TreeSet;
import java.util.function.Supplier;
import java.util.stream.IntStream;
import java.util.stream.Stream;

/** Opens data sets. The files show the format, so most users need no options. */
public final class Datasets {

  /** Without test data, every fifth sample is held out. */
  private static final int HELD_OUT = 5;

  private Datasets() {}

  /**
   * The two parts of a data set.
   *
   * @param isHeldOut whether the test data was held out from the training data
   */
  public record Parts(Dataset train, Dataset test, boolean isHeldOut) {

    /** What a person should know about both parts. */
    public List<String> notes() {
      return Stream.of(train.notes(), test.notes(), train.notesOnDividing(test), untested())
          .flatMap(List::stream)
          .distinct()
          .toList();
    }

    private List<String> untested() {
      Set<String> classes = new TreeSet<>(train.classNames());
      classes.removeAll(test.classNames());
      return classes.isEmpty() || train.target().isPresent()
          ? List.of()
          : List.of("There is nothing to test " + DataSpec.listed(List.copyOf(classes)) + " with.");
    }
  }

  /**
   * Reads the training or the test data, or everything if the data set is not divided. The formats
   * are:
   *
   * <ul>
   *   <li>tables (text, Excel, JSON, Parquet): a file, or a directory of files; those with "test"
   *       in their names are the test data
   *   <li>arrays of NumPy: an {@code .npz} file, or a directory of {@code .npy} files
   *   <li>images: a directory with a directory per class, or with two such directories, {@code
   *       train} and {@code test}
   *   <li>MNIST and CIFAR-10
   * </ul>
   *
   * @throws DataFormatException if there is no such data set, or a file is broken
   */
  public static Dataset open(Path path, Split split) {
    return open(path, split, Optional.empty());
  }

  /**
   * Reads one part.
   *
   * @param label the column of a table with the classes; empty if nobody has chosen one
   */
  public static Dataset open(Path path, Split split, Optional<String> label) {
    return reading(
        path,
        () -> {
          DataSource source = Formats.at(path, label);
          if (split == Split.TEST) {
            return source.test().orElse(source.train()).get();
          }
          Dataset train = source.train().get();
          boolean isLabelOpen =
              TableSamples.of(train).filter(TableSamples::isLabelGuessed).isPresent();
          return isLabelOpen && source.test().isPresent()
              ? TableSamples.withLabelMissingIn(source.test().get().get(), train)
              : train;
        });
  }

  /**
   * Reads training and test data. Without test data, holds out a fifth of the samples, always the
   * same.
   *
   * @param label the column of a table with the classes; empty if nobody has chosen one
   * @throws DataFormatException as {@link #open} does
   */
  public static Parts parts(Path path, Optional<String> label) {
    return reading(path, () -> parts(path, Formats.at(path, label)));
  }

  private static Parts parts(Path path, DataSource source) {
    Dataset found = source.train().get();
    Optional<Dataset> test = source.test().map(Supplier::get);
    Dataset train =
        test.map(own -> TableSamples.withLabelMissingIn(own, found)).orElse(found).labelled();
    if (train.classes() < 2 && train.target().isEmpty()) {
      throw new DataFormatException(
          path + " has samples of a single class; a network needs at least two to learn.");
    }
    if (test.isEmpty()) {
      return holdOut(path, train);
    }
    Optional<String> column = TableSamples.of(train).flatMap(TableSamples::label);
    Dataset labelled = test.get().labelledBy(column, train.target());
    // Competitions hide the labels behind one value, such as -1.
    Set<String> names = labelled.classNames();
    boolean isForeign = train.target().isPresent() || !train.classNames().containsAll(names);
    boolean areHidden = names.size() == 1 && labelled.size() > 1 && isForeign;
    return labelled.hasClasses() && !areHidden
        ? new Parts(train, labelled.labelled(), false)
        : holdOut(path, train.noting(List.of(unlabelled(labelled))));
  }

  /** Readers check their input. This turns every other failure into a sentence. */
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

  private static String unlabelled(Dataset test) {
    return format(
        "%s has no usable labels, so it is left out. A fifth of the other data is kept for tests.",
        TableSamples.of(test).map(rows -> rows.table().file().toString()).orElse("The test data"));
  }

  /** Takes groups of each class, because tests need rare classes, too. */
  private static Parts holdOut(Path path, Dataset all) {
    BitSet heldOut = new BitSet();
    List<List<int[]>> classes = Partitioners.byClass(all);
    for (int c = 0; c < classes.size(); c++) {
      List<int[]> groups = classes.get(c);
      int[] order = new SplitMix64(c).permutation(groups.size());
      int count = Math.max(Math.round((float) order.length / HELD_OUT), order.length > 1 ? 1 : 0);
      Partitioners.samples(groups, order, 0, count).forEach(heldOut::set);
    }
    if (heldOut.isEmpty()) {
      throw new DataFormatException(
          "%s has only one sample or group in each class, so none is left for tests; add test data.",
          path);
    }
    int[] train = IntStream.range(0, all.size()).filter(i -> !heldOut.get(i)).toArray();
    return new Parts(all.subset(train), all.subset(heldOut.stream().toArray()), true);
  }
}
