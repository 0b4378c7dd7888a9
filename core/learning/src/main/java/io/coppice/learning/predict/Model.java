package io.coppice.learning.predict;

import io.coppice.learning.data.DataFormatException;
import io.coppice.learning.data.Dataset;
import io.coppice.learning.data.Feature;
import io.coppice.learning.data.table.NewRows;
import io.coppice.learning.engine.KernelPolicy;
import io.coppice.learning.export.CompactModel;
import io.coppice.learning.export.OnnxFile;
import io.coppice.learning.export.Predictions;
import io.coppice.learning.export.TrainedModel;
import io.coppice.learning.training.Predictor;
import java.nio.file.Path;
import java.util.List;
import java.util.Map;
import org.jspecify.annotations.Nullable;

/**
 * A trained model, with the preprocessing of its run.
 *
 * <pre>{@code
 * try (Model model = Model.open(Path.of("clinic-a/current/model.onnx"))) {
 *   Prediction prediction = model.predict(Map.of("age", 61, "smoker", "never"));
 * }
 * }</pre>
 *
 * <p>Thread-safe, but threads take turns; open one model per thread to compute in parallel. After
 * {@link #close}, predictions throw an {@link IllegalStateException}.
 */
public final class Model implements AutoCloseable {

  private final TrainedModel model;
  private final Predictor predictor;
  private boolean isClosed;

  /** For Coppice's own commands; other programs call {@link #open}. */
  public Model(TrainedModel trained) {
    model = CompactModel.of(trained);
    predictor = model.predictor(1, KernelPolicy.USUAL);
  }

  /**
   * Reads an ONNX file that Coppice has written. Later changes to the file have no effect.
   *
   * @throws DataFormatException if the file is missing, damaged, or from another program
   */
  public static Model open(Path file) {
    return new Model(OnnxFile.read(file));
  }

  /** The columns that each row must have; empty unless the model takes a table. */
  public List<String> columns() {
    return model.data().columns().stream().map(Feature::name).toList();
  }

  /** The successive rows that make one sample: 1, more for a time series, or 0 without a table. */
  public int window() {
    return columns().isEmpty()
        ? 0
        : model.architecture().stack().input().size() / model.data().inputs();
  }

  /**
   * Predicts one row of a table.
   *
   * @param row numbers, booleans or strings by column, unscaled and in the units of the training
   *     data. Null, NaN and "" are missing values. Further columns are ignored
   * @throws DataFormatException if a column is absent, or the model takes no single rows
   */
  public Prediction predict(Map<String, ? extends @Nullable Object> row) {
    return predict(List.of(row));
  }

  /**
   * Predicts one window of a time series.
   *
   * @param rows as many as {@link #window}, oldest first; each as in {@link #predict(Map)}
   * @throws DataFormatException if a column is absent, or the model takes another number of rows
   */
  public Prediction predict(List<? extends Map<String, ? extends @Nullable Object>> rows) {
    int window = window();
    if (window == 0) {
      throw new DataFormatException("The model takes images or arrays, not rows of a table.");
    }
    if (rows.size() != window) {
      throw new DataFormatException(
          "The model takes a window of %d rows, not %d.", window, rows.size());
    }
    NewRows sample = NewRows.of(rows, model.data());
    return sample.missing(0) == 1 ? Prediction.EMPTY : compute(sample.inputs(0), sample.doubts(0));
  }

  /**
   * Predicts an image of any size, in colour or grey. One of a single colour gets no answer.
   *
   * @param image the bytes of a JPEG, PNG, WebP, GIF, BMP or TIFF file
   * @throws DataFormatException if they are no image, or the model takes none
   */
  public Prediction predict(byte[] image) {
    return ofPixels(model.imageInput().read("This file", image));
  }

  /** For Coppice's own commands: predicts a video frame, as {@code ImageInput} takes it. */
  public Prediction predictFrame(byte[] rgb) {
    return ofPixels(model.imageInput().read(rgb));
  }

  /** For Coppice's own commands: predicts a data set as it was read, in batches. */
  public PredictedData predictAll(Dataset data) {
    return new PredictedData(model, data);
  }

  private Prediction ofPixels(float[] pixels) {
    return PredictedData.hasOneColour(pixels, model.architecture().channels())
        ? Prediction.EMPTY
        : compute(pixels, List.of());
  }

  private synchronized Prediction compute(float[] inputs, List<String> warnings) {
    if (isClosed) {
      throw new IllegalStateException("The model is closed.");
    }
    predictor.read(inputs);
    predictor.compute();
    double[] outputs = Predictions.values(predictor, 0, model.data().target());
    return Prediction.of(model.data(), predictor.predicted(0), outputs, warnings);
  }

  @Override
  public synchronized void close() {
    if (!isClosed) {
      isClosed = true;
      predictor.close();
    }
  }
}
