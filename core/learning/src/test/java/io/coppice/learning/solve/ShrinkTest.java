package io.coppice.learning.solve;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;
import static org.assertj.core.api.Assertions.within;

import io.coppice.common.model.Mask;
import io.coppice.common.model.ParameterTensor;
import io.coppice.common.model.Weights;
import io.coppice.data.Dataset;
import io.coppice.engine.nn.ActivationFunction;
import io.coppice.engine.nn.Architecture;
import io.coppice.engine.nn.Axis;
import io.coppice.engine.nn.InitialParameters;
import io.coppice.engine.nn.Initialisation;
import io.coppice.engine.nn.KaimingNormal;
import io.coppice.engine.nn.LayerSpec;
import io.coppice.engine.nn.LayerStack;
import io.coppice.engine.nn.Loss;
import io.coppice.engine.nn.NetworkSize;
import io.coppice.engine.nn.Shape;
import io.coppice.learning.solve.CuttableChannels.Scope;
import io.coppice.learning.training.Evaluator;
import io.coppice.pruning.CompactStack;
import io.coppice.pruning.Obstacle;
import io.coppice.pruning.UnitMasks;
import io.coppice.pruning.Units;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.List;
import java.util.Map;
import java.util.Random;
import java.util.stream.IntStream;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.EnumSource;

/** The cut of all channel groups, and the refit, for each kind of block. */
@Tag("slow")
class ShrinkTest {

  private static final Initialisation RANDOM = new KaimingNormal(Initialisation.Fan.IN);
  private static final LayerSpec RELU = new LayerSpec.Relu();
  private static final Dataset TRAIN = Gratings.images(122, 4, 1);
  private static final Dataset TEST = Gratings.images(100, 4, 2);

  enum Block {
    PLAIN,
    RESIDUAL,
    NORMALISED,
    BOTTLENECK,
    DEPTHWISE,
    GATED,
    DENSE,
    BYPASS;

    List<LayerSpec> layers() {
      return switch (this) {
        case PLAIN -> List.of(convolution("a", 32, 3), RELU, convolution("b", 32, 3));
        case RESIDUAL -> List.of(sum(PLAIN.layers()));
        case NORMALISED ->
            List.of(
                sum(
                    List.of(
                        new LayerSpec.Convolution("a", 32, 3, 1, 1, false, true, RANDOM),
                        new LayerSpec.BatchNorm("norm-a"),
                        RELU,
                        convolution("b", 32, 3),
                        new LayerSpec.BatchNorm("norm-b"))));
        case BOTTLENECK ->
            List.of(
                new LayerSpec.Residual(
                    List.of(
                        convolution("a", 24, 1),
                        RELU,
                        convolution("b", 24, 3),
                        RELU,
                        convolution("c", 144, 1)),
                    List.of(convolution("shortcut", 144, 1))));
        case DEPTHWISE -> {
          Axis axis = new Axis(3, 1, 1);
          LayerSpec spread = new LayerSpec.DepthwiseConvolution("b", axis, axis, true, RANDOM);
          yield List.of(
              sum(List.of(convolution("a", 64, 1), RELU, spread, RELU, convolution("c", 32, 1))));
        }
        case GATED ->
            List.of(
                convolution("a", 32, 3),
                RELU,
                new LayerSpec.Gated(
                    List.of(),
                    List.of(
                        new LayerSpec.GlobalAveragePool(),
                        convolution("squeeze", 8, 1),
                        RELU,
                        convolution("excite", 32, 1),
                        new LayerSpec.Activation(ActivationFunction.SIGMOID))));
        case DENSE -> List.of(joined(List.of(), List.of(convolution("a", 32, 3))));
        case BYPASS ->
            List.of(
                sum(
                    List.of(
                        joined(
                            List.of(convolution("a", 8, 1)), List.of(convolution("b", 24, 3))))));
      };
    }

    Architecture network() {
      List<LayerSpec> all = new ArrayList<>(List.of(convolution("stem", 32, 3), RELU));
      all.addAll(layers());
      all.addAll(List.of(RELU, new LayerSpec.MaxPool(2), convolution("last", 32, 3), RELU));
      all.addAll(List.of(new LayerSpec.GlobalAveragePool(), new LayerSpec.Flatten()));
      all.add(new LayerSpec.Linear("head", 4, RANDOM));
      Shape input = new Shape(1, Gratings.SIDE, Gratings.SIDE);
      return new Architecture("blocks", new LayerStack(input, all), null);
    }
  }

