package io.coppice.run.policy;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;
import static org.assertj.core.api.Assertions.within;

import io.coppice.common.model.DecisionRounds;
import io.coppice.common.model.Mask;
import io.coppice.common.model.Weights;
import io.coppice.common.random.SplitMix64;
import io.coppice.pruning.UnitMasks;
import io.coppice.pruning.Units;
import io.coppice.run.TrainingPlan;
import io.coppice.schemas.DecisionSchedule;
import io.coppice.schemas.DecisionUpload;
import io.coppice.schemas.PruningPolicy;
import io.coppice.schemas.TrainingRun;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.BitSet;
import java.util.List;
import java.util.OptionalDouble;
import java.util.stream.IntStream;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;

class MaskPolicyTest {

  @Test
  void allPoliciesAreRegistered() {
    assertThat(MaskPolicy.all())
        .extracting(MaskPolicy::name)
        .isSorted()
        .contains(
            "magnitude",
            "none",
            "probe",
            "prunefl",
            "random-sparse", // the example of docs/algorithms.md
            "shrink",
            "surgeon",
            "units");
    assertThatThrownBy(() -> MaskPolicy.named("magic"))
        .hasMessageStartingWith("There is no pruning policy 'magic'; choose from magnitude, ");
  }

  @Test
  void schedulesMatchTheAuthors() {
    assertThat(schedule("units", null))
        .isEqualTo(new DecisionSchedule(200, 50, 750, DecisionUpload.NOTHING));
    assertThat(schedule("none", null))
        .isEqualTo(new DecisionSchedule(0, 1, -1, DecisionUpload.NOTHING));
  }

  /** The authors' published runs evaluate every 10 rounds, and decide every 50. */
  @ParameterizedTest
  @CsvSource({"50, 201, '[50, 100, 150, 200]'", "7, 30, '[7, 14, 21, 28]'", "2147483647, 99, []"})
  void pruneFlDecidesAtItsIntervalWhateverIsEvaluated(int every, int rounds, String expected) {
    TrainingRun.Builder run = PolicyRun.definition("prunefl", null).setRounds(rounds);
    run.getPruning().setReconfigureEvery(every);
    DecisionRounds decisions = PolicyRun.scheduled(run, PolicyRun.layout(8)).decisions();
    assertThat(IntStream.range(0, 2 * rounds).filter(decisions::contains).boxed().toList())
        .hasToString(expected);
  }

  @ParameterizedTest
  @CsvSource({
    "6, 1000, 0.09, '[300, 90, 90, 90, 90, 90]'",
    "8, 1000, 0.125, '[500, 250, 125, 125, 125, 125, 125, 125]'",
    "6, 400, 0.1, '[200, 100, 100, 100, 100, 100]'",
    "6, 200, 0.3, '[200, 200, 200, 200, 200, 200]'"
  })
  void magnitudePrunesByEqualSharesInTheFirstThird(
      int rounds, int active, double density, String expected) {
    TrainingPlan run =
        PolicyRun.scheduled(
            PolicyRun.definition("magnitude", density).setRounds(rounds), PolicyRun.layout(1000));
    BitSet first = new BitSet();
    first.set(0, active);
    Mask mask = Mask.of(run.layout(), List.of(first));
    List<Integer> kept = new ArrayList<>();
    for (int round = 0; round < rounds; round++) {
      if (run.newMaskAfter(round)) {
        mask =
            new Magnitude()
                .begin(run)
                .decide(PolicyRun.round(run, round, mask, new float[1000], null))
                .mask();
      }
      kept.add(mask.kept(0));
    }
    assertThat(kept).hasToString(expected);
    assertThat(run.upload()).isEqualTo(DecisionUpload.NOTHING);
  }

  @Test
  void onlyMeasuredCostsHastenAModelThatIsFarTooLarge() {
    assertThat(decrease(0.5, 700)).isEqualTo(0.5);
    assertThat(decrease(0.5, 500)).isEqualTo(decrease(null, 700)).isLessThanOrEqualTo(0.3);
  }

  private static double decrease(Double fleetQuantile, int weights) {
    TrainingRun.Builder definition = PolicyRun.definition("prunefl", null);
    definition.getCost().setFleetQuantile(fleetQuantile);
    TrainingPlan run = PolicyRun.scheduled(definition, PolicyRun.layout(weights));
    float[] zeros = new float[weights];
    return MaskPolicy.named("prunefl")
        .begin(run)
        .decide(PolicyRun.round(run, 50, Mask.full(run.layout()), zeros, zeros))
        .decrease();
  }

  /** A partner can send negative values, or finite ones whose sum overflows. */
  @Test
  void pruneFlDecidesDespiteImpossibleImportance() {
    TrainingPlan run =
        PolicyRun.scheduled(PolicyRun.definition("prunefl", null), PolicyRun.layout(4));
    Decider decider = MaskPolicy.named("prunefl").begin(run);
    Mask full = Mask.full(run.layout());
    float[] parameters = {1, 2, 3, 4};
    float[] hostile = {-1, Float.POSITIVE_INFINITY, Float.NaN, 5};
    float[] limited = {0, Float.MAX_VALUE, 0, 5};

    assertThat(decider.decide(PolicyRun.round(run, 10, full, parameters, hostile)).mask())
        .isEqualTo(decider.decide(PolicyRun.round(run, 10, full, parameters, limited)).mask());
  }

