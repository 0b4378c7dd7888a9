package io.coppice.planner;

import static org.assertj.core.api.Assertions.assertThat;

import io.coppice.common.model.ParameterLayout;
import io.coppice.common.model.ParameterTensor;
import java.util.List;
import java.util.Random;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;

class InitialWeightsTest {

  private static final int WIDTH = 64;

  /**
   * @param layers a letter for each: w has random weights, c correlated ones, and z zeros; N
   *     normalises with constant scales, and V with varying ones
   */
  @ParameterizedTest
  @CsvSource({
    "a ResNet, wNwNwNw, UNTRAINED",
    "a head that starts at zero, wNwNz, UNTRAINED",
    "a transformer, wwwwwNNwwwwNNw, UNTRAINED",
    "a trained ResNet with a new head, wVwVwNw, TRAINED",
    "no normalisation, www, UNKNOWN",
    "a new head, wwwNw, UNKNOWN",
    "a deep new head, wwwwNwNw, UNKNOWN",
    "a new stem, wNwwww, UNKNOWN",
    "a new stem and head, wNwwwwNw, UNKNOWN",
    "frozen or reset scales, wNcNwNw, UNKNOWN"
  })
  void constantScalesProveOnlyWhatTheyFollow(String name, String layers, InitialWeights reading) {
    ParameterLayout.Builder builder = ParameterLayout.builder();
    for (int i = 0; i < layers.length(); i++) {
      boolean isScale = Character.isUpperCase(layers.charAt(i));
      builder.add(
          (isScale ? "norm" : "fc") + i,
          ParameterTensor.Role.WEIGHT,
          isScale ? List.of(WIDTH) : List.of(WIDTH, WIDTH),
          !isScale);
    }
    ParameterLayout layout = builder.build();
    float[] values = new float[layout.size()];
    Random random = new Random(0);
    for (int i = 0; i < layers.length(); i++) {
      ParameterTensor tensor = layout.tensors().get(i);
      for (int at = tensor.offset(); at < tensor.end(); at++) {
        values[at] =
            switch (layers.charAt(i)) {
              case 'N' -> 1;
              case 'z' -> 1e-12f;
              case 'c' -> (float) (random.nextGaussian() + Math.sin(at % WIDTH));
              default -> (float) random.nextGaussian();
            };
      }
    }

    assertThat(InitialWeights.of(layout, values)).as(name).isEqualTo(reading);
  }
}
