package io.coppice.run;

import static org.assertj.core.api.Assertions.assertThat;

import io.coppice.common.Diagnostic;
import io.coppice.common.encoding.Encoding;
import io.coppice.common.model.Mask;
import io.coppice.common.model.ParameterLayout;
import io.coppice.common.model.ParameterTensor;
import io.coppice.common.model.Weights;
import io.coppice.protocol.DeltaOrder;
import io.coppice.run.model.FoldDetail;
import io.coppice.run.model.ModelFold;
import io.coppice.run.settings.DefinitionValidator;
import io.coppice.run.settings.Settings;
import io.coppice.schemas.AggregateShard;
import io.coppice.schemas.LongSums;
import io.coppice.schemas.ShardKind;
import io.coppice.schemas.TensorEncoding;
import io.coppice.schemas.TrainingRun;
import io.coppice.testing.Definitions;
import io.coppice.testing.Partners;
import java.nio.ByteBuffer;
import java.util.List;
import java.util.TreeMap;
import java.util.stream.Stream;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;

/** A private run of three partners on an .npz network, whose updates may have any size. */
class OwnLoopsTest {
  private static final ParameterLayout LAYOUT =
      ParameterLayout.builder()
          .weight("conv", List.of(2, 2))
          .add("norm", ParameterTensor.Role.RUNNING_VARIANCE, List.of(1), false)
          .bias("norm", 1)
          .build();
  private static final Mask FULL = Mask.full(LAYOUT);

  /** Its weights have norm 10. */
  private final float[] model = {5, 5, 5, 5, 1, 0};

  private final TrainingRun definition = definition();

  private TrainingRun definition() {
    TreeMap<String, ByteBuffer> agents = new TreeMap<>();
    List.of("a", "b", "c").forEach(id -> agents.put(id, ByteBuffer.allocate(0)));
    TrainingRun run =
        new Partners("a", "b", "c")
            .makePrivate(Definitions.run("run").setRounds(8), agents)
            .build();
    run.setModel(ImportedNetwork.toLog(Weights.full(LAYOUT, model)));
    run.getCost().setComputationSecondsPerWeight(List.of(1.0));
    run.setTraining(Definitions.training(5, 20, 0.1, 1));
    run.getTraining().setLongSums(LongSums.SKIP_LATER);
    run.getPrivacy().setRange(Settings.RANGE.fallback().apply(run));
    Setting<Integer> bits =
        Settings.BITS.among(Algorithm.of(run).dependentDefaults()).orElseThrow();
    run.getEncoding().setBits(bits.fallback().apply(run));
    return run;
  }

  private TrainingPlan run() {
    return TrainingPlan.of(definition, 0);
  }

  @Test
  void vectorsTravelFirstInShardsOfTheirOwn() {
    Mask half = TestRecords.half(run(), 0);
    float[] logged = DeltaOrder.toLog(run(), half, new float[] {1, 2, 3, 4});
    assertThat(logged).containsExactly(3, 4, 1, 2);
    assertThat(DeltaOrder.fromLog(run(), half, logged)).containsExactly(1, 2, 3, 4);
    assertThat(run().shards(ShardKind.DELTA).from(1)).isEqualTo(2);
    assertThat(run().encoding(ShardKind.DELTA, 0)).isEqualTo(TensorEncoding.FIXED64);
    assertThat(run().aggregateEncoding(ShardKind.DELTA, 0)).isEqualTo(TensorEncoding.FLOAT32);
    assertThat(run().aggregateEncoding(ShardKind.DELTA, 1)).isEqualTo(TensorEncoding.INT8);
  }

  @ParameterizedTest
  @CsvSource({"0.1, 4, INT16", "0.001, 4, INT16", "0.0001, 4, INT32", "1000, 64, INT32"})
  void aCoarseUnitGetsMoreBits(double rate, double range, TensorEncoding expected) {
    definition.getTraining().setLearningRate(rate);
    definition.getPrivacy().setRange(range);
    assertThat(run().encoding(ShardKind.DELTA, 1)).isEqualTo(expected);
  }

