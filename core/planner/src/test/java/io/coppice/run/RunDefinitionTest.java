package io.coppice.run;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;
import static org.assertj.core.api.Assertions.within;

import io.coppice.common.model.DecisionRounds;
import io.coppice.data.Dataset;
import io.coppice.data.PixelScaling;
import io.coppice.engine.nn.Loss;
import io.coppice.planner.Overrides;
import io.coppice.protocol.RunDefinition;
import io.coppice.pruning.CostModel;
import io.coppice.schemas.Architecture;
import io.coppice.schemas.ContentDigest;
import io.coppice.schemas.CostProfile;
import io.coppice.schemas.DataDefinition;
import io.coppice.schemas.DecisionSchedule;
import io.coppice.schemas.DecisionUpload;
import io.coppice.schemas.ImportanceRounds;
import io.coppice.schemas.RecordCopies;
import io.coppice.schemas.TensorEncoding;
import io.coppice.schemas.TrainingRun;
import io.coppice.testing.Definitions;
import io.coppice.testing.Partners;
import java.time.Instant;
import java.util.List;
import java.util.Map;
import java.util.TreeMap;
import java.util.stream.IntStream;
import java.util.stream.Stream;
import org.junit.jupiter.api.Test;

class RunDefinitionTest {

  private final TrainingPlan run = TestRecords.run();

  @Test
  void evaluatesEverySecondRoundAndTheLast() {
    assertThat(IntStream.range(-2, 10).filter(run::isEvaluated)).containsExactly(0, 2, 4, 6, 8, 9);
  }

  @Test
  void learningRateDecaysFromRoundToRound() {
    assertThat(run.learningRate(0)).isEqualTo(0.1);
    assertThat(run.learningRate(2)).isCloseTo(0.025, within(1e-15));
  }

  @Test
  void derivesValuesFromTheRecord() {
    assertThat(run.id()).isEqualTo("run");
    assertThat(run.since()).isEqualTo(42);
    assertThat(run.lastRound()).isEqualTo(9);
    assertThat(run.samplesPerRound()).isEqualTo(100);
    assertThat(run.shards().valuesPerShard()).isEqualTo(9000);
    assertThat(run.loss()).isEqualTo(Loss.BCE_WITH_LOGITS);
    assertThat(run.decisions()).isEqualTo(new DecisionRounds(4, 4, 9));
    assertThat(run.upload()).isEqualTo(DecisionUpload.IMPORTANCE);
    assertThat(run.cost().roundSeconds(new int[] {1, 10, 100})).isEqualTo(1 + 5 + 10 * 6 + 100 * 7);
  }

  @Test
  void definitionsSayHowImagesAreScaled() {
    TrainingRun own =
        new Overrides()
            .set("model.input=[3, 32, 32]")
            .complete()
            .setCreatedAt(Instant.EPOCH)
            .build();
    assertThat(TrainingPlan.of(own, 0).dataSpec().scaling()).isEqualTo(PixelScaling.none(3));
  }

  @Test
  void rareClassesWeighMoreInTraining() {
    TrainingRun.Builder definition = TestRecords.definition();
    definition.setData(
        DataDefinition.newBuilder()
            .setClasses(List.of("0", "2", "1"))
            .setMeans(List.of())
            .setDeviations(List.of())
            .setShares(List.of(0.64, 0.32, 0.04))
            .build());
    Dataset samples =
        Dataset.ofBytes(new Dataset.Shape(1, 4, 4, 3), new byte[48], new int[] {0, 1, 2});
    Dataset plain = TrainingPlan.of(definition.build(), 0).preprocess(samples);
    assertThat(plain.weight(2)).isEqualTo(1);

    definition.getTraining().setClassWeights(true);
    Dataset weighted = TrainingPlan.of(definition.build(), 0).preprocess(samples);
    assertThat(weighted.weight(1) / weighted.weight(0)).isCloseTo(4, within(1e-5f));
    assertThat(0.64 * weighted.weight(0) + 0.32 * weighted.weight(2) + 0.04 * weighted.weight(1))
        .isCloseTo(1, within(1e-6));
  }