  @Test
  void unitsCutsWholeNeuronsUntilTheModelIsCheapEnough() {
    TrainingRun.Builder draft = PolicyRun.definition("units", null);
    draft.getPruning().setTargetCost(0.2);
    TrainingPlan run =
        PolicyRun.scheduled(draft, TrainingPlan.of(draft.build(), 0).architecture().layout());
    UnitMasks units = new UnitMasks(Units.of(run.architecture().stack()), run.layout());
    float[] delta = new float[run.layout().size()];
    SplitMix64 random = new SplitMix64(1);
    for (int i = 0; i < delta.length; i++) {
      delta[i] = (float) random.nextDouble();
    }
    Decider decider = MaskPolicy.named("units").begin(run);
    Mask mask = Mask.full(run.layout());
    float[] onlyBiases = delta.clone();
    run.layout().prunable().forEach(t -> Arrays.fill(onlyBiases, t.offset(), t.end(), 0));
    PruningDecision waited = decider.decide(unitsRound(run, 200, mask, onlyBiases));
    assertThat(waited.mask()).as("has learnt nothing").isEqualTo(mask);
    for (int round = 250; round <= 500; round += 50) {
      assertThat(run.decisions().contains(round)).isTrue();
      PruningDecision decision = decider.decide(unitsRound(run, round, mask, delta));
      assertThat(decision.stopReason()).isEqualTo("bound");
      assertThat(decision.figures().get("cost"))
          .isLessThanOrEqualTo(decision.figures().get("bound"));
      assertThat(decision.mask().grownSince(mask)).containsOnly(0);
      mask = decision.mask();
      assertThat(units.mask(units.active(mask))).as("whole units").isEqualTo(mask);
    }
    assertThat(mask.density()).isBetween(0.15, 0.2);
    assertThat(decider.decide(unitsRound(run, 550, mask, delta)).mask()).isEqualTo(mask);

    Decider late = MaskPolicy.named("units").begin(run);
    int last = run.decisions().last();
    assertThat(
            late.decide(unitsRound(run, last - 250, Mask.full(run.layout()), onlyBiases))
                .stopReason())
        .as("the last moment to begin")
        .isEqualTo("bound");

    draft.getPruning().setReconfigureEvery(1);
    TrainingPlan hurried = PolicyRun.scheduled(draft, run.layout());
    Decider atOnce = MaskPolicy.named("units").begin(hurried);
    mask = Mask.full(run.layout());
    for (int round = 0; round <= hurried.decisions().last(); round++) {
      Mask next = atOnce.decide(unitsRound(hurried, round, mask, onlyBiases)).mask();
      assertThat(next.density()).isLessThan(mask.density());
      mask = next;
    }
    assertThat(mask.density()).as("after three rounds").isBetween(0.15, 0.2);
  }

  private static RoundOutcome unitsRound(TrainingPlan run, int round, Mask mask, float[] delta) {
    float[] parameters = run.initialParameters();
    RoundOutcome plain = PolicyRun.round(run, round, mask, parameters, null);
    return new RoundOutcome(
        run,
        plain.cost(),
        round,
        plain.before(),
        Weights.ofDense(mask, delta),
        plain.after(),
        null);
  }

  @Test
  void somePoliciesNeedADensity() {
    assertThat(MaskPolicy.all())
        .filteredOn(MaskPolicy::needsDensity)
        .extracting(MaskPolicy::name)
        .contains("magnitude", "probe", "random-sparse")
        .doesNotContain("none", "prunefl", "surgeon", "units");
  }

  @Test
  void densityLimitMovesLinearly() {
    PruningPolicy policy = PolicyRun.definition("prunefl", null).build().getPruning();
    assertThat(PruneFl.bound(policy, 0, 1000)).isEmpty();
    policy.setMaxDensity(0.5);
    assertThat(PruneFl.bound(policy, 700, 1000)).isEqualTo(OptionalDouble.of(0.5));
    // 0.5 + (0.1 - 0.5) / 1000 x round
    policy.setTargetDensity(0.1);
    assertThat(PruneFl.bound(policy, 0, 1000)).hasValue(0.5);
    assertThat(PruneFl.bound(policy, 250, 1000).getAsDouble()).isCloseTo(0.4, within(1e-12));
    assertThat(PruneFl.bound(policy, 999, 1000).getAsDouble()).isCloseTo(0.1004, within(1e-12));
    policy.setMaxDensity(null);
    assertThat(PruneFl.bound(policy, 500, 1000)).hasValue(0.1);
  }

  private static DecisionSchedule schedule(String policy, Double density) {
    return MaskPolicy.named(policy).schedule(PolicyRun.definition(policy, density).build());
  }

  private static Mask full(TrainingPlan run) {
    return Mask.full(run.layout());
  }

  private static BitSet bits(long bits) {
    return BitSet.valueOf(new long[] {bits});
  }
}
