package io.coppice.data;

import io.coppice.common.Numbers;
import io.coppice.common.user.DataFormatException;
import java.util.Arrays;
import java.util.BitSet;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.OptionalLong;
import java.util.concurrent.atomic.AtomicInteger;
import java.util.function.IntFunction;
import java.util.function.IntPredicate;

/**
 * The values of a data set in memory. The default methods suit plain arrays; tables and images
 * override them.
 */
public interface Samples {

  /** Writes a sample's values to {@code target} from {@code offset} on. */
  void copy(int sample, float[] target, int offset);

  /** A sample's name in messages: the file of an image, else its position. */
  default String name(int sample) {
    return String.valueOf(sample);
  }

  /**
   * Fits the samples to a network's input shape. The number of classes is ignored.
   *
   * @return empty if that is not possible
   */
  default Optional<Samples> shaped(Dataset.Shape found, Dataset.Shape wanted, ImageFit fit) {
    return Optional.empty();
  }

  /** Whether the samples are images that can be converted to another size and colour mode. */
  default boolean areResizable() {
    return false;
  }

  /** The names of the columns; empty if they have none. */
  default List<String> features() {
    return List.of();
  }

  /** See {@link Dataset#leftOutRows}. */
  default BitSet leftOutRows() {
    return new BitSet();
  }

  /**
   * Returns a copy in which no model learns from a column; empty if the samples have no columns.
   */
  default Optional<Samples> without(String column) {
    return Optional.empty();
  }

  /** A sentence to append on how to map classes that a run does not know; it may be empty. */
  default String adviceOnClasses(DataSpec spec) {
    return " To add a class, the operator starts a run with samples of it in --data.";
  }

  /** A hash of these columns of a sample; empty if it has no columns. */
  default OptionalLong hash(int sample, List<String> columns) {
    return OptionalLong.empty();
  }

  /**
   * Returns all samples, labelled by the given column; empty if these data offer no choice of
   * labels.
   *
   * @param label the label column's name; empty to keep the present one
   * @param isNumber whether the run is a regression
   */
  default Optional<Dataset> labelledBy(Optional<String> label, boolean isNumber) {
    return Optional.empty();
  }

  /** Tests whether the label of a sample is one of a run's codes for a missing value. */
  default IntPredicate hasLabelGap(DataSpec spec) {
    return _ -> false;
  }

  /**
   * The label of each sample in a run with secure aggregation, as text.
   *
   * @throws DataFormatException if the run must not read the data like this
   */
  default IntFunction<String> privateLabels(Dataset data, DataSpec spec) {
    data.labels().check();
    return data.labels()::name;
  }

  /**
   * Encodes the values as network inputs, by the run's columns.
   *
   * @param warnings collects signs that the data do not match the run
   * @throws DataFormatException if a column is missing
   */
  default Samples asInputs(DataSpec spec, Notes warnings) {
    return this;
  }

  /** Suggests the preprocessing for {@code data}, a view of these samples. */
  default DataSpec propose(Dataset data, List<String> classes, Notes notes) {
    if (!areImages()) {
      Labels.noteNumbered(classes, notes);
    }
    return DataSpec.ofClasses(classes).scaledBy(defaultScaling(data));
  }

  /** A channel's name in messages: for a table, its file and column. */
  default String channelName(int channel) {
    return "Feature " + channel + " (counted from 0)";
  }

  /**
   * The median raw value of each column with a piecewise-linear encoding. It reveals a wrong unit,
   * which the bounded inputs would hide.
   *
   * @return the medians, standardised with the run's statistics, and keyed by each column's first
   *     channel
   */
  default Map<Integer, Double> mediansBehindRamps(int[] samples) {
    return Map.of();
  }

  /** How a run should scale these values. Measurements get mean 0 and deviation 1. */
  default PixelScaling defaultScaling(Dataset data) {
    return Moments.of(RareValueSuppression.clipOutliers(data, Bounds::widened));
  }

  /** For each binary column, in table order, the set of these samples that have a 1. */
  default List<BitSet> flags(int[] samples) {
    return List.of();
  }

  /** Whether the values are pixels. */
  default boolean areImages() {
    return false;
  }

  /**
   * Returns a copy in which at least five people share each category and number that occurs.
   *
   * @param samples the indexes of the samples that count
   * @param persons the person id of each of these samples
   */
  default Samples withoutRareValues(int[] samples, long[] persons, Notes notes) {
    return this;
  }

