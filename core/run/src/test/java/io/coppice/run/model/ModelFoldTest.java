package io.coppice.run.model;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.coppice.common.model.Mask;
import io.coppice.common.model.ParameterTensor;
import io.coppice.common.model.Weights;
import io.coppice.protocol.log.IgnoredRecord;
import io.coppice.protocol.log.IgnoredRecord.Reason;
import io.coppice.protocol.log.LogPosition;
import io.coppice.run.RunModel;
import io.coppice.run.TestRecords;
import io.coppice.run.TrainingPlan;
import io.coppice.schemas.AggregateShard;
import io.coppice.schemas.DecisionSchedule;
import io.coppice.schemas.DecisionUpload;
import io.coppice.schemas.LongSums;
import io.coppice.schemas.MaskPublished;
import io.coppice.schemas.RoundClosed;
import io.coppice.schemas.ServerOptimiser;
import io.coppice.schemas.ShardKind;
import io.coppice.schemas.Topic;
import io.coppice.schemas.TrainingRun;
import io.coppice.testing.Definitions;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.Collections;
import java.util.List;
import java.util.Random;
import java.util.function.Consumer;
import net.jqwik.api.ForAll;
import net.jqwik.api.Property;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;
import org.junit.jupiter.params.provider.ValueSource;

class ModelFoldTest {

  private final TrainingPlan run = withPolicy("prunefl");
  private final Mask full = Mask.full(run.layout());
  private final Mask even = TestRecords.half(run, 0);
  private final Mask odd = TestRecords.half(run, 1);
  private final List<Integer> folded = new ArrayList<>();
  private final List<float[]> importances = new ArrayList<>();
  private final List<IgnoredRecord> ignored = new ArrayList<>();

  private ModelFold fold(TrainingPlan definition, boolean collectsImportance) {
    folded.clear();
    return fold(
        definition,
        collectsImportance ? FoldDetail.DECISIONS : FoldDetail.MODEL,
        round -> {
          folded.add(round.round());
          importances.add(round.upload());
        });
  }

  /** A fold up to the last round. The test collects what it ignores. */
  private ModelFold fold(TrainingPlan definition, FoldDetail detail, Consumer<FoldedRound> told) {
    return fold(definition, detail, Integer.MAX_VALUE, told);
  }

  private ModelFold fold(
      TrainingPlan definition, FoldDetail detail, int lastRound, Consumer<FoldedRound> told) {
    ignored.clear();
    return new ModelFold(definition, detail, lastRound, told, ignored::add);
  }

  private static void give(ModelFold fold, AggregateShard shard) {
    fold.onAggregate(shard, new LogPosition(Topic.AGGREGATES, 0, shard.getShard()));
  }

  private void take(ModelFold fold, Object record) {
    switch (record) {
      case MaskPublished mask -> fold.onMask(mask);
      case RoundClosed closed -> fold.onClosed(closed);
      case AggregateShard aggregate -> give(fold, aggregate);
      default -> throw new AssertionError(record);
    }
  }

  /** Rounds 0 and 1 under the full mask, 2 under the even half, 3 and 4 under the odd half. */
  private List<Object> history() {
    List<Object> records = new ArrayList<>();
    records.add(TestRecords.published(1, 2, even));
    records.add(TestRecords.published(2, 3, odd));
    Mask[] masks = {full, full, even, odd, odd};
    int[] versions = {0, 0, 1, 2, 2};
    for (int round = 0; round < masks.length; round++) {
      records.add(TestRecords.closed(run, round, versions[round], masks[round]));
      records.addAll(delta(round, versions[round], masks[round], 1 << round));
    }
    return records;
  }

  private List<AggregateShard> delta(int round, int version, Mask mask, float value) {
    return TestRecords.aggregate(
        run, ShardKind.DELTA, round, version, mask.activeParameters(), value);
  }

  private ModelFold started(TrainingPlan definition, boolean collectsImportance) {
    ModelFold fold = fold(definition, collectsImportance);
    fold.onMask(TestRecords.published(0, 0, full));
    fold.restore(0, 0, new float[definition.layout().size()]);
    return fold;
  }

  @Property(tries = 50)
  void foldEndsWithTheNextRoundsMask(@ForAll Random random) {
    List<Object> records = history();
    Collections.shuffle(records, random);
    folded.clear();
    ModelFold fold = fold(run, FoldDetail.MODEL, 1, round -> folded.add(round.round()));
    fold.onMask(TestRecords.published(0, 0, full));
    fold.restore(0, 0, new float[run.layout().size()]);
    assertThat(fold.hasEnded()).isFalse();
    records.forEach(record -> take(fold, record));
    assertThat(fold.hasEnded()).isTrue();
    assertThat(folded).containsExactly(0, 1);
    assertThat(fold.nextRound()).isEqualTo(2);
    assertThat(fold.mask()).isEqualTo(even);
    assertModel(fold.checkpoint(), 1 + 2, 1 + 2, 1 + 2);
  }

