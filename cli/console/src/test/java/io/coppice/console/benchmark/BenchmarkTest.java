package io.coppice.console.benchmark;

import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.coppice.common.user.UserError;
import io.coppice.data.DataSpec;
import io.coppice.data.Dataset;
import io.coppice.engine.model.Mask;
import io.coppice.engine.nn.Architecture;
import io.coppice.engine.nn.Loss;
import io.coppice.learning.export.TrainedModel;
import java.io.PrintWriter;
import java.io.StringWriter;
import java.util.List;
import java.util.Optional;
import org.junit.jupiter.api.Test;

/** Impossible benchmarks are refused before they start. */
class BenchmarkTest {

  private final PrintWriter nowhere = new PrintWriter(new StringWriter());

  private Benchmark benchmark(Architecture architecture, Dataset data) {
    Mask full = Mask.full(architecture.layout());
    float[] parameters = new float[full.layout().size()];
    return new Benchmark(
        new TrainedModel(
            "any",
            0,
            0,
            architecture,
            Loss.SOFTMAX_CROSS_ENTROPY,
            DataSpec.numbered(architecture.classes()),
            full,
            parameters,
            "",
            List.of()),
        data,
        nowhere);
  }

  private static Dataset blank(int channels, int side, int images) {
    return Dataset.ofBytes(
        new Dataset.Shape(channels, side, side, 10),
        new byte[images * channels * side * side],
        new int[images]);
  }

  @Test
  void rejectsImagesOfAnotherShape() {
    assertThatThrownBy(() -> benchmark(new Architecture("mlp", 1, 28, 28, 10), blank(3, 32, 1)))
        .isInstanceOf(UserError.class)
        .hasMessage(
            "--data: The network takes images of 1 x 28 x 28 (channels, rows, columns), but the"
                + " data set has images of 3 x 32 x 32.");
  }

  @Test
  void imagesAndMemoryLimitTheBatch() {
    Benchmark mlp = benchmark(new Architecture("mlp", 1, 28, 28, 10), blank(1, 28, 5));
    assertThatThrownBy(() -> mlp.run(List.of(1, 6), Optional.empty(), nowhere))
        .isInstanceOf(UserError.class)
        .hasMessage("--batch is 6; there are only 5 images.");

    Benchmark deep = benchmark(new Architecture("vgg11", 3, 32, 32, 10), blank(3, 32, 3000));
    assertThatThrownBy(() -> deep.run(List.of(3000), Optional.empty(), nowhere))
        .isInstanceOf(UserError.class)
        .hasMessageStartingWith("--batch 3000 needs ")
        .hasMessageEndingWith(" GB for activations; the maximum is 1.07 GB.");
  }
}
