package io.coppice.learning.solve;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;
import static org.assertj.core.api.Assertions.within;

import io.coppice.common.model.Mask;
import io.coppice.common.model.ParameterTensor;
import io.coppice.common.model.ParameterTensor.Role;
import io.coppice.common.model.Weights;
import io.coppice.data.Dataset;
import io.coppice.engine.nn.Architecture;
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
import io.coppice.pruning.UnitMasks;
import io.coppice.pruning.Units;
import java.nio.DoubleBuffer;
import java.util.Arrays;
import java.util.List;
import java.util.Random;
import java.util.function.Function;
import java.util.function.IntPredicate;
import java.util.stream.IntStream;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;

@Tag("slow")
class SolversTest {

  private static final Architecture NETWORK = Gratings.network(4);
  private static final Weights RANDOM =
      Weights.full(NETWORK.layout(), InitialParameters.of(NETWORK, 1));
  private static final CuttableChannels CHANNELS =
      new CuttableChannels(NETWORK.stack(), Scope.POINTWISE);
  private static final Dataset TRAIN = Gratings.images(240, 4, 1);
  private static final Dataset TEST = Gratings.images(200, 4, 2);

  private final LinearDiscriminant head = new LinearDiscriminant(NETWORK.stack());
  private final ChannelSurgeon surgeon = surgeon(CHANNELS.defaultLimit());

  private static ChannelSurgeon surgeon(NetworkSize limit) {
    return new ChannelSurgeon(CHANNELS, () -> limit);
  }

  private static double accuracy(Weights model) {
    Evaluator evaluator = new Evaluator(NETWORK, Loss.SOFTMAX_CROSS_ENTROPY);
    return evaluator.evaluate(model, TEST).accuracy();
  }

  private static Dataset where(IntPredicate label) {
    return TRAIN.subset(
        IntStream.range(0, TRAIN.size()).filter(i -> label.test(TRAIN.label(i))).toArray());
  }

  private static Mask mask(Weights model) {
    UnitMasks masks = new UnitMasks(Units.of(NETWORK.stack()), NETWORK.layout());
    return masks.mask(masks.active(Mask.ofNonZero(NETWORK.layout(), model.dense())));
  }

  /** The model without the channels that the surgeon has set to zero. */
  private static Weights pruned(Weights model) {
    return model.under(mask(model));
  }

  private static NetworkSize cost(Weights model) {
    return NetworkSize.of(CompactStack.of(NETWORK.stack(), mask(model)).stack());
  }

  @Test
  void headTellsEvenMirrorImagesApart() {
    assertThat(accuracy(RANDOM)).isLessThan(0.5);
    assertThat(accuracy(head.solve(TRAIN, RANDOM))).isGreaterThan(0.97);
  }

  @Test
  void sitesWithoutACommonClassGetThePooledModel() {
    for (Solver solver : List.of(head, surgeon)) {
      double[] sums = solver.sums(where(label -> label == 0), RANDOM);
      Gram.addScaled(sums, 1, solver.sums(where(label -> label > 0), RANDOM));

      assertThat(solver.solve(sums, RANDOM).values())
          .containsExactly(
              solver.solve(solver.sums(TRAIN, RANDOM), RANDOM).values(), within(1e-3f));
    }
  }

  @Test
  void classWithoutImagesIsNamedAndTakesNoAnswers() {
    Weights model = head.solve(where(label -> label != 3), RANDOM);

    assertThat(head.unseen(model)).containsExactly(3);
    assertThat(
            Mask.ofNonZero(NETWORK.layout(), model.dense())
                .bits(NETWORK.layout().prunable().size() - 1)
                .get(3 * 160, 4 * 160)
                .cardinality())
        .as("an exported file can still learn it")
        .isEqualTo(160);
    assertThat(accuracy(model)).isBetween(0.73, 0.75);
  }