  @Property(tries = 50)
  void anyOrderGivesTheSameModel(@ForAll Random random, @ForAll int checkpointAt) {
    List<Object> records = history();
    Collections.shuffle(records, random);
    ModelFold fold = fold(run, false);
    fold.onMask(TestRecords.published(0, 0, full));
    int restored = Math.floorMod(checkpointAt, records.size() + 1);
    for (int i = 0; i <= records.size(); i++) {
      if (i == restored) {
        fold.restore(0, 0, new float[run.layout().size()]);
      }
      if (i < records.size()) {
        take(fold, records.get(i));
      }
    }
    assertThat(folded).containsExactly(0, 1, 2, 3, 4);
    assertThat(fold.nextRound()).isEqualTo(5);
    assertThat(fold.maskVersion()).isEqualTo(2);
    assertThat(fold.mask()).isEqualTo(odd);
    assertModel(fold.weights().dense(), 1 + 2 + 4 + 8 + 16, 0, 1 + 2 + 8 + 16);
    assertModel(fold.checkpoint(), 1 + 2 + 4 + 8 + 16, 1 + 2 + 4, 1 + 2 + 8 + 16);
  }

  private static TrainingPlan withPolicy(String policy) {
    TrainingRun.Builder definition = TestRecords.definition();
    if (!policy.equals("prunefl")) {
      int every = definition.getPruning().getReconfigureEvery();
      definition
          .getPruning()
          .setDecisions(
              new DecisionSchedule(
                  every, every, definition.getRounds() - 1, DecisionUpload.NOTHING));
    }
    definition.getPruning().setPolicy(policy);
    return TrainingPlan.of(definition.build(), 0);
  }

  @ParameterizedTest
  @ValueSource(strings = {"magnitude", "probe", "units", "surgeon"})
  void otherPoliciesThanPruneFlDropPrunedWeightsAndRegrowThemFromZero(String policy) {
    ModelFold fold = started(withPolicy(policy), false);
    MaskPublished odds = TestRecords.published(2, 3, odd);
    history().stream().filter(record -> !record.equals(odds)).forEach(r -> take(fold, r));
    assertThat(fold.checkpoint()).hasSize(even.activeParameters()).containsOnly(1 + 2 + 4);
    assertModel(new Weights(odd, fold.checkpointUnder(odds)).dense(), 1 + 2 + 4, 0, 0);

    fold.onMask(odds);

    assertModel(fold.weights().dense(), 1 + 2 + 4 + 8 + 16, 0, 8 + 16);
  }

  /** The mask is pruned before round 1, and full again in round 3. */
  @ParameterizedTest
  @CsvSource({
    "prunefl, PLAIN",
    "prunefl, MOMENTUM",
    "prunefl, ADAM",
    "probe, MOMENTUM",
    "probe, ADAM"
  })
  void everyCheckpointLeadsToTheSameModel(String policy, ServerOptimiser optimiser) {
    TrainingRun definition = withPolicy(policy).definition();
    definition.setRounds(8);
    definition.getTraining().setServerOptimiser(optimiser);
    definition.getTraining().setServerMomentum(0.8);
    definition.getTraining().setLongSums(LongSums.SKIP);
    TrainingPlan plan = TrainingPlan.of(definition, 0);
    List<Mask> masks = List.of(full, even, odd, full, even);
    ModelFold throughout = started(plan, full, 0, plan.initialParameters(), _ -> {});
    List<ModelFold> folds = new ArrayList<>(List.of(throughout));

    for (int round = 0; round + 1 < masks.size(); round++) {
      MaskPublished current = throughout.newestMask();
      MaskPublished next = TestRecords.published(round + 1, round + 1, masks.get(round + 1));
      for (ModelFold fold : folds) {
        fold.onClosed(TestRecords.closed(plan, round, round, masks.get(round)));
        delta(round, round, masks.get(round), 1e-3f * (round + 1)).forEach(fold::onAggregate);
      }
      folds.add(restored(plan, round + 1, current, throughout.checkpoint()));
      folds.add(restored(plan, round + 1, next, throughout.checkpointUnder(next)));
      folds.forEach(fold -> fold.onMask(next));
    }

    assertThat(throughout.nextRound()).isEqualTo(masks.size() - 1);
    for (ModelFold fold : folds) {
      assertThat(fold.weights()).isEqualTo(throughout.weights());
      assertThat(fold.checkpoint()).isEqualTo(throughout.checkpoint());
    }
  }