  @Test
  void policyMaySetTheSchedule() {
    TrainingRun.Builder definition = TestRecords.definition();
    definition.getPruning().setDecisions(new DecisionSchedule(3, 2, 6, DecisionUpload.NOTHING));
    TrainingPlan scheduled = TrainingPlan.of(definition.build(), 0);
    assertThat(IntStream.range(-1, 10).filter(scheduled::newMaskAfter).boxed())
        .containsExactly(3, 5);
    assertThat(scheduled.upload()).isEqualTo(DecisionUpload.NOTHING);
    assertThat(scheduled.accumulatesImportance()).isFalse();
  }

  @Test
  void slowLinkNeverMakesTheFixedTimeNegligible() {
    CostModel cost = run.cost(new CostProfile(0.0, List.of(0.0, 0.0, 0.0), 1.0));
    double importance = 4.0 * run.layout().size() / run.decisions().every();
    assertThat(cost.fixedSeconds()).isBetween(importance, 1.2 * importance);
  }

  @Test
  void linkTimeDependsOnTheBytes() {
    TrainingRun.Builder halved = TestRecords.definition();
    halved.getEncoding().setDelta(TensorEncoding.BFLOAT16);
    CostModel cost =
        TrainingPlan.of(halved.build(), 0)
            .cost(new CostProfile(1.5, List.of(1.0, 2.0, 3.0), 1000.0));
    assertThat(cost.fixedSeconds()).isGreaterThan(1.5);
    assertThat(cost.communicationSecondsPerWeight()).isEqualTo(6e-3);
    assertThat(cost.computationSecondsPerWeight()).containsExactly(1, 2, 3);
  }

  @Test
  void accumulatesImportanceIfPolicyAndRunNeedIt() {
    assertThat(run.accumulatesImportance()).isTrue();
    TrainingRun.Builder lastRound = TestRecords.definition();
    lastRound.getPruning().setImportance(ImportanceRounds.LAST_ROUND);
    assertThat(TrainingPlan.of(lastRound.build(), 0).accumulatesImportance()).isFalse();
    TrainingRun.Builder unpruned = TestRecords.definition();
    unpruned.getPruning().setPolicy(RunDefinition.NO_PRUNING);
    assertThat(TrainingPlan.of(unpruned.build(), 0).accumulatesImportance()).isFalse();
  }

  @Test
  void measuresTheFleetOnlyOnRequest() {
    assertThat(run.fleetQuantile()).isEmpty();
    TrainingRun.Builder measured = TestRecords.definition();
    measured.getCost().setFleetQuantile(0.9);
    assertThat(TrainingPlan.of(measured.build(), 0).fleetQuantile()).hasValue(0.9);
  }

  @Test
  void rejectsUnknownNetworks() {
    TrainingRun unknown =
        TestRecords.definition()
            .setArchitecture(
                new Architecture("resnet", List.of(1, 4, 4), 3, null, null, null, false))
            .build();
    assertThatThrownBy(() -> TrainingPlan.of(unknown, 0))
        .isInstanceOf(IllegalArgumentException.class)
        .hasMessageContaining("resnet");
  }

  @Test
  void callersCannotChangeIt() {
    var agents = new TreeMap<>(Map.of("a", Definitions.anyKey()));
    TrainingRun record = new Partners("east").makePrivate(Definitions.run("run"), agents).build();
    TrainingRun before = TrainingRun.newBuilder(record).build();
    RunDefinition run = RunDefinition.stated(record, 0);
    TrainingRun copy = RecordCopies.of(run.definition());
    assertThat(copy).isEqualTo(before);

    Stream.of(
            run.digestBytes(),
            run.trustedKey("a").orElseThrow(),
            run.trusted("a").orElseThrow().getVoucher(),
            run.partnerKey("east").orElseThrow(),
            run.partners().iterator().next().getPublicKey(),
            copy.getTrustedKeys().getFirst().getPublicKey())
        .forEach(buffer -> buffer.putLong(0));
    record.setRounds(999);
    run.definition().getTraining().setBatchSize(999);
    run.definition().getTrustedKeys().getFirst().getPublicKey().getLong();
    run.updateRules().setValidationValues(999);
    assertThat(run.definition().getTrustedKeys().getFirst().getPublicKey().isReadOnly()).isTrue();

    assertThat(run.definition()).isEqualTo(before);
    assertThat(run.digestBytes()).isEqualTo(ContentDigest.of(before));
  }
}