  private static LayerSpec convolution(String name, int outputs, int kernel) {
    return new LayerSpec.Convolution(name, outputs, kernel, kernel / 2, RANDOM);
  }

  private static LayerSpec sum(List<LayerSpec> body) {
    return new LayerSpec.Residual(body, List.of());
  }

  private static LayerSpec joined(List<LayerSpec> one, List<LayerSpec> other) {
    return new LayerSpec.Concatenation(List.of(one, other));
  }

  /** Random weights. A normalisation gets uneven values, among them a scale of 0. */
  private static Weights weights(Architecture network) {
    float[] values = InitialParameters.of(network, 1);
    Random random = new Random(1);
    for (ParameterTensor tensor : network.layout().tensors()) {
      if (tensor.layer().startsWith("norm")) {
        IntStream.range(tensor.offset(), tensor.end())
            .forEach(i -> values[i] = i == tensor.offset() ? 0 : random.nextFloat(0.3f, 1.5f));
      }
    }
    return Weights.full(network.layout(), values);
  }

  private static Weights cut(CuttableChannels channels, Weights model, long multiplications) {
    Solver surgeon =
        new ChannelSurgeon(channels, () -> new NetworkSize(Long.MAX_VALUE, multiplications));
    Weights zeroed = surgeon.solve(surgeon.sums(TRAIN, model), model);
    UnitMasks masks = new UnitMasks(Units.of(channels.stack()), model.layout());
    return zeroed.under(masks.mask(masks.active(Mask.ofNonZero(model.layout(), zeroed.dense()))));
  }

  /** The mean squared difference between the kept outputs of the last convolution, unseen. */
  private static double error(LayerStack stack, Weights small, Weights uncut) {
    ForwardPass found = new ForwardPass(stack, small, TEST);
    ForwardPass wanted = new ForwardPass(stack, uncut, TEST);
    int[] kept = CompactStack.of(stack, small.mask()).rows("last");
    double sum = 0;
    for (int image = 0; image < TEST.size(); image++) {
      found.run(image);
      wanted.run(image);
      float[] one = found.output("last");
      float[] other = wanted.output("last");
      int positions = one.length / 32;
      for (int row : kept) {
        for (int i = row * positions; i < (row + 1) * positions; i++) {
          sum += Math.pow(one[i] - other[i], 2);
        }
      }
    }
    return sum / TEST.size();
  }

  @ParameterizedTest
  @EnumSource
  void cutMeetsTheLimitAndTheRefitComesCloser(Block block) {
    Architecture network = block.network();
    LayerStack stack = network.stack();
    Weights uncut = weights(network);
    CuttableChannels channels = new CuttableChannels(stack, Scope.ALL);
    long limit = stack.multiplications() / 3;

    Weights cut = cut(channels, uncut, limit);
    Weights refitted = cut;
    for (LayerSpec.Convolution layer : LayerRefit.layers(channels)) {
      Solver refit = new LayerRefit(stack, layer, () -> uncut);
      refitted = refit.solve(refit.sums(TRAIN, refitted), refitted);
    }

    assertThat(CompactStack.of(stack, cut.mask()).stack().multiplications())
        .isBetween(limit / 2, limit);
    assertThat(refitted.mask()).isEqualTo(cut.mask());
    assertThat(error(stack, refitted, uncut)).isLessThan(0.97 * error(stack, cut, uncut));
    assertThat(error(stack, cut, uncut))
        .as("the cut makes up for the channels")
        .isLessThan(0.5 * error(stack, uncut.under(cut.mask()), uncut));
    Solver head = new LinearDiscriminant(stack);
    Weights solved = head.solve(head.sums(TRAIN, refitted), refitted);
    assertThat(new Evaluator(network, Loss.SOFTMAX_CROSS_ENTROPY).evaluate(solved, TEST).accuracy())
        .isGreaterThan(0.9);
  }

