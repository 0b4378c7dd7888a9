package io.coppice.serving;

import io.coppice.common.model.Weights;
import io.coppice.data.DataSpec;
import io.coppice.data.Feature;
import io.coppice.engine.nn.Architecture;
import io.coppice.engine.nn.Loss;
import io.coppice.learning.export.TrainedModel;
import io.coppice.partner.card.ModelCard;
import java.io.IOException;
import java.nio.file.Path;
import java.util.List;
import java.util.Optional;
import java.util.OptionalDouble;

/** Models of hospital stays whose answers a test can work out by hand. */
public final class Stays {

  public static final Feature CRP = new Feature.Number("crp", 10, 2, OptionalDouble.empty());
  public static final Feature OXYGEN = new Feature.Category("oxygen", List.of("None", "mask"));

  private Stays() {}

  /**
   * Writes a model of crp and oxygen. The logit of "ill" is the weighted sum of its first inputs.
   * The first ones are {@code (crp - 10) / 2} of each row of a window.
   */
  public static Path write(Path file, String run, int window, float... weights) throws IOException {
    return write(file, run, List.of(CRP, OXYGEN), window, weights);
  }

  static Path write(Path file, String run, List<Feature> columns, int window, float... weights)
      throws IOException {
    DataSpec data = DataSpec.ofTable(Optional.of("label"), List.of("ill", "well"), columns);
    Architecture network = new Architecture("logistic", data.inputs(), 1, window, 2);
    float[] parameters = new float[network.layout().size()];
    System.arraycopy(weights, 0, parameters, 0, weights.length);
    Weights model = Weights.full(network.layout(), parameters);
    Loss loss = Loss.SOFTMAX_CROSS_ENTROPY;
    ModelCard.of(new TrainedModel(run, 0, 0, network, loss, data, model, "", List.of()))
        .write(file);
    return file;
  }
}