  private static ModelFold restored(
      TrainingPlan run, int round, MaskPublished mask, float[] checkpoint) {
    ModelFold fold = new ModelFold(run, FoldDetail.MODEL, _ -> {});
    fold.onMask(mask);
    fold.restore(round, mask.getVersion(), checkpoint);
    return fold;
  }

  @Test
  void refusesACheckpointWhoseLengthContradictsItsMask() {
    MaskPublished mask = TestRecords.published(1, 2, even);
    assertThatThrownBy(
            () -> restored(withPolicy("magnitude"), 2, mask, new float[full.activeParameters()]))
        .hasMessageContaining("its mask needs " + even.activeParameters());
    assertThatThrownBy(() -> restored(run, 2, mask, new float[even.activeParameters()]))
        .hasMessageContaining("its mask needs " + full.activeParameters());
  }

  /** The pruning service may write a checkpoint before it reads its newest mask back. */
  @Test
  void aCheckpointUnderTheMaskBeforeLeadsToTheSameModel() {
    MaskPublished odds = TestRecords.published(2, 3, odd);
    ModelFold before = started(run, false);
    history().stream().filter(record -> !record.equals(odds)).forEach(r -> take(before, r));
    assertThat(before.nextRound()).isEqualTo(3);
    assertThat(before.maskVersion()).isEqualTo(1);

    ModelFold fold = fold(run, false);
    fold.onMask(TestRecords.published(1, 2, even));
    fold.onMask(odds);
    fold.restore(3, 1, before.checkpoint());
    history().forEach(record -> take(fold, record));
    assertThat(folded).containsExactly(3, 4);
    assertModel(fold.checkpoint(), 1 + 2 + 4 + 8 + 16, 1 + 2 + 4, 1 + 2 + 8 + 16);
  }

  @ParameterizedTest
  @CsvSource({
    "SKIP, PLAIN, x.x..xx.",
    "SKIP, ADAM, x.x..xx.",
    "SKIP_LATER, ADAM, ..x.....",
    "TAKE, ADAM, ........"
  })
  void farTooLongSumsChangeNothingAlsoAfterACheckpoint(
      LongSums rule, ServerOptimiser optimiser, String expected) {
    TrainingRun definition =
        Definitions.run("run")
            .setRounds(8)
            .setTraining(Definitions.training(10, 10, 0.1, 1.0))
            .build();
    definition.getTraining().setLongSums(rule);
    definition.getTraining().setServerOptimiser(optimiser);
    TrainingPlan limited = TrainingPlan.of(definition, 0);
    Mask all = Mask.full(limited.layout());
    double[] lengths = {6, 1, 90, 0, 1, 25, 25, 25};
    StringBuilder verdicts = new StringBuilder();
    ModelFold throughout =
        started(
            limited,
            all,
            0,
            limited.initialParameters(),
            round -> verdicts.append(round.isSkipped() ? 'x' : '.'));

    for (int round = 0; round < lengths.length; round++) {
      ModelFold restarted = started(limited, all, round, throughout.checkpoint(), _ -> {});
      int values = all.activeParameters();
      float value = (float) (lengths[round] / Math.sqrt(values));
      for (ModelFold fold : List.of(throughout, restarted)) {
        fold.onClosed(TestRecords.closed(limited, round, 0, all));
        TestRecords.aggregate(limited, ShardKind.DELTA, round, 0, values, value)
            .forEach(fold::onAggregate);
      }
      assertThat(restarted.checkpoint())
          .hasSize(limited.checkpointValues(round + 1, values))
          .isEqualTo(throughout.checkpoint());
    }
    assertThat(verdicts).hasToString(expected);
  }

  private static ModelFold started(
      TrainingPlan run, Mask mask, int round, float[] checkpoint, Consumer<FoldedRound> told) {
    ModelFold fold = new ModelFold(run, FoldDetail.MODEL, told);
    fold.onMask(TestRecords.published(0, 0, mask));
    fold.restore(round, 0, checkpoint);
    return fold;
  }

  @Test
  void serverLearningRateScalesEveryAggregate() {
    TrainingPlan slower = TestRecords.run();
    TrainingRun changed = slower.definition();
    changed.getTraining().setServerLearningRate(0.25);
    slower = TrainingPlan.of(changed, 0);
    ModelFold fold = started(slower, false);
    fold.onClosed(TestRecords.closed(slower, 0, 0, full));
    delta(0, 0, full, 8).forEach(shard -> give(fold, shard));
    assertModel(fold.checkpoint(), 2, 2, 2);
  }