  @ParameterizedTest
  @EnumSource
  void theDeepestCutEmptiesNoLayer(Block block) {
    Architecture network = block.network();
    float[] values = weights(network).dense();
    // No channel is cheaper to lose than those of this layer.
    ParameterTensor last = network.layout().prunable().reversed().get(1);
    int inputs = last.shape().get(1);
    IntStream.range(0, last.size())
        .filter(i -> i / 9 % inputs < 8)
        .forEach(i -> values[last.offset() + i] *= 1e-6f);

    Mask mask =
        cut(
                new CuttableChannels(network.stack(), Scope.ALL),
                Weights.full(network.layout(), values),
                1)
            .mask();

    assertThat(IntStream.range(0, network.layout().prunable().size()).map(mask::kept))
        .doesNotContain(0);
  }

  @Test
  void aRefitOfAnUncutNetworkChangesNoAnswer() {
    Architecture network = Block.NORMALISED.network();
    Weights uncut = weights(network);
    Weights model = uncut;
    for (var layer : LayerRefit.layers(new CuttableChannels(network.stack(), Scope.ALL))) {
      Solver refit = new LayerRefit(network.stack(), layer, () -> uncut);
      model = refit.solve(refit.sums(TRAIN, model), model);
    }

    assertThat(model.values()).as("the normalisation is folded").isNotEqualTo(uncut.values());
    assertThat(error(network.stack(), model, uncut)).isCloseTo(0, within(1e-6));
  }

  @Test
  void theRefitOfSitesIsThatOfPooledImages() {
    Architecture network = Block.RESIDUAL.network();
    Weights uncut = weights(network);
    CuttableChannels channels = new CuttableChannels(network.stack(), Scope.ALL);
    Weights cut = cut(channels, uncut, network.stack().multiplications() / 2);
    Solver refit = new LayerRefit(network.stack(), LayerRefit.layers(channels).get(1), () -> uncut);

    double[] sums = refit.sums(TRAIN.subset(IntStream.range(0, 7).toArray()), cut);
    Gram.addScaled(sums, 1, refit.sums(TRAIN.subset(IntStream.range(7, 122).toArray()), cut));

    assertThat(refit.solve(sums, cut).values())
        .containsExactly(refit.solve(refit.sums(TRAIN, cut), cut).values(), within(1e-4f));
    Arrays.setAll(sums, i -> -sums[i]);
    assertThatThrownBy(() -> refit.solve(sums, cut)).isInstanceOf(ArithmeticException.class);
  }

  @Test
  void aGateAndASmoothActivationLetLessOfAnErrorPass() {
    List<LayerSpec> layers = new ArrayList<>(Block.GATED.network().stack().layers());
    layers.replaceAll(one -> one == RELU ? new LayerSpec.Activation(ActivationFunction.SILU) : one);
    LayerStack stack = new LayerStack(new Shape(1, Gratings.SIDE, Gratings.SIDE), layers);
    ForwardPass pass =
        new ForwardPass(stack, weights(new Architecture("gated", stack, null)), TEST);
    pass.run(0);
    Map<String, Slope> slopes = Slope.of(layers);
    double[] smooth = new double[32];
    double[] gated = new double[32];

    slopes.get("a").add(pass, pass.input("a"), 32, smooth, 0);
    slopes.get("last").add(pass, pass.input("last"), 32, gated, 0);

    assertThat(Arrays.stream(smooth).average().orElseThrow()).isBetween(0.3, 0.7);
    assertThat(Arrays.stream(gated).average().orElseThrow()).isBetween(0.05, 0.3);
  }

  @Test
  void whatCannotBeCutIsNamed() {
    assertThat(new CuttableChannels(Block.GATED.network().stack(), Scope.ALL).obstacles())
        .containsOnlyKeys("squeeze")
        .containsValue(Obstacle.PRETRAINED);
  }

  @Test
  void onlyNetworksWithOtherReadersNeedMoreSums() {
    assertThat(new CuttableChannels(Gratings.network(4).stack(), Scope.ALL).exceedsPointwise())
        .isFalse();
    assertThat(
            new CuttableChannels(Block.DEPTHWISE.network().stack(), Scope.ALL).exceedsPointwise())
        .isTrue();
  }
}
