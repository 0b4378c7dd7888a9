package io.coppice.learning.onnx;

import static org.assertj.core.api.Assertions.assertThat;

import io.coppice.common.Diagnostic;
import io.coppice.common.model.Weights;
import io.coppice.engine.nn.Architecture;
import io.coppice.engine.nn.InitialParameters;
import io.coppice.engine.nn.KaimingUniform;
import io.coppice.engine.nn.LayerSpec;
import io.coppice.engine.nn.LayerStack;
import io.coppice.engine.nn.Shape;
import java.util.ArrayList;
import java.util.List;
import java.util.Optional;
import java.util.stream.IntStream;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;

class VanishingSignalTest {

  @ParameterizedTest
  @CsvSource({"vgg11-paper, true", "vgg11, false", "lenet5, false", "conv4, false"})
  void onlyDeepNetworksWithDefaultWeightsGetTheWarning(String name, boolean warns) {
    assertThat(warning(new Architecture(name, 3, 32, 32, 10)).isPresent()).isEqualTo(warns);
  }

  @Test
  void normalisationAndShortcutsKeepTheSignal() {
    List<LayerSpec> deep =
        IntStream.range(0, 6)
            .<LayerSpec>mapToObj(i -> new LayerSpec.Linear("fc" + i, 16, KaimingUniform.DEFAULT))
            .toList();
    List<LayerSpec> normalised = new ArrayList<>(deep);
    normalised.add(3, new LayerSpec.BatchNorm("bn"));

    assertThat(warning(deep).orElseThrow().text()).contains("6 layers", "kaiming_uniform_");
    assertThat(warning(normalised)).isEmpty();
    assertThat(warning(List.of(new LayerSpec.Residual(deep, List.of())))).isEmpty();
  }

  private static Optional<Diagnostic> warning(List<LayerSpec> layers) {
    return warning(new Architecture("own", new LayerStack(new Shape(16, 1, 1), layers), null));
  }

  private static Optional<Diagnostic> warning(Architecture network) {
    return VanishingSignal.in(
        network.stack(), Weights.full(network.layout(), InitialParameters.of(network, 0)));
  }
}