  @Test
  void partnersRefuseAUnitThatIsCoarseEvenIn32Bits() {
    assertThat(DefinitionValidator.refusal(definition)).isEmpty();
    definition.getPrivacy().setRange(1e7);
    assertThat(DefinitionValidator.refusal(definition).orElseThrow()).contains("privacy.range is");
  }

  @Test
  void onlyHugeWeightsAreClippedWhateverTheRate() {
    definition.getTraining().setLearningRateDecay(0.1);
    assertThat(RoundingCheck.clipping(run(), 7, FULL, new float[] {4, 0, 0, 0, 1e6f, 900}))
        .isEmpty();
    assertThat(
            RoundingCheck.clipping(run(), 7, FULL, new float[] {0, -20, 9, 0, 1e6f, 0})
                .orElseThrow()
                .text())
        .contains("2 values", "conv.weight", "privacy.range=40");
  }

  @Test
  void largeStatisticsDoNotHideADrownedUpdate() {
    float[] tiny = {1e-5f, -1e-5f, 0, 0, 100, 0};
    assertThat(drownings(tiny, tiny, tiny)).singleElement().asString().contains("encoding.bits=0");
    assertThat(drownings(tiny, new float[] {2e-3f, 0, 0, 0, 0, 0}, tiny))
        .as("a schedule")
        .isEmpty();
    definition.getEncoding().setBits(0);
    assertThat(drownings(tiny, tiny)).isEmpty();
  }

  private List<Diagnostic> drownings(float[]... updates) {
    RoundingCheck check = new RoundingCheck(run());
    return Stream.of(updates).flatMap(update -> check.drowning(0, FULL, update).stream()).toList();
  }

  /** Each round changes a weight and the variance by the given amounts; x marks a skipped sum. */
  @ParameterizedTest
  @CsvSource({
    "a warm-up, 1e-6/0 30/0 -60/0, ...",
    "a long warm-up, 1e-3/0 1e-3/0 1e-3/0 9/0, ....",
    "a restart, 20/0 9/0 0/0 0/0 0/0 0/0 0/0 30/0, ........",
    "an early attack, 1/0 90/0, .x",
    "an attack behind large statistics, 1/1e4 -1/1e4 50/1e4 1/0, ..x.",
    "an attack on statistics, 1/0 -1/0 1/1e6 1/9, ..x.",
    "statistics that really jump, 1/0 -1/0 1/150 1/150, ..x."
  })
  void theGuardSuitsAnySchedule(String story, String changes, String expected) {
    StringBuilder verdicts = new StringBuilder();
    fold(changes, verdicts);
    assertThat(verdicts).as(story).hasToString(expected);
  }

  @Test
  void variancesStayPositive() {
    assertThat(fold("1/-1.0000001", new StringBuilder()))
        .containsExactly(6, 5, 5, 5, Float.MIN_NORMAL, 0);
  }

  private float[] fold(String changes, StringBuilder verdicts) {
    TrainingPlan run = run();
    ModelFold fold =
        new ModelFold(
            run, FoldDetail.MODEL, round -> verdicts.append(round.isSkipped() ? 'x' : '.'));
    fold.onMask(TestRecords.published(0, 0, FULL));
    fold.restore(0, 0, model);
    for (String change : changes.split(" ", -1)) {
      int round = fold.nextRound();
      fold.onClosed(TestRecords.closed(run, round, 0, FULL));
      for (AggregateShard shard : TestRecords.aggregate(run, ShardKind.DELTA, round, 0, 6, 0)) {
        float[] values = {Float.parseFloat(change.split("/", -1)[1 - shard.getShard()]), 0, 0, 0};
        shard.setValues(Encoding.FLOAT32.encode(values, 0, shard.getValueCount()));
        fold.onAggregate(shard);
      }
    }
    return fold.weights().values();
  }
}
