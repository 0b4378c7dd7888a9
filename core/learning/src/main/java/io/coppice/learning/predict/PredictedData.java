package io.coppice.learning.predict;

import io.coppice.learning.data.DataSpec;
import io.coppice.learning.data.Dataset;
import io.coppice.learning.data.table.NewRows;
import io.coppice.learning.data.table.TableSamples;
import io.coppice.learning.export.Predictions;
import io.coppice.learning.export.TrainedModel;
import java.util.BitSet;
import java.util.List;
import java.util.Optional;
import java.util.function.IntPredicate;
import java.util.stream.IntStream;

/** The {@link Prediction} for each sample of a data set. */
public final class PredictedData {

  private final DataSpec model;
  private final Predictions outputs;
  private final Optional<NewRows> rows;
  private final BitSet empty = new BitSet();

  PredictedData(TrainedModel trained, Dataset data) {
    model = trained.data();
    outputs = new Predictions(trained, data);
    rows = TableSamples.of(data).map(table -> new NewRows(table, model));
    IntPredicate isEmpty = data.samples().areImages() ? this::isBlankImage : this::isBlankRow;
    IntStream.range(0, data.size()).filter(isEmpty).forEach(empty::set);
  }

  public Prediction get(int sample) {
    List<String> doubts = rows.map(table -> table.doubts(sample)).orElse(List.of());
    return empty.get(sample)
        ? Prediction.EMPTY
        : Prediction.of(model, outputs.predicted(sample), outputs.values(sample), doubts);
  }

  /** The network's outputs, also for empty samples, and their scores. */
  public Predictions outputs() {
    return outputs;
  }

  /** Empty unless the data are a table. */
  public Optional<NewRows> rows() {
    return rows;
  }

  private boolean isBlankRow(int sample) {
    return rows.filter(table -> table.missing(sample) == 1).isPresent();
  }

  private boolean isBlankImage(int sample) {
    Dataset images = outputs.inputs();
    float[] pixels = new float[images.imageSize()];
    images.copySample(sample, pixels, 0);
    return hasOneColour(pixels, images.channels());
  }

  static boolean hasOneColour(float[] pixels, int channels) {
    int plane = pixels.length / channels;
    return IntStream.range(0, pixels.length).allMatch(i -> pixels[i] == pixels[i - i % plane]);
  }
}
