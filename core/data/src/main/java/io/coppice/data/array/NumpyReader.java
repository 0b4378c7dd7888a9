package io.coppice.data.array;

import static io.coppice.common.Preconditions.format;

import io.coppice.common.user.DataFormatException;
import io.coppice.data.DataFiles;
import io.coppice.data.DataSource;
import io.coppice.data.DataSpec;
import io.coppice.data.Dataset;
import io.coppice.data.Labels;
import io.coppice.data.Notation;
import io.coppice.data.Notes;
import io.coppice.data.Samples;
import io.coppice.data.image.Images;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.List;
import java.util.Locale;
import java.util.Optional;
import java.util.stream.IntStream;

/**
 * Reads samples and labels from NumPy's arrays. They are found by their names: {@code x} and {@code
 * y}, {@code x_train} and {@code y_train}, {@code train_images} and {@code train_labels}, and so
 * on.
 */
/*
 *  The first axis indexes the samples. A 2-D array holds rows of features, a 3-D array grey images,
 *  and a 4-D array images with their channels first or last. Bytes are read as pixels. Other types
 *  are read as measurements, which preprocessing standardises.
 */
public final class NumpyReader {

  private static final String SAMPLES = "x|data|images?|features?|samples?|signals?|inputs?|arr_0";
  private static final String LABELS = "y|targets?|labels?|class|classes|outputs?|arr_1";

  /** Patterns for the array names of unsplit data, training data and test data. */
  private static final String WHOLE = "%s";

  private static final String TRAIN = "train_?(%1$s)|(%1$s)_?train";
  private static final String TEST = "test_?(%1$s)|(%1$s)_?test";

  /** The memory for a sample's label and group, besides its values. */
  private static final int BYTES_PER_SAMPLE = 150;

  private NumpyReader() {}

  /** Reads one {@code .npz} file that holds a whole training or test set. */
  public static Dataset readArchives(List<Path> archives) {
    if (archives.size() > 1) {
      throw new DataFormatException(
          "%s has several archives, such as %s; name one.",
          archives.getFirst().getParent(), archives.getFirst());
    }
    return of(NumpyArrays.in(archives.getFirst())).train().get();
  }

  /** A single array. Without labels, its samples can only be predicted. */
  public static DataSource ofSamples(Path file) {
    String problem = file + " is a single array; name the directory with x.npy and y.npy.";
    return DataSource.unlabelled(problem, () -> unlabelled(NumpyArrays.read(file), problem));
  }

  public static DataSource of(NumpyArrays arrays) {
    String kinds = SAMPLES + "|" + LABELS;
    String train = named(arrays, TRAIN, kinds).isEmpty() ? WHOLE : TRAIN;
    List<String> others = new ArrayList<>(arrays.names());
    others.removeAll(named(arrays, train, kinds));
    others.removeAll(named(arrays, TEST, kinds));
    Notes notes = new Notes();
    notes.warnIf(
        !others.isEmpty(), "skipped-arrays", "Skipped these arrays: %s.", DataSpec.listed(others));
    return new DataSource(
        () -> read(arrays, train).noting(notes.list()),
        named(arrays, TEST, kinds).isEmpty()
            ? Optional.empty()
            : Optional.of(() -> read(arrays, TEST)));
  }

  private static List<String> named(NumpyArrays arrays, String part, String kinds) {
    String names = String.format(part, kinds);
    return arrays.names().stream()
        .filter(name -> name.toLowerCase(Locale.ROOT).replace('-', '_').matches(names))
        .toList();
  }

  private static Dataset read(NumpyArrays arrays, String part) {
    List<String> samples = named(arrays, part, SAMPLES);
    List<String> labels = named(arrays, part, LABELS);
    String problem =
        format(
            "%s needs an array x with the samples and an array y with their labels, or x_train,"
                + " y_train, x_test and y_test; there are %s.",
            arrays.where(), DataSpec.listed(arrays.names()));
    if (samples.size() != 1 || labels.size() > 1) {
      throw new DataFormatException(problem);
    }
    NumpyArray values = arrays.read(samples.getFirst());
    return labels.isEmpty()
        ? unlabelled(values, problem)
        : dataset(values, arrays.read(labels.getFirst()));
  }

  private static Dataset unlabelled(NumpyArray samples, String problem) {
    checkSamples(samples);
    return dataset(samples, Labels.unknown(samples.shape()[0], problem));
  }

