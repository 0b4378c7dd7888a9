package io.coppice.run.view;

import io.coppice.common.CoppiceVersion;
import io.coppice.common.Figures;
import io.coppice.engine.nn.AddedNormalisation;
import io.coppice.engine.nn.LayerStack;
import io.coppice.learning.export.CompactModel;
import io.coppice.learning.export.OnnxFile;
import io.coppice.learning.export.TrainedModel;
import io.coppice.run.Footprint;
import io.coppice.run.NetworkShape;
import io.coppice.run.SizeLimit;
import io.coppice.run.TrainingPlan;
import io.coppice.run.view.PruningSavings.Row;
import java.util.List;

/**
 * What a model needs, beside the network that the user gave: before it was narrowed, cut or pruned.
 */
public record ModelSize(List<Row> rows) {

  /**
   * Measures a run's model as its default export writes it.
   *
   * @throws IllegalArgumentException if the model cannot be exported compactly
   */
  public static ModelSize of(TrainingPlan run, TrainedModel trained) {
    TrainedModel model = SizeLimit.of(run.definition()).rounded(trained);
    LayerStack given =
        NetworkShape.given(run.definition())
            .map(AddedNormalisation::remove)
            .orElse(model.architecture().stack());
    TrainedModel compact = CompactModel.of(model);
    Footprint needs = Footprint.of(model);
    long givenBytes = OnnxFile.unprunedSize(model, given.layout(), CoppiceVersion.read());
    return new ModelSize(
        List.of(
            Row.of("ONNX file", needs.bytes(), givenBytes, Figures::bytes),
            Row.of(
                "multiplications in ONNX runtimes",
                needs.macs(),
                given.multiplications(),
                Figures::count),
            Row.of(
                "multiplications in Coppice and C",
                compact.multiplications(),
                given.multiplications(),
                Figures::count),
            Row.of(
                "parameters",
                compact.mask().activeParameters(),
                given.layout().size(),
                Figures::count)));
  }
}