  @Test
  void biasesFollowTheClassesOfASite() {
    int[][] classes = TRAIN.groupedBy(TRAIN::label);
    Dataset uneven =
        TRAIN.subset(
            IntStream.range(0, 3)
                .flatMap(c -> Arrays.stream(classes[c]).limit(20L * (c + 1)))
                .toArray());
    Weights common = head.solve(uneven, RANDOM); // shares of 1/6, 1/3, 1/2 and 0

    float[] wanted = common.dense();
    wanted[wanted.length - 4] += (float) Math.log(0.1 + 0.9 * 3);
    wanted[wanted.length - 3] += (float) Math.log(0.1 + 0.9 * 1.5);
    wanted[wanted.length - 2] += (float) Math.log(0.1);
    assertThat(head.withSharesOf(where(label -> label != 2), common).orElseThrow().values())
        .containsExactly(wanted, within(1e-3f));
    assertThat(head.withSharesOf(uneven.subset(IntStream.range(5, 120).toArray()), common))
        .as("nearly the common shares")
        .isEmpty();
    assertThat(head.withSharesOf(TRAIN, Weights.zeros(common.mask()))).as("no head").isEmpty();
  }

  @Test
  void headReadsOnlyWhatTheMaskAllows() {
    float[] holes = RANDOM.dense();
    Arrays.fill(holes, head.weight().offset(), head.weight().offset() + 60, 0);
    Weights before = Weights.ofNonZero(NETWORK.layout(), holes);

    Weights model = head.solve(head.sums(TRAIN, before), before);

    assertThat(model.mask()).isEqualTo(before.mask());

    assertThat(accuracy(model)).isGreaterThan(0.97);
  }

  @Test
  void defaultLimitIsAQuarterLessInWideLayers() {
    int first = 48 * 9;
    int mix = 48 * 48;
    int spread = 48 * 9;
    int features = 160 * 48;
    int last = 4 * 160;

    assertThat(CHANNELS.defaultLimit())
        .isEqualTo(
            new NetworkSize(
                first + mix + spread + features + last + 2 * Float.BYTES * (3 * 48 + 160 + 4),
                100 * (first + mix) + 25 * (spread + features) + last));
  }

  @Test
  void repairKeepsTheAnswersThatPlainCuttingLoses() {
    Weights repaired =
        pruned(surgeon(new NetworkSize(3000, 100_000)).solve(surgeon.sums(TRAIN, RANDOM), RANDOM));

    assertThat(accuracy(repaired)).isGreaterThan(0.95);
    assertThat(accuracy(head.solve(TRAIN, RANDOM).under(repaired.mask()))).isLessThan(0.7);
    assertThat(accuracy(head.solve(head.sums(TRAIN, repaired), repaired))).isGreaterThan(0.97);
  }

  @Test
  void cutMeetsEveryLimitThatCanBeMet() {
    double[] sums = surgeon.sums(TRAIN, RANDOM);
    NetworkSize whole = NetworkSize.of(NETWORK.stack());
    NetworkSize least = NetworkSize.of(CHANNELS.smallest());
    Random random = new Random(1);
    for (int trial = 0; trial < 10; trial++) {
      NetworkSize limit =
          new NetworkSize(
              random.nextLong(least.bytes(), whole.bytes()),
              random.nextLong(least.multiplications(), whole.multiplications()));

      NetworkSize left = cost(surgeon(limit).solve(sums, RANDOM));

      assertThat(left.exceeds(limit)).as("%s within %s", left, limit).isFalse();
    }
    assertThat(cost(surgeon(least).solve(sums, RANDOM)).exceeds(least)).isFalse();
  }

  /** These channels are large and cannot be estimated, but the next layer nearly ignores them. */
  @Test
  void channelsThatTheTaskDoesNotNeedGoFirst() {
    float[] model = RANDOM.dense();
    ParameterTensor mix = NETWORK.layout().find("mix", Role.WEIGHT).orElseThrow();
    ParameterTensor features = NETWORK.layout().find("features", Role.WEIGHT).orElseThrow();
    for (int i = 0; i < mix.size(); i++) { // only the first 8 outputs read the first 8 inputs
      model[mix.offset() + i] *= i % 64 >= 8 ? 1 : i / 64 < 8 ? 10 : 1e-6f;
    }
    for (int i = 0; i < features.size(); i++) {
      model[features.offset() + i] *= i % 64 < 8 ? 1e-6f : 1;
    }
    NetworkSize limit =
        new NetworkSize(
            Long.MAX_VALUE, NetworkSize.of(NETWORK.stack()).multiplications() - 120_000);

    Weights before = RANDOM.with(model);
    float[] cut = surgeon(limit).solve(surgeon.sums(TRAIN, before), before).dense();

    assertThat(Arrays.copyOfRange(cut, mix.end() - 64, mix.end() - 56)).containsOnly(0f);
  }

