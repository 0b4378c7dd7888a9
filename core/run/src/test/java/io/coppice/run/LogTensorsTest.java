package io.coppice.run;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.coppice.common.encoding.Encoding;
import io.coppice.common.model.Mask;
import io.coppice.engine.nn.Architecture;
import io.coppice.protocol.LogTensors;
import io.coppice.schemas.LayerMask;
import io.coppice.schemas.TensorEncoding;
import java.util.List;
import org.junit.jupiter.api.Test;

class LogTensorsTest {

  private final TrainingPlan run = TestRecords.run();

  @Test
  void readsBackAMask() {
    for (Mask mask : List.of(Mask.full(run.layout()), TestRecords.half(run, 1))) {
      assertThat(LogTensors.fromLog(run.layout(), LogTensors.toLog(mask))).isEqualTo(mask);
    }
  }

  @Test
  void readsARecordTwice() {
    List<LayerMask> layers = LogTensors.toLog(TestRecords.half(run, 0));
    assertThat(LogTensors.fromLog(run.layout(), layers))
        .isEqualTo(LogTensors.fromLog(run.layout(), layers));
  }

  @Test
  void rejectsMasksOfAnotherNetwork() {
    Mask other = Mask.full(new Architecture("mlp", 1, 5, 5, 3).layout());
    assertThatThrownBy(() -> LogTensors.fromLog(run.layout(), LogTensors.toLog(other)))
        .isInstanceOf(IllegalArgumentException.class)
        .hasMessageContaining("fc1");
  }

  @Test
  void rejectsAnotherShapeOfTheSameSize() {
    List<LayerMask> layers = LogTensors.toLog(Mask.full(run.layout()));
    layers.getFirst().setShape(List.of(16, 300));
    assertThatThrownBy(() -> LogTensors.fromLog(run.layout(), layers))
        .hasMessage("Layer 0 of the mask is fc1[16, 300], but the network has fc1[300, 16].");
  }

  @Test
  void rejectsAWrongCount() {
    List<LayerMask> layers = LogTensors.toLog(Mask.full(run.layout()));
    layers.get(1).setKept(7);
    assertThatThrownBy(() -> LogTensors.fromLog(run.layout(), layers))
        .hasMessage("The mask of layer fc2 claims 7 active weights, but its bitmap has 30000.");
  }

  @Test
  void knowsEveryEncodingOfTheLog() {
    for (TensorEncoding encoding : TensorEncoding.values()) {
      String name = encoding.name().replace("FIXED", "INT");
      assertThat(LogTensors.encoding(encoding)).isEqualTo(Encoding.valueOf(name));
    }
  }
}
