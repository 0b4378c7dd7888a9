package io.coppice.partner.trainer;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.coppice.common.model.Weights;
import io.coppice.learning.onnx.WeightsFile;
import io.coppice.run.ImportedNetwork;
import io.coppice.schemas.TrainingRun;
import io.coppice.testing.Definitions;
import java.io.IOException;
import java.nio.file.Path;
import java.util.BitSet;
import java.util.List;
import java.util.Map;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;
import org.nd4j.linalg.api.ndarray.INDArray;
import org.nd4j.linalg.factory.Nd4j;

/** PythonPartnersTest lets such a trainer take part in runs. */
@Tag("slow")
class Nd4jTrainerTest {
  private final Map<String, INDArray> initial =
      Map.of(
          "out.weight",
          Nd4j.createFromArray(new float[][] {{1, 2}, {3, 4}}).transpose(),
          "out.bias",
          Nd4j.zeros(2));

  /** Its gradients are the sums of a batch's inputs and targets. */
  private Nd4jTrainer trainer(float... targets) {
    return new Nd4jTrainer(
        initial,
        (_, inputs, wanted, gradients) -> {
          gradients.put("out.weight", inputs.sum(0));
          gradients.put("out.bias", Nd4j.valueArrayOf(2, wanted.sumNumber().doubleValue()));
          return inputs.size(0);
        },
        Nd4j.arange(12).reshape(3, 2, 2),
        Nd4j.createFromArray(targets));
  }

  @Test
  void stepsChangeOnlyActiveParameters() {
    float[] mask = {1, 1, 1, 0, 1, 1};
    int[][] batches = {{2, 2}, {1, 0}};

    Trainer.Update update =
        trainer(1, 10, 100)
            .train(
                new Trainer.Round(
                    "own",
                    0,
                    mask,
                    BitSet.valueOf(new long[] {1 << 3}),
                    batches,
                    0.5,
                    List.of(),
                    true));

    assertThat(update.gradients()).containsExactly(211, 211, 20, 24, 28, 32);
    assertThat(update.delta()).containsExactly(-105.5f, -105.5f, -10, 0, -14, -16);
    assertThat(update.loss()).isEqualTo(2);
  }

  @Test
  void savedParametersDefineARunThatFits(@TempDir Path directory) throws IOException {
    Nd4jTrainer trainer = trainer(1, 2, 3);
    trainer.save(directory.resolve("own.npz"));
    WeightsFile saved = WeightsFile.read(directory.resolve("own.npz"));
    TrainingRun run =
        Definitions.run("own")
            .setModel(ImportedNetwork.toLog(Weights.ofNonZero(saved.layout(), saved.parameters())))
            .build();

    trainer.prepare(run);

    assertThat(saved.parameters()).containsExactly(0, 0, 1, 3, 2, 4);
    assertThat(trainer.arrays(saved.parameters())).isEqualTo(initial);
    run.getModel().getTensors().getLast().setShape(List.of(1, 4));
    assertThatThrownBy(() -> trainer.prepare(run)).hasMessageContaining("out.weight[1, 4], but");
  }

  @Test
  void onlyAChangedSampleHasAnotherHash() {
    long[] before = trainer(1, 1, 1).sampleHashes().orElseThrow();

    assertThat(trainer(1, 1, 2).sampleHashes().orElseThrow())
        .doesNotHaveDuplicates()
        .startsWith(before[0], before[1])
        .doesNotContain(before[2]);
  }
}