  /**
   * One byte per value, as in a file; 255 becomes 1.
   *
   * @param defaultScaling the customary normalisation of a benchmark such as CIFAR-10; empty for
   *     other images
   */
  @SuppressWarnings("ArrayRecordComponent") // equals and hashCode are never used
  record OfBytes(byte[] bytes, int sampleSize, Optional<PixelScaling> defaultScaling)
      implements Samples {

    private static final float[] FRACTIONS = Numbers.floats(256, i -> i / 255f);

    public OfBytes(byte[] bytes, int sampleSize) {
      this(bytes, sampleSize, Optional.empty());
    }

    @Override
    public PixelScaling defaultScaling(Dataset data) {
      return defaultScaling.orElse(PixelScaling.none(data.channels()));
    }

    @Override
    public boolean areImages() {
      return true;
    }

    @Override
    public void copy(int sample, float[] target, int offset) {
      int from = sample * sampleSize;
      for (int i = 0; i < sampleSize; i++) {
        target[offset + i] = FRACTIONS[bytes[from + i] & 0xff];
      }
    }
  }

  /** Measurements, one array per sample. */
  @SuppressWarnings("ArrayRecordComponent") // equals and hashCode are never used
  record OfFloats(float[][] images) implements Samples {

    /** Transposes if needed, because an array does not say which of its dimensions are channels. */
    @Override
    public Optional<Samples> shaped(Dataset.Shape found, Dataset.Shape wanted, ImageFit fit) {
      List<Integer> lengths = found.lengths();
      boolean isSameSize = found.sampleSize() == wanted.sampleSize();
      if (lengths.equals(wanted.lengths())
          || (lengths.size() == 1 && wanted.channels() == 1 && isSameSize)) {
        return Optional.of(this);
      }
      return lengths.size() == 2 && lengths.reversed().equals(wanted.lengths())
          ? Optional.of(new Transposed(this, lengths.getFirst(), lengths.getLast()))
          : Optional.empty();
    }

    @Override
    public void copy(int sample, float[] target, int offset) {
      System.arraycopy(images[sample], 0, target, offset, images[sample].length);
    }
  }

  /** Samples whose rows become columns, such as signals that were stored step by step. */
  record Transposed(Samples source, int rows, int columns) implements Samples {

    @Override
    public void copy(int sample, float[] target, int offset) {
      float[] values = new float[rows * columns];
      source.copy(sample, values, 0);
      for (int i = 0; i < values.length; i++) {
        target[offset + i % columns * rows + i / columns] = values[i];
      }
    }
  }

  /** A view that transforms the values of other samples, and keeps their channels. */
  interface Derived extends Samples {
    Samples source();

    @Override
    default String channelName(int channel) {
      return source().channelName(channel);
    }

    @Override
    default Map<Integer, Double> mediansBehindRamps(int[] samples) {
      return source().mediansBehindRamps(samples);
    }
  }

  /** A view that rounds inputs for privacy. {@code levels} is keyed by the input's index. */
  record Rounded(Samples source, Map<Integer, Microaggregation> levels) implements Derived {
    @Override
    public void copy(int sample, float[] target, int offset) {
      source.copy(sample, target, offset);
      levels.forEach((i, grid) -> target[offset + i] = grid.round(target[offset + i]));
    }
  }

  /** A view that clips each input to its own bounds. */
  record Clamped(Samples source, List<Bounds> bounds) implements Derived {

    @Override
    public void copy(int sample, float[] target, int offset) {
      source.copy(sample, target, offset);
      for (int i = 0; i < bounds.size(); i++) {
        target[offset + i] = bounds.get(i).clamp(target[offset + i]);
      }
    }
  }

  /** Samples of {@code size} values that are computed only once. */
  record Cached(Samples source, int size, Map<Integer, float[]> known) implements Derived {

    @Override
    public void copy(int sample, float[] target, int offset) {
      float[] values = known.get(sample);
      if (values == null) {
        source.copy(sample, target, offset);
        known.put(sample, Arrays.copyOfRange(target, offset, offset + size));
      } else {
        System.arraycopy(values, 0, target, offset, size);
      }
    }
  }

  /** A view that calls a hook before every 16th sample that is read. */
  record Pausing(Samples source, Runnable pause, AtomicInteger reads) implements Derived {

    @Override
    public void copy(int sample, float[] target, int offset) {
      if (reads.getAndIncrement() % 16 == 0) {
        pause.run();
      }
      source.copy(sample, target, offset);
    }

    @Override
    public boolean areImages() {
      return source.areImages();
    }
  }

  /** A view that scales each channel. {@code plane} is the number of values per channel. */
  record Scaled(Samples source, PixelScaling scaling, int plane) implements Derived {

    @Override
    public String name(int sample) {
      return source.name(sample);
    }

    @Override
    public boolean areImages() {
      return source.areImages();
    }

    @Override
    public List<BitSet> flags(int[] samples) {
      return source.flags(samples);
    }

    @Override
    public Samples withoutRareValues(int[] samples, long[] persons, Notes notes) {
      return new Scaled(source.withoutRareValues(samples, persons, notes), scaling, plane);
    }

    @Override
    public void copy(int sample, float[] target, int offset) {
      source.copy(sample, target, offset);
      scaling.apply(target, offset, plane);
    }
  }

  /** Adds labels such as {@code NA}, which were read as missing, but are classes of this run. */
  default Labels labelsOf(DataSpec spec, Labels found) {
    return found;
  }
}
