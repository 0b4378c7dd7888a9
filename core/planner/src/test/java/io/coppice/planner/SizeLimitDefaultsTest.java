package io.coppice.planner;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;
import static org.assertj.core.api.Assertions.catchThrowable;
import static org.assertj.core.api.Assertions.withinPercentage;

import io.coppice.common.Numbers;
import io.coppice.common.model.Mask;
import io.coppice.common.model.Weights;
import io.coppice.common.user.UserError;
import io.coppice.data.Dataset;
import io.coppice.engine.nn.InitialParameters;
import io.coppice.engine.nn.LayerStack;
import io.coppice.engine.nn.Shape;
import io.coppice.learning.export.CompactModel;
import io.coppice.learning.export.FoldedModel;
import io.coppice.learning.export.OnnxFile;
import io.coppice.learning.export.TrainedModel;
import io.coppice.learning.solve.ChannelSurgeon;
import io.coppice.learning.solve.CuttableChannels;
import io.coppice.learning.solve.CuttableChannels.Scope;
import io.coppice.pruning.CompactStack;
import io.coppice.run.Footprint;
import io.coppice.run.SizeLimit;
import io.coppice.run.TestRecords;
import io.coppice.run.TrainingPlan;
import io.coppice.run.Values;
import io.coppice.run.policy.Decider;
import io.coppice.run.policy.MaskPolicy;
import io.coppice.run.policy.RoundOutcome;
import io.coppice.run.policy.Shrink;
import io.coppice.run.view.PrivacyGuarantee;
import io.coppice.schemas.EarlierRound;
import io.coppice.schemas.ModelDefinition;
import io.coppice.schemas.Signatures;
import io.coppice.schemas.TrainingRun;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.security.KeyPair;
import java.util.Arrays;
import java.util.List;
import java.util.Random;
import java.util.regex.Matcher;
import java.util.regex.Pattern;
import java.util.stream.IntStream;
import java.util.stream.Stream;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;
import org.junit.jupiter.params.provider.ValueSource;

class SizeLimitDefaultsTest {

  private static final KeyPair KEY = Signatures.newKeyPair();
  private static final String OWN = "model.file=../learning/src/test/resources/onnx/";
  private static final String NEW_HEAD = " algorithm=solve model.classes=17";
  private static final String COLUMNS =
      " data.columns=[{\"name\":\"x\",\"kind\":\"number\"},{\"name\":\"y\",\"kind\":\"number\"}]";
  private static final String TABLE = "algorithm=fedavg-table data.classes=[a,b]" + COLUMNS;
  private static final Pattern SMALLEST = Pattern.compile("it can meet is (.*?)\\.(?: |$)");

  private final Random random = new Random(1);

  @TempDir private Path directory;

  /** Settings are separated by spaces, and a size limit may also be given as options. */
  private static TrainingPlan define(String settings, Facts facts) {
    Overrides given =
        settings.contains("algorithm=solve") ? new Overrides() : new Overrides().set("rounds=20");
    Stream.of(settings.replaceAll("--(\\S+) ", "$1=").strip().split(" +")).forEach(given::set);
    return TrainingPlan.of(Plans.define(given, facts.with(LocalPartners.of(3, _ -> KEY))), 0);
  }

  private static TrainingPlan define(String settings) {
    return define(settings, Facts.of(Purpose.OPERATOR));
  }

  private static TrainingPlan after(TrainingPlan earlier, Mask mask, String settings) {
    return define("seed=1 " + settings, Plans.after(earlier, mask, List.of()));
  }

  private float[] noise(TrainingPlan run) {
    float[] values = new float[run.layout().size()];
    IntStream.range(0, values.length).forEach(i -> values[i] = 0.01f + random.nextFloat());
    return values;
  }

  /** The largest mask that a run can end with, after random updates. */
  private Mask lastMask(TrainingPlan run, Mask first) {

    if (run.algorithm().solvesHead()) {
      return run.lastRound() == 0 ? first : surgery(run, first);
    }
    Decider decider = MaskPolicy.named(run.definition().getPruning().getPolicy()).begin(run);
    Mask mask = first;
    for (int round = 0; round <= run.lastRound(); round++) {
      if (run.newMaskAfter(round)) {
        Weights model = Weights.ofDense(mask, noise(run));
        mask =
            decider
                .decide(
                    new RoundOutcome(
                        run,
                        run.cost(),
                        round,
                        model,
                        Weights.ofDense(mask, noise(run)),
                        model,
                        null))
                .mask();
      }
    }
    return mask;
  }

