package io.coppice.pruning;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.within;

import io.coppice.common.Numbers;
import io.coppice.common.model.Mask;
import io.coppice.common.model.RandomMask;
import io.coppice.common.model.Weights;
import io.coppice.engine.KernelPolicy;
import io.coppice.engine.Network;
import io.coppice.engine.nn.Architecture;
import io.coppice.engine.nn.InitialParameters;
import io.coppice.engine.nn.LayerStack;
import java.util.Arrays;
import java.util.BitSet;
import java.util.Random;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

/** Also tests the {@link UnitMasks} that choose what a compact network keeps. */
class CompactStackTest {

  private static final Architecture NETWORK = new Architecture("lenet5", 1, 16, 16, 3);
  private static final Units UNITS = Units.of(NETWORK.stack());
  private static final UnitMasks MASKS = new UnitMasks(UNITS, NETWORK.layout());

  private static BitSet everyOtherUnit() {
    BitSet active = UNITS.all();
    UNITS.groups().stream()
        .filter(group -> !group.fixed())
        .flatMapToInt(group -> Arrays.stream(group.units()))
        .filter(unit -> unit % 2 == 0)
        .forEach(active::clear);
    return active;
  }

  private static float[] logits(LayerStack stack, Weights model) {
    Random random = new Random(1);
    Network network = Network.forInference(stack, 1, KernelPolicy.DEFAULT);
    network.load(model);
    float[] logits = new float[3];
    network.forward(Numbers.floats(stack.input().size(), _ -> random.nextFloat()), logits);
    return logits;
  }

  @ParameterizedTest
  @ValueSource(doubles = {1, 0.5, 0.02})
  void unitsAndWeightsAreMaskedTogether(double density) {
    BitSet active = everyOtherUnit();
    Mask ofUnits = MASKS.mask(active);
    Mask random = RandomMask.of(NETWORK.layout(), density, 1);

    assertThat(MASKS.active(ofUnits)).isEqualTo(active);
    assertThat(MASKS.weights(active)).isEqualTo(ofUnits.kept());
    assertThat(MASKS.weights(UNITS.all())).isEqualTo(NETWORK.layout().prunableSize());
    assertThat(MASKS.within(random, active))
        .isEqualTo(random.filter(l -> ofUnits.span(l)::contains));
  }

  @ParameterizedTest
  @ValueSource(doubles = {1, 0.5, 0.02})
  void answersLikeTheFullNetworkAndReturnsValuesToTheirPlaces(double density) {
    Mask mask = MASKS.within(RandomMask.of(NETWORK.layout(), density, 1), everyOtherUnit());
    Weights model = Weights.ofDense(mask, InitialParameters.of(NETWORK, 1));

    CompactStack compact = CompactStack.of(NETWORK.stack(), mask);
    Weights small = compact.weights(model);

    assertThat(small.layout().size()).isLessThan(NETWORK.layout().size() / 2);
    assertThat(logits(compact.stack(), small))
        .containsExactly(logits(NETWORK.stack(), model), within(1e-6f));
    float[] spread = compact.spread(small.values());
    assertThat(compact.weights(model.with(spread))).isEqualTo(small);
    for (int i = 0; i < spread.length; i++) {
      assertThat(spread[i]).isIn(0f, model.values()[i]);
    }
  }
}
