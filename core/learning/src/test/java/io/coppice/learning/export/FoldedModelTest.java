package io.coppice.learning.export;

import static io.coppice.learning.export.CompactModelTest.logits;
import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.within;

import io.coppice.engine.nn.AddedNormalisation;
import io.coppice.engine.nn.Architecture;
import io.coppice.learning.onnx.NormalisedGraph;
import java.io.IOException;
import java.util.stream.Stream;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.MethodSource;

class FoldedModelTest {

  static Stream<Architecture> networks() throws IOException {
    return Stream.concat(
            PackedFileTest.networks(), Stream.of(new Architecture("slim", 1, 28, 28, 10)))
        .filter(network -> !AddedNormalisation.lacking(network.stack()).isEmpty());
  }

  @ParameterizedTest
  @MethodSource("networks")
  void predictsLikeTheTrainedNetworkWithTheGivenLayers(Architecture given) {
    Architecture trained =
        given.onnx() == null
            ? new Architecture(given.network(), AddedNormalisation.add(given.stack()), null)
            : NormalisedGraph.add(given);
    TrainedModel exact = TestModels.of(trained, 3);

    TrainedModel folded =
        exact.with(
            FoldedModel.network(trained), FoldedModel.weights(trained.stack(), exact.weights()));

    assertThat(trained.layout()).isEqualTo(AddedNormalisation.add(given.stack()).layout());
    assertThat(folded.architecture().stack().parameterised())
        .hasSameSizeAs(given.stack().parameterised());
    assertThat(folded.mask().keptPerLayer()).isEqualTo(exact.mask().keptPerLayer());
    assertThat(logits(folded)).containsExactly(logits(exact), within(1e-3f));
  }
}