  /** The mask after the sums of random images. */
  private Mask surgery(TrainingPlan run, Mask first) {
    LayerStack stack = run.architecture().stack();
    Shape input = stack.input();
    float[][] pixels = new float[12][];
    Arrays.setAll(pixels, _ -> Numbers.floats(input.size(), _ -> random.nextDouble()));
    Dataset images =
        Dataset.ofFloats(
            new Dataset.Shape(input.channels(), input.height(), input.width(), 17),
            pixels,
            IntStream.range(0, pixels.length).map(i -> i % 3).toArray());
    Weights before = Weights.ofDense(first, InitialParameters.of(run.architecture(), 1));
    double[] sums =
        new ChannelSurgeon(new CuttableChannels(stack, Scope.ALL), () -> null).sums(images, before);
    Values total =
        new Values.Sum(Arrays.stream(sums).mapToLong(x -> (long) (x * 0x1p20)).toArray());
    return new Shrink().initialMask(run, run.algorithm().server(run).apply(0, total, before));
  }

  /** Writes a model with the longest texts that its file can have. */
  private Footprint exported(TrainingPlan run, Mask mask) throws IOException {
    Weights weights = Weights.ofDense(mask, noise(run));
    TrainedModel model =
        new TrainedModel(
            "r".repeat(64),
            Integer.MAX_VALUE,
            Integer.MAX_VALUE,
            FoldedModel.network(run.architecture()),
            run.loss(),
            run.dataSpec(),
            FoldedModel.weights(run.architecture().stack(), weights),
            longestGuarantee(run),
            run.logitOffsets());
    TrainedModel rounded = SizeLimit.of(run.definition()).rounded(model);
    TrainedModel compact =
        CompactModel.of(
            run.hasDifferentialPrivacy() ? rounded : rounded.adapted(rounded.weights()));
    Path file = directory.resolve("model.onnx");
    OnnxFile.write(compact, "10.10.10-SNAPSHOT", file);
    return new Footprint(Files.size(file), compact.architecture().stack().multiplications());
  }

  /** That of a long series, in which every other run has noise. */
  private static String longestGuarantee(TrainingPlan run) {
    List<TrainingPlan> series =
        IntStream.range(0, run.hasDifferentialPrivacy() ? 40 : 0)
            .mapToObj(
                i -> {
                  TrainingRun one = TrainingRun.newBuilder(run.definition()).build();
                  one.setRunId("%064d".formatted(i));
                  one.getPrivacy().setEpsilon(i % 2 == 0 ? 1.0 : null);
                  one.getPrivacy().setStatisticsEpsilon(1.0);
                  EarlierRound from = new EarlierRound("%064d".formatted(i + 1), 0, null);
                  one.setModel(
                      new ModelDefinition(List.of(), null, from, true, List.of(), null, null));
                  return TestRecords.withLayout(one, run.layout());
                })
            .toList();
    return series.isEmpty()
        ? ""
        : String.join(" ", PrivacyGuarantee.of(series.getFirst(), () -> series).ofModel());
  }