  /**
   * Even weights are active in rounds 0 to 2; odd ones in 0, 1, 3 and 4, and regrown in round 3.
   */
  private void assertModel(float[] parameters, float bias, float even, float odd) {
    for (ParameterTensor tensor : run.layout().tensors()) {
      for (int i = 0; i < tensor.size(); i++) {
        float expected = tensor.prunable() ? (i % 2 == 0 ? even : odd) : bias;
        if (parameters[tensor.offset() + i] != expected) {
          assertThat(parameters[tensor.offset() + i])
              .as("%s %s %d", tensor.layer(), tensor.role(), i)
              .isEqualTo(expected);
        }
      }
    }
  }

  @Test
  void maskWaitsForItsRound() {
    ModelFold fold = started(run, false);
    fold.onMask(TestRecords.published(1, 1, even));
    assertThat(fold.maskVersion()).isZero();
    assertThat(fold.newestMask().getVersion()).isEqualTo(1);
    fold.onClosed(TestRecords.closed(run, 0, 0, full));
    delta(0, 0, full, 1).forEach(block -> give(fold, block));
    assertThat(fold.maskVersion()).isEqualTo(1);
    assertThat(fold.mask()).isEqualTo(even);
  }

  @Test
  void roundWaitsForItsMask() {
    ModelFold fold = started(run, false);
    fold.onClosed(TestRecords.closed(run, 0, 1, even));
    delta(0, 1, even, 1).forEach(block -> give(fold, block));
    assertThat(folded).isEmpty();
    fold.onMask(TestRecords.published(1, 0, even));
    assertThat(folded).containsExactly(0);
  }

  @Test
  void foldsOnlyClosedAndCompleteRounds() {
    ModelFold fold = started(run, false);
    List<AggregateShard> blocks = delta(0, 0, full, 1);
    assertThat(blocks).hasSizeGreaterThan(2);
    blocks.forEach(block -> give(fold, block));
    assertThat(folded).isEmpty();
    fold.onClosed(TestRecords.closed(run, 0, 0, full));
    assertThat(folded).containsExactly(0);

    fold.onClosed(TestRecords.closed(run, 1, 0, full));
    delta(1, 0, full, 1).stream().skip(1).forEach(block -> give(fold, block));
    give(fold, delta(1, 0, full, 1).getLast()); // read twice, counted once
    assertThat(folded).containsExactly(0);
  }

  @Test
  void firstShardThatFitsItsRoundCounts() {
    ModelFold fold = started(run, false);
    List<AggregateShard> blocks = delta(0, 0, full, 1);
    for (AggregateShard twin : delta(0, 0, full, 5)) {
      twin.setTotalWeight(2); // not the weight that the round closed with
      give(fold, twin);
    }
    for (AggregateShard twin : delta(0, 0, even, 6)) {
      give(fold, twin); // as if another mask were in force
    }
    blocks.forEach(block -> give(fold, block));
    delta(0, 0, full, 7).forEach(block -> give(fold, block));
    assertThat(ignored).as("before the round is known").isEmpty();
    fold.onClosed(TestRecords.closed(run, 0, 0, full));
    assertThat(folded).containsExactly(0);
    assertModel(fold.checkpoint(), 1, 1, 1);
    assertThat(ignored.stream().filter(i -> i.reason() == Reason.MALFORMED))
        .hasSizeGreaterThan(blocks.size());
    assertThat(ignored.stream().filter(i -> i.reason() == Reason.DUPLICATE)).hasSize(blocks.size());

    ignored.clear();
    give(fold, delta(0, 0, full, 8).getFirst());
    assertThat(ignored).extracting(IgnoredRecord::reason).containsExactly(Reason.DUPLICATE);
    assertModel(fold.checkpoint(), 1, 1, 1);
  }

  @Test
  void waitsForAllImportanceIfItCollectsIt() {
    ModelFold fold = started(deciding(0, DecisionUpload.IMPORTANCE), true);
    fold.onClosed(TestRecords.closed(run, 0, 0, full, true));
    delta(0, 0, full, 1).forEach(block -> give(fold, block));
    List<AggregateShard> blocks =
        TestRecords.aggregate(run, ShardKind.IMPORTANCE, 0, 0, run.layout().size(), 7);
    blocks.stream().skip(1).forEach(block -> give(fold, block));
    assertThat(folded).isEmpty();
    give(fold, blocks.getFirst());
    assertThat(folded).containsExactly(0);
    assertThat(importances.getFirst()).hasSize(run.layout().size()).containsOnly(7f);
  }

