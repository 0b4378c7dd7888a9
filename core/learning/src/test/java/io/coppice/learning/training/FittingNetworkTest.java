package io.coppice.learning.training;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.within;

import io.coppice.common.model.Mask;
import io.coppice.common.model.ParameterLayout;
import io.coppice.common.model.ParameterTensor;
import io.coppice.common.model.Weights;
import io.coppice.data.Dataset;
import io.coppice.engine.Network;
import io.coppice.engine.nn.Architecture;
import io.coppice.engine.nn.InitialParameters;
import io.coppice.engine.nn.Loss;
import io.coppice.engine.nn.TestNetworks;
import io.coppice.learning.onnx.OnnxNetwork;
import io.coppice.pruning.UnitMasks;
import io.coppice.pruning.Units;
import java.nio.file.Path;
import java.util.BitSet;
import java.util.Random;
import java.util.stream.IntStream;
import java.util.stream.Stream;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.MethodSource;

/** Without cut units, a network trains and evaluates the same as with zeros in their place. */
class FittingNetworkTest {

  private static final int BATCH = 8;
  private static final int STEPS = 2;
  private static final double RATE = 0.01;

  /** With flattening, residual blocks, depthwise convolutions, normalisation and concatenation. */
  static Stream<Architecture> networks() {
    return Stream.concat(
        Stream.of("lenet5", "conv4", "dscnn").map(name -> TestNetworks.of(name, 1, 16, 16, 3)),
        Stream.of("resnet8", "mobilenetv2_small", "cnn_densely_connected", "mlp_layernorm_gelu")
            .map(name -> Path.of("src", "test", "resources", "onnx", name + ".onnx"))
            .map(file -> OnnxNetwork.read(file).architecture()));
  }

  @ParameterizedTest
  @MethodSource("networks")
  void computesTheSameWithoutCutUnits(Architecture architecture) {
    ParameterLayout layout = architecture.layout();
    Units units = Units.of(architecture.stack());
    BitSet active = someUnits(units);
    Mask mask = new UnitMasks(units, layout).mask(active);
    Weights model = Weights.ofDense(mask, InitialParameters.of(architecture, 1));
    Dataset data = CostProfiler.randomSamples(architecture, STEPS * BATCH);
    int[] samples = IntStream.range(0, STEPS * BATCH).toArray();
    Loss loss = Loss.SOFTMAX_CROSS_ENTROPY;

    LocalTrainer trainer = new LocalTrainer(architecture, loss, BATCH);
    LocalUpdate small = trainer.train(data, samples, STEPS, model, RATE, null);
    assertThat(trainer.choices()).extracting(Network.LayerChoice::density).containsOnly(1.0);
    float[] all = new float[layout.size()];
    LocalUpdate whole = trainer.train(data, samples, STEPS, model, RATE, all);
    assertThat(small.meanLoss()).isCloseTo(whole.meanLoss(), within(1e-5));
    assertSame(small.activeDelta(), whole.activeDelta(), mask, units, active);
    Evaluator evaluator = new Evaluator(architecture, loss);
    Evaluation ofSmall = evaluator.evaluate(model, data);

    Evaluation ofWhole = evaluator.evaluate(model.under(Mask.full(layout)), data);
    assertThat(ofSmall.meanLoss()).isCloseTo(ofWhole.meanLoss(), within(1e-5));
    assertThat(ofSmall.metrics()).isEqualTo(ofWhole.metrics());
  }

  private static BitSet someUnits(Units units) {
    Random random = new Random(5);
    BitSet active = new BitSet();
    for (Units.Group group : units.groups()) {
      int kept = group.fixed() ? group.units().length : Math.max(1, group.units().length / 2);
      int from = group.fixed() ? 0 : random.nextInt(group.units().length - kept + 1);
      IntStream.range(from, from + kept).forEach(i -> active.set(group.units()[i]));
    }
    return active;
  }

  /** Only the running statistics of cut channels may differ; nothing reads them. */
  private static void assertSame(
      float[] small, float[] whole, Mask mask, Units units, BitSet active) {
    double largest = 0;
    for (float value : whole) {
      largest = Math.max(largest, Math.abs(value));
    }
    float[] actual = new Weights(mask, small).dense();
    float[] expected = new Weights(mask, whole).dense();
    for (ParameterTensor tensor : mask.layout().tensors()) {
      int[] rows = units.rows(tensor.layer());
      for (int i = 0; i < tensor.size(); i++) {
        if (tensor.role().learned() || active.get(rows[i / (tensor.size() / rows.length)])) {
          assertThat((double) actual[tensor.offset() + i])
              .as("%s %d", tensor.name(), i)
              .isCloseTo(expected[tensor.offset() + i], within(1e-4 * largest));
        }
      }
    }
  }
}