  @Tag("variants")
  @ParameterizedTest
  @ValueSource(
      strings = {
        "privacy=false",
        "model.input=[3,32,32]",
        "model.network=lenet5 data.classes=[a,b,c] data.shares=[0.9,0.07,0.03]",
        "model.network=conv2 model.input=[1,8,8]",
        "model.network=conv4",
        "model.network=lenet5 pruning.policy=units",
        "model.network=slim pruning.policy=units",
        OWN + "keras_bias.onnx",
        OWN + "cnn_bypass.onnx",
        "model.network=logistic",
        "model.network=lenet5 pruning.policy=magnitude pruning.density=0.5",
        "privacy.epsilon=3 model.network=shallow data.classes=[a,b]" + COLUMNS,
        TABLE,
        "algorithm=fedavg-table data.target.mean=3 data.target.deviation=2" + COLUMNS,
        OWN + "cnn1d_sensor.onnx",
        OWN + "cnn_batchnorm_new.onnx",
        OWN + "cnn_densely_connected.onnx",
        OWN + "cnn_groupnorm_excitation.onnx",
        OWN + "keyword_dscnn.onnx",
        OWN + "mlp_layernorm_gelu.onnx",
        OWN + "mlp_table.onnx",
        OWN + "mobilenetv2_small.onnx",
        OWN + "nhwc_input.onnx",
        OWN + "resnet8.onnx",
        OWN + "scikit_pipeline.onnx",
        OWN + "mobilenetv2_small.onnx" + NEW_HEAD,
        OWN + "resnet8.onnx" + NEW_HEAD,
        OWN + "keyword_dscnn.onnx" + NEW_HEAD,
        OWN + "cnn_batchnorm_new.onnx" + NEW_HEAD,
        OWN + "cnn_densely_connected.onnx" + NEW_HEAD,
        OWN + "cnn_groupnorm_excitation.onnx" + NEW_HEAD
      })
  void aRunIsRefusedOrItsFileFits(String settings) throws IOException {
    TrainingPlan roomy = define(settings + " max-size=1GB");
    Footprint full = Footprint.of(roomy.definition(), roomy.architecture());
    for (int trial = 0; trial < 6; trial++) {
      SizeLimit sizeLimit =
          new SizeLimit(
              trial % 3 == 0 ? SizeLimit.UNLIMITED : shareOf(full.bytes()),
              trial % 3 == 1 ? SizeLimit.UNLIMITED : shareOf(full.macs()));
      TrainingPlan run;
      try {
        run = define(settings + " " + sizeLimit.options());
        assertThat(SizeLimit.of(run.definition())).isEqualTo(sizeLimit);
      } catch (UserError refusal) {
        Matcher smallest = SMALLEST.matcher(refusal.getMessage());
        assertThat(smallest.find()).as(refusal.getMessage()).isTrue();
        run = define(settings + " " + smallest.group(1));
        sizeLimit = SizeLimit.of(run.definition());
      }
      Mask first = Mask.full(run.layout());

      Footprint file = exported(run, lastMask(run, first));

      assertThat(sizeLimit.holds(file)).as("%s holds %s", sizeLimit, file).isTrue();
    }
  }

  /** From a thousandth to a little more than all. */
  private long shareOf(long whole) {
    return 1 + (long) (1.2 * whole * Math.pow(0.001, Math.pow(random.nextDouble(), 2)));
  }

  @ParameterizedTest
  @CsvSource({
    "max-size=20kB, slim, none",
    "max-size=5kB, slim, none",
    "max-macs=400k, slim, none",
    "max-macs=50k, tiny, none",
    "'model.input=[3,32,32] max-macs=400k', tiny, none",
    "max-macs=100k pruning.policy=units, tiny, units",
    "'model.input=[3,32,32] max-size=30kB', slim, none",
    "model.network=lenet5 max-size=1MB, lenet5, none",
    "model.network=lenet5 max-size=50kB, lenet5, none"
  })
  void aNetworkThatFitsStaysDense(String settings, String network, String policy) {
    TrainingPlan run = define(settings + " rounds=50");

    assertThat(run.architecture().network()).isEqualTo(network);
    assertThat(run.definition().getPruning().getPolicy()).isEqualTo(policy);
  }

  @ParameterizedTest
  @CsvSource({
    "privacy.epsilon=3 max-size=5MB, slim",
    "pruning.density=0.3 max-size=30kB, slim",
    "pruning.policy=units max-size=5MB, lenet5"
  })
  void onlyPruningKeepsTheUsualNetworkIfItFits(String settings, String network) {
    assertThat(define(settings).architecture().network()).isEqualTo(network);
  }

  @Test
  void aCutWastesLittleOfTheSizeLimit() throws IOException {
    TrainingPlan run = define("model.network=lenet5 max-size=50kB pruning.policy=units");

    assertThat(exported(run, lastMask(run, Mask.full(run.layout()))).bytes())
        .isBetween(45_000L, 50_000L);
  }

  private List<Integer> widths(String settings) {
    TrainingPlan run = define(settings);
    LayerStack left =
        CompactStack.of(run.architecture().stack(), lastMask(run, Mask.full(run.layout()))).stack();
    return left.layout().prunable().stream().map(tensor -> tensor.shape().getFirst()).toList();
  }