  @Test
  void doesNotWaitForUnusedImportance() {
    ModelFold fold = started(run, false);
    fold.onClosed(TestRecords.closed(run, 0, 0, full, true));
    delta(0, 0, full, 1).forEach(block -> give(fold, block));
    assertThat(folded).containsExactly(0);
    assertThat(importances.getFirst()).isNull();
  }

  @Test
  void skipsRecordsBeforeTheCheckpoint() {
    ModelFold fold = fold(run, false);
    List<Object> records = history();
    records.forEach(record -> take(fold, record));
    float[] checkpoint = new float[run.layout().size()];
    java.util.Arrays.fill(checkpoint, 100);
    fold.restore(3, 2, checkpoint);
    records.forEach(record -> take(fold, record)); // read again
    assertThat(folded).containsExactly(3, 4);
    assertModel(fold.checkpoint(), 100 + 8 + 16, 100, 100 + 8 + 16);
  }

  @Test
  void dropsMasksThatNoStartNeeds() {
    ModelFold fold = fold(run, false);
    for (int version = 0; version <= 3; version++) {
      fold.onMask(TestRecords.published(version, version, full));
    }
    fold.forgetBefore(1, 1);
    assertThat(fold.mask(0)).isNull();
    assertThat(fold.mask(1)).isNotNull();
    fold.restore(2, 2, new float[run.layout().size()]);
    assertThat(fold.mask(1)).isNull();
    assertThat(fold.maskVersion()).isEqualTo(2);
    assertThat(fold.newestMask().getVersion()).isEqualTo(3);
  }

  /** A run with one decision. */
  private static TrainingPlan deciding(int round, DecisionUpload upload) {
    TrainingRun.Builder definition = TestRecords.definition();
    definition.getPruning().setDecisions(new DecisionSchedule(round, 1, round, upload));
    return TrainingPlan.of(definition.build(), 0);
  }

  @Test
  void decisionGetsTheStartModelAndTheAggregate() {
    List<FoldedRound> told = new ArrayList<>();
    ModelFold fold = fold(deciding(1, DecisionUpload.NOTHING), FoldDetail.DECISIONS, told::add);
    fold.onMask(TestRecords.published(0, 0, even));
    fold.start(Weights.full(run.layout(), filled(run.layout().size(), 10)));
    for (int round = 0; round < 2; round++) {
      fold.onClosed(TestRecords.closed(run, round, 0, even));
      delta(round, 0, even, round + 1).forEach(block -> give(fold, block));
    }
    assertThat(told).hasSize(2);
    assertThat(told.getFirst().delta()).isNull();
    FoldedRound decided = told.get(1);
    assertThat(decided.before()).isEqualTo(new Weights(even, filled(even.activeParameters(), 11)));
    assertThat(decided.delta()).isEqualTo(new Weights(even, filled(even.activeParameters(), 2)));
    assertThat(decided.mask()).isEqualTo(even);
    assertThat(decided.upload()).isNull();
  }

  @Test
  void listenerGetsTheModelBeforeAndAfterARound() {
    List<FoldedRound> told = new ArrayList<>();
    ModelFold fold = fold(run, FoldDetail.MODEL, told::add);
    fold.onMask(TestRecords.published(0, 0, full));
    fold.restore(0, 0, new float[run.layout().size()]);
    history().forEach(record -> take(fold, record));
    assertThat(told).hasSize(5);
    assertThat(told.get(2).mask()).isEqualTo(even);
    assertThat(told.get(2).before()).isEqualTo(told.get(1).after().under(even));
    assertThat(told.get(4).before()).isEqualTo(told.get(3).after());
  }

  @Test
  void foldingDoesNotChangeEarlierModels() {
    ModelFold fold = fold(run, FoldDetail.MODEL, round -> {});
    fold.onMask(TestRecords.published(0, 0, full));
    fold.restore(0, 0, new float[run.layout().size()]);
    RunModel start = fold.model();
    history().forEach(record -> take(fold, record));
    assertThat(fold.nextRound()).isEqualTo(5);
    assertThat(start.nextRound()).isZero();
    assertThat(start.maskVersion()).isZero();
    assertThat(start.weights().values()).containsOnly(0);
  }

  private static float[] filled(int length, float value) {
    float[] values = new float[length];
    Arrays.fill(values, value);
    return values;
  }
}
