package io.coppice.learning.export;

import io.coppice.learning.data.DataFormatException;
import io.coppice.learning.data.image.ImageInput;
import io.coppice.learning.engine.KernelPolicy;
import io.coppice.learning.training.Predictor;
import java.nio.file.Path;
import java.util.OptionalDouble;

/**
 * A trained model that says what an image shows. This is all that other programs need; there is no
 * Kafka in it. Threads take turns.
 *
 * <pre>{@code
 * try (SavedModel model = SavedModel.open(Path.of("digits.onnx"))) {
 *   Answer answer = model.predict(Files.readAllBytes(Path.of("seven.png")));
 * }
 * }</pre>
 */
public final class SavedModel implements AutoCloseable {

  /**
   * What a model says.
   *
   * @param name of the class, or the predicted number in its unit
   * @param probability of the class, in [0, 1]; empty for a number
   */
  public record Answer(String name, OptionalDouble probability) {}

  private final TrainedModel model;
  private final ImageInput input;
  private final Predictor predictor;

  /**
   * @throws DataFormatException if the model does not take images
   */
  public SavedModel(TrainedModel model) {
    this.model = model;
    this.input = model.imageInput();
    this.predictor = model.predictor(1, KernelPolicy.USUAL);
  }

  /**
   * Opens a file from {@code coppice model export}.
   *
   * @throws DataFormatException if there is no such file, or its model does not take images
   */
  public static SavedModel open(Path file) {
    return new SavedModel(CompactModel.of(OnnxFile.read(file)));
  }

  /**
   * Says what an image shows. Its size and colours are adapted to the model.
   *
   * @param image a JPEG, PNG, WebP, GIF, BMP or TIFF file
   * @throws DataFormatException if it is not an image, or damaged
   */
  public Answer predict(byte[] image) {
    return predict(input.read("This file", image));
  }

  /** How images become the values that {@link #predict(float[])} takes. */
  public ImageInput input() {
    return input;
  }

  /**
   * Says what the network's input shows.
   *
   * @param values from {@link #input}
   */
  public synchronized Answer predict(float[] values) {
    predictor.read(values);
    predictor.compute();
    if (model.data().target().isPresent()) {
      double number = model.data().target().get().number(predictor.logit(0, 0));
      return new Answer(String.valueOf((float) number), OptionalDouble.empty());
    }
    int label = predictor.predicted(0);
    return new Answer(
        model.data().classes().get(label), OptionalDouble.of(predictor.probability(0, label)));
  }

  @Override
  public synchronized void close() {
    predictor.close();
  }
}
