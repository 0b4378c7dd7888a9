package io.coppice.learning.solve;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.within;

import io.coppice.common.model.Mask;
import io.coppice.common.model.RandomMask;
import io.coppice.common.model.Weights;
import io.coppice.data.Dataset;
import io.coppice.engine.nn.Architecture;
import io.coppice.engine.nn.InitialParameters;
import io.coppice.learning.solve.CuttableChannels.Scope;
import io.coppice.pruning.UnitMasks;
import io.coppice.pruning.Units;
import java.util.Arrays;
import java.util.BitSet;
import java.util.List;
import org.junit.jupiter.api.Test;

/** The solvers on a model that has lost both whole channels and single weights. */
class MaskedSolversTest {

  private static final Architecture NETWORK = Gratings.network(2);
  private static final Dataset IMAGES = Gratings.images(40, 2, 1);

  private final LinearDiscriminant head = new LinearDiscriminant(NETWORK.stack());
  private final Weights model = Weights.ofDense(mask(), InitialParameters.of(NETWORK, 1));

  private static Mask mask() {
    Units units = Units.of(NETWORK.stack());
    BitSet active = units.all();
    units.groups().stream()
        .filter(group -> !group.fixed())
        .forEach(group -> Arrays.stream(group.units()).limit(24).forEach(active::clear));
    Mask single = RandomMask.of(NETWORK.layout(), 0.7, 1);
    return new UnitMasks(units, NETWORK.layout()).within(single, active);
  }

  @Test
  void headIsThatOfTheDenseModelWithZeros() {
    double[] ofDense = head.sums(IMAGES, model.under(Mask.full(NETWORK.layout())));

    Weights solved = head.solve(head.sums(IMAGES, model), model);

    assertThat(solved.values()).containsExactly(head.solve(ofDense, model).values(), within(1e-2f));
    assertThat(solved.values(head.weight())).isNotEqualTo(model.values(head.weight()));
    Mask.Span span = model.mask().span(head.weight());
    assertThat(Arrays.copyOf(solved.values(), span.from()))
        .isEqualTo(Arrays.copyOf(model.values(), span.from()));
    assertThat(head.unseen(solved)).isEmpty();

    assertThat(Arrays.stream(NoveltyDetector.usedFeatures(NETWORK.stack(), solved)))
        .isNotEmpty()
        .isSubsetOf(span.stream().map(i -> i % 160).boxed().toList());
  }

  @Test
  void solversKeepTheMaskAndLeaveTheirInputUnchanged() {
    Weights kept = model.copy();
    CuttableChannels channels = new CuttableChannels(NETWORK.stack(), Scope.POINTWISE);
    Solver surgeon = new ChannelSurgeon(channels, channels::defaultLimit);
    for (Solver solver : List.of(head, surgeon)) {
      assertThat(solver.solve(solver.sums(IMAGES, model), model).mask()).isEqualTo(kept.mask());
      assertThat(model).isEqualTo(kept);
    }
  }
}
