package io.coppice.inference;

import io.coppice.common.Diagnostic;
import io.coppice.data.DataSpec;
import io.coppice.data.Dataset;
import io.coppice.data.image.Images;
import io.coppice.data.table.TableSamples;
import io.coppice.data.table.prediction.NewRows;
import io.coppice.data.table.prediction.RowEncoder;
import io.coppice.learning.export.Predictions;
import io.coppice.learning.export.TrainedModel;
import java.util.List;
import java.util.Optional;
import java.util.stream.IntStream;

/** The {@link Prediction} for each sample of a data set. */
public final class PredictedData {

  private final DataSpec model;
  private final Predictions outputs;
  private final Optional<NewRows> rows;
  private final List<Prediction> images;

  PredictedData(TrainedModel trained, Dataset data, Model judge) {
    model = trained.data();
    outputs = new Predictions(trained, data, judge.thresholds());
    rows = TableSamples.of(data).map(table -> new NewRows(table, model));
    images =
        IntStream.range(0, data.samples().areImages() ? data.size() : 0)
            .mapToObj(
                i ->
                    judge.ofSample(
                        outputs.inputs(), i, Images.part(data, i).isPresent(), plain(i, List.of())))
            .toList();
  }

  public Prediction get(int sample) {
    if (!images.isEmpty()) {
      return images.get(sample);
    }
    if (rows.isEmpty()) {
      return plain(sample, List.of());
    }
    RowEncoder.Review review = rows.get().review(sample);
    return review.isEmpty() ? Prediction.EMPTY : plain(sample, review.warnings());
  }

  private Prediction plain(int sample, List<Diagnostic> warnings) {
    return Prediction.of(model, outputs.predicted(sample), outputs.values(sample), warnings);
  }

  /** The network's outputs, also for empty samples, and their scores. */
  public Predictions outputs() {
    return outputs;
  }

  /** Empty unless the data are a table. */
  public Optional<NewRows> rows() {
    return rows;
  }
}