  @Test
  void noveltyDetectorIgnoresCutFeatures() {
    Dataset known = where(label -> label < 2);
    Weights cut =
        pruned(surgeon(new NetworkSize(6000, 300_000)).solve(surgeon.sums(known, RANDOM), RANDOM));
    double[] sums = head.sums(known, cut);
    Weights model = head.solve(sums, cut);
    NoveltyDetector detector =
        head.known(sums, model).limitedBy(known, false, NETWORK.stack(), model);

    CompactStack compact = CompactStack.of(NETWORK.stack(), model.mask());
    Weights exported = compact.weights(model);
    int[] used = NoveltyDetector.usedFeatures(compact.stack(), exported);
    assertThat(used).hasSizeLessThan(160);
    assertThat(detector.belongsTo(compact.stack(), exported)).isTrue();
    int[] accepted = new int[4];
    ForwardPass pass = new ForwardPass(compact.stack(), exported, TEST);
    for (int image = 0; image < TEST.size(); image++) {
      pass.run(image);
      accepted[TEST.label(image)] += detector.isKnown(pass.input("head"), used) ? 1 : 0;
    }
    assertThat(accepted[0] + accepted[1]).as("of 100 known images").isGreaterThan(85);
    assertThat(accepted[3]).as("of 50 upright stripes").isLessThan(5);
  }

  @Test
  void secondCutBringsNothingBack() {
    Weights once = pruned(surgeon.solve(surgeon.sums(TRAIN, RANDOM), RANDOM));
    double[] sums = surgeon.sums(TRAIN, once);

    Mask smaller = mask(surgeon(new NetworkSize(3000, 100_000)).solve(sums, once));

    assertThat(mask(surgeon.solve(sums, once))).isEqualTo(mask(once));
    assertThat(smaller.kept()).isLessThan(mask(once).kept());
    assertThat(smaller.grownSince(mask(once))).containsOnly(0);
  }

  @Test
  void channelsOfAShortcutStayWhole() {
    Function<String, LayerSpec> pointwise =
        name -> new LayerSpec.Convolution(name, 64, 1, 0, new KaimingNormal(Initialisation.Fan.IN));
    LayerSpec block =
        new LayerSpec.Residual(
            List.of(pointwise.apply("expand"), pointwise.apply("project")), List.of());
    LayerStack stack =
        new LayerStack(
            new Shape(64, 4, 4), List.of(pointwise.apply("first"), block, pointwise.apply("last")));

    assertThat(new CuttableChannels(stack, Scope.POINTWISE).readers())
        .extracting(Units.Layer::name)
        .containsExactly("project");
  }

  @Test
  void garbageIsNoticed() {
    for (Solver solver : List.of(head, surgeon)) {
      double[] sums = new Random(1).doubles(solver.length(), -1e9, 1e9).toArray();
      assertThatThrownBy(() -> solver.solve(sums, RANDOM)).isInstanceOf(ArithmeticException.class);
    }
  }

  /** Old logs verify only while these bits stay. Kernels have no part in these sums. */
  @Test
  void resultsNeverChange() {
    Random random = new Random(1);
    List<Gram> grams = List.of(gram(random, 65), gram(random, 65));
    double[] ofHead = random.doubles(head.length(), 1, 2).toArray();
    gram(random, 160).write(DoubleBuffer.wrap(ofHead));
    DoubleBuffer ofLayers = DoubleBuffer.allocate(surgeon.length());
    ofLayers.put(ofHead).put(random.doubles(64 + 64 + 160, 10, 100).toArray());
    IntStream.range(0, 4).forEach(c -> ofLayers.put(Gram.length(160) + c * 321, 30 + c)); // images
    grams.forEach(gram -> gram.write(ofLayers));

    assertThat(List.of(surgeon.solve(ofLayers.array(), RANDOM), head.solve(ofHead, RANDOM)))
        .extracting(model -> Arrays.hashCode(model.values()))
        .containsExactly(-981848416, 1608322582);
  }

  private static Gram gram(Random random, int size) {
    Gram gram = new Gram(size);
    IntStream.range(0, 300).forEach(_ -> gram.add(random.doubles(size).toArray(), 1));
    return gram;
  }
}
