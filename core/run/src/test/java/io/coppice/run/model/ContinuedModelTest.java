package io.coppice.run.model;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.coppice.data.DataSpec;
import io.coppice.data.Feature;
import io.coppice.data.PiecewiseLinearEncoding;
import io.coppice.data.PixelScaling;
import io.coppice.data.Target;
import io.coppice.run.LogData;
import io.coppice.run.RunModel;
import io.coppice.run.TrainingPlan;
import io.coppice.schemas.Loss;
import io.coppice.schemas.PictureFitting;
import io.coppice.schemas.TrainingRun;
import io.coppice.testing.Definitions;
import java.util.List;
import java.util.Optional;
import java.util.OptionalDouble;
import java.util.function.Consumer;
import org.junit.jupiter.api.Test;

class ContinuedModelTest {

  /** Class shares are free, because partners compare them when they choose a model. */
  @Test
  void aLinkFixesAllThatTurnsWeightsIntoAnswers() {
    var ramps = new PiecewiseLinearEncoding(List.of(0.0, 1.0), List.of(0.5), 1, false);
    List<Feature> columns =
        List.of(
            new Feature.Number("x", 0, 1, OptionalDouble.empty(), Optional.of(ramps)),
            new Feature.Category("sex", List.of("f", "m")));
    TrainingRun first = Definitions.run("first").build();
    first.getArchitecture().setNetwork("logistic");
    first.getArchitecture().setInputShape(List.of(4, 1, 1));
    first.getArchitecture().setClasses(1);
    first.getCost().setComputationSecondsPerWeight(List.of(1e-9));
    first.setLoss(Loss.SQUARED_ERROR);
    first.setData(
        LogData.write(
            DataSpec.ofColumns(Optional.of("dose"), columns, List.of())
                .predicting(new Target(5, 2, "mg"))));
    TrainingPlan earlier = TrainingPlan.of(first, 0);
    RunModel model = new RunModel(0, null, InitialModel.ofSeed(earlier));
    List<Consumer<TrainingRun>> changes =
        List.of(
            run -> run.setLoss(Loss.BCE_WITH_LOGITS),
            run -> run.getArchitecture().setNetwork("shallow"),
            run -> run.getArchitecture().setInputShape(List.of(2, 1, 2)),
            run -> run.getData().setLabel("age"),
            run -> run.getData().setTargetMean(6.0),
            run -> run.getData().setTargetDeviation(3.0),
            run -> run.getData().setTargetUnit("g"),
            run -> run.getData().setPictureFit(PictureFitting.PAD),
            run -> run.setData(LogData.write(earlier.dataSpec().scaledBy(PixelScaling.bytes(4)))),
            run -> run.getData().setColumns(run.getData().getColumns().reversed()),
            run -> run.getData().getColumns().getFirst().setFill(9.0),
            run -> run.getData().getColumns().getFirst().getRamps().setKnots(List.of(0.0, 2.0)),
            run -> run.getData().getColumns().getLast().setValues(List.of("m", "f")));

    assertThat(ContinuedModel.weights(earlier, model, first)).isEqualTo(model.weights());
    assertThat(changes)
        .allSatisfy(
            change -> {
              TrainingRun next = TrainingRun.newBuilder(first).build();
              change.accept(next);
              assertThatThrownBy(() -> ContinuedModel.weights(earlier, model, next), "%s", next)
                  .hasMessageEndingWith("differs");
            });
  }
}