  private static void checkSamples(NumpyArray samples) {
    int[] shape = samples.shape();
    if (shape.length < 2 || shape.length > 4 || !samples.isNumeric() || samples.entrySize() < 1) {
      throw new DataFormatException(
          "%s has %d dimensions; it must hold numbers in 2 (rows of features), 3 (grey images)"
              + " or 4 (images with channels).",
          samples.where(), shape.length);
    }
    if (shape[0] == 0) {
      throw new DataFormatException(samples.where() + " is empty.");
    }
    double values = (samples.isBytes() ? 1.0 : Float.BYTES) * samples.entrySize();
    DataFiles.checkRoom(samples.where(), shape[0] * (values + BYTES_PER_SAMPLE));
  }

  private static Dataset dataset(NumpyArray samples, NumpyArray labels) {
    checkSamples(samples);
    int[] shape = samples.shape();
    if (labels.shape().length < 1 || labels.shape().length > 2 || labels.shape()[0] != shape[0]) {
      throw new DataFormatException(
          "%s must have one label for each of the %d samples in %s; its shape is %s.",
          labels.where(), shape[0], samples.where(), Arrays.toString(labels.shape()));
    }
    Labels.Builder classes = new Labels.Builder();
    for (int i = 0; i < shape[0]; i++) {
      int sample = i;
      String name =
          labels.entrySize() == 1 ? Notation.composed(labels.text(i)) : position(labels, i);
      classes.add(name, () -> labels.where() + "[" + sample + "]: ");
    }
    return dataset(samples, samples.isBytes() ? classes.build() : classes.build().orNumbers());
  }

  /** Decodes a one-hot label. */
  private static String position(NumpyArray labels, int sample) {
    int classes = labels.entrySize();
    int[] ones =
        IntStream.range(0, labels.isNumeric() ? classes : 0)
            .filter(c -> labels.number(sample * classes + c) != 0)
            .toArray();
    if (ones.length != 1 || labels.number(sample * classes + ones[0]) != 1) {
      throw new DataFormatException(
          "%s[%d] must be a class, or zeros and a single one; for probabilities, save"
              + " y.argmax(axis=1).",
          labels.where(), sample);
    }
    return String.valueOf(ones[0]);
  }

  /**
   * How the values of a sample are arranged.
   *
   * @param channelsLast whether the order is row, column, channel (HWC)
   */
  private record Layout(int channels, int height, int width, boolean channelsLast) {

    /**
     * Converts an index in the order channel, row, column (CHW) to the index in the stored sample.
     */
    int source(int value) {
      int plane = height * width;
      return channelsLast ? value % plane * channels + value / plane : value;
    }
  }

  private static Layout layout(int[] shape) {
    if (shape.length == 2) {
      return new Layout(shape[1], 1, 1, false);
    }
    if (shape.length == 3) {
      return new Layout(1, shape[1], shape[2], false);
    }
    boolean first = shape[1] == 1 || shape[1] == 3;
    boolean last =
        !first && (shape[3] == 1 || shape[3] == 3 || shape[3] < Math.min(shape[1], shape[2]));
    return last
        ? new Layout(shape[3], shape[1], shape[2], true)
        : new Layout(shape[1], shape[2], shape[3], false);
  }

  private static Dataset dataset(NumpyArray samples, Labels labels) {
    Layout layout = layout(samples.shape());
    int count = labels.ids().length;
    int size = samples.entrySize();
    Dataset.Shape shape =
        new Dataset.Shape(layout.channels, layout.height, layout.width, labels.outputs());
    if (samples.isBytes()) {
      byte[] pixels = new byte[count * size];
      for (int i = 0; i < pixels.length; i++) {
        pixels[i] = samples.byteAt(i / size * size + layout.source(i % size));
      }
      boolean areImages = shape.height() > 1 && (shape.channels() == 1 || shape.channels() == 3);
      return areImages
          ? Images.ofArray(shape, pixels, labels)
          : new Dataset(shape, new Samples.OfBytes(pixels, size), labels);
    }
    float[][] values = new float[count][size];
    for (int i = 0; i < count; i++) {
      for (int v = 0; v < size; v++) {
        values[i][v] = (float) samples.number(i * size + layout.source(v));
        if (!Float.isFinite(values[i][v])) {
          throw new DataFormatException(
              "%s: Sample %d has a value that is not a finite number: %s. np.nan_to_num replaces it.",
              samples.where(), i, values[i][v]);
        }
      }
    }
    return new Dataset(shape, new Samples.OfFloats(values), labels);
  }
}