  @Test
  void theSmallestSizeLimitLeavesNoBottleneck() {
    String network = "model.network=conv2 pruning.policy=units model.input=[1,8,8] ";
    Matcher smallest =
        SMALLEST.matcher(catchThrowable(() -> define(network + "max-size=1kB")).getMessage());

    assertThat(smallest.find()).isTrue();
    assertThat(widths(network + smallest.group(1))).containsExactly(8, 8, 16, 10);
  }

  @Test
  void noLayerNearsItsMinimumWhileAnotherIsWide() {
    assertThat(widths("model.network=conv2 model.input=[1,8,8] max-size=16kB pruning.policy=units"))
        .zipSatisfy(
            List.of(16, 16, 32, 10),
            (width, least) -> assertThat(width).isGreaterThanOrEqualTo(least));
  }

  @Test
  void aRefusalNamesTheLayersThatCannotBeCut() {
    assertThatThrownBy(() -> define(OWN + "cnn_groupnorm.onnx max-size=1kB"))
        .hasMessageFindingMatch("neurons of .+ cannot be cut, because a group normalisation");
  }

  @Test
  void aPretrainedNetworkKeepsSixteenBitsUnlessTheyExceedTheSizeLimit() throws IOException {
    String network = OWN + "mobilenetv2_small.onnx" + NEW_HEAD + " pruning.policy=none max-size=";
    TrainingPlan roomy = define(network + "1GB");
    Mask full = Mask.full(roomy.layout());
    long wide = exported(roomy, full).bytes();

    assertThat(wide - exported(define(network + (wide - 1) + "B"), full).bytes())
        .isCloseTo(full.kept(), withinPercentage(5));
  }

  @Test
  void noSizeLimitWidensATable() {
    assertThat(define(TABLE + " max-size=1GB").definition().getArchitecture().getWidth())
        .isEqualTo(64);
  }

  @Test
  void aSizeLimitNarrowsATable() {
    TrainingPlan run = define(TABLE + " max-macs=500");
    assertThat(run.definition().getArchitecture().getWidth()).isEqualTo(20);
    assertThat(run.prunesNothing()).isTrue();
    assertThatThrownBy(() -> define(TABLE + " max-macs=500 model.width=21 pruning.policy=probe"))
        .hasMessageContaining("leave model.width out");
  }

  @Test
  void aSeriesKeepsOrLowersItsSizeLimit() throws IOException {
    TrainingPlan first = define("model.network=lenet5 max-size=50kB pruning.policy=units");
    Mask cut = lastMask(first, Mask.full(first.layout()));

    TrainingPlan same = after(first, cut, "");
    TrainingPlan lower = after(first, cut, "max-size=20kB");

    assertThat(same.prunesNothing()).isTrue();
    assertThat(same.definition().getMaxSize()).isEqualTo(50_000);
    assertThat(exported(lower, lastMask(lower, cut)).bytes()).isLessThanOrEqualTo(20_000);
    assertThat(after(first, cut, "max-size=none").prunesNothing()).isTrue();
    assertThat(
            after(
                    first,
                    cut,
                    "data.classes="
                        + IntStream.range(0, 100).boxed().toList().toString().replace(" ", ""))
                .prunesNothing())
        .as("new classes need room")
        .isFalse();
    assertThatThrownBy(() -> after(first, cut, "max-size=1kB"))
        .hasMessageContainingAll("the smallest size limit", "needs a fresh start");
  }

  @Test
  void aSeriesOfTablesNarrowsToALowerSizeLimit() {
    TrainingPlan first = define(TABLE);
    Mask full = Mask.full(first.layout());
    TrainingPlan next = after(first, full, "max-macs=500");
    assertThat(next.validatesEachRound()).isTrue();
    assertThat(
            CompactStack.of(next.architecture().stack(), lastMask(next, full))
                .stack()
                .multiplications())
        .isLessThanOrEqualTo(500);
  }

  @ParameterizedTest
  @CsvSource(
      delimiter = '|',
      value = {
        "max-size=50 | a size such as 50kB",
        "max-macs=0 | a number such as 200k",
        "max-size=5kB rounds=5 pruning.policy=units | at least 8 rounds",
        "model.network=logistic max-size=5kB pruning.policy=probe | leave --pruning out",
        "max-size=1MB model.file=src/test/resources/gru.npz model.network=mlp | or an ONNX file"
      })
  void aSizeLimitThatCannotWorkIsRefused(String settings, String sentence) {
    assertThatThrownBy(() -> define(settings)).hasMessageContaining(sentence);
  }
}
