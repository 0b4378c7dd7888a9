package io.coppice.run.policy;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;
import static org.assertj.core.api.Assertions.within;

import io.coppice.common.random.SplitMix64;
import io.coppice.engine.model.Mask;
import io.coppice.pruning.DecisionRounds;
import io.coppice.pruning.UnitMasks;
import io.coppice.pruning.Units;
import io.coppice.run.RunDefinition;
import io.coppice.schemas.DecisionSchedule;
import io.coppice.schemas.DecisionUpload;
import io.coppice.schemas.PruningPolicy;
import io.coppice.schemas.StartMask;
import io.coppice.schemas.TrainingRun;
import java.nio.ByteBuffer;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.BitSet;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.OptionalDouble;
import org.junit.jupiter.api.Test;

class MaskPolicyTest {

  private static final RoundOutcome.Probe LEARNT = new RoundOutcome.Probe(2, 1, 1);

  @Test
  void allPoliciesAreRegistered() {
    assertThat(MaskPolicy.all())
        .extracting(MaskPolicy::name)
        .containsExactly(
            "iterative",
            "none",
            "online",
            "prunefl",
            "random-reinit",
            "random-sparse", // the example of docs/policies.md
            "reinit",
            "snip",
            "surgeon",
            "units",
            "width");
    assertThatThrownBy(() -> MaskPolicy.named("magic"))
        .hasMessageStartingWith("There is no pruning policy 'magic'; choose from iterative, ");
  }

  @Test
  void schedulesMatchTheAuthors() {
    assertThat(schedule("iterative", 0.1))
        .isEqualTo(new DecisionSchedule(25, 25, 500, DecisionUpload.NOTHING));
    assertThat(schedule("snip", 0.1))
        .isEqualTo(new DecisionSchedule(0, 1, 0, DecisionUpload.NOTHING));
    assertThat(schedule("online", null))
        .isEqualTo(new DecisionSchedule(10, 1, 999, DecisionUpload.NOTHING));
    assertThat(schedule("units", null))
        .isEqualTo(new DecisionSchedule(200, 50, 750, DecisionUpload.NOTHING));
    assertThat(schedule("reinit", null))
        .isEqualTo(new DecisionSchedule(0, 1, -1, DecisionUpload.NOTHING));
  }

  @Test
  void iterativePruningReachesTheDensity() {
    // A quarter in two prunings is half each: 8, 4, 2.
    TrainingRun run = PolicyRun.definition("iterative", 0.25).build();
    run.getPruning().setDecisions(new DecisionSchedule(3, 2, 5, DecisionUpload.NOTHING));
    RunDefinition definition = PolicyRun.of(run, PolicyRun.layout(8));
    float[] parameters = {8, -7, 6, -5, 4, -3, 2, -1};
    Decider decider = MaskPolicy.named("iterative").begin(definition);
    assertThat(decider.remembers()).isFalse();
    PruningDecision first =
        decider.decide(
            PolicyRun.round(definition, 3, Mask.full(definition.layout()), parameters, null, null));
    assertThat(first.mask().bits(0)).isEqualTo(bits(0b00001111));
    assertThat(first.decrease()).isEqualTo(0.5);
    assertThat(first.figures()).isEqualTo(Map.of("pruning", 1.0));
    parameters[0] = 0;
    PruningDecision second =
        decider.decide(PolicyRun.round(definition, 5, first.mask(), parameters, null, null));
    assertThat(second.mask().bits(0)).isEqualTo(bits(0b00000110));
    assertThat(second.figures()).isEqualTo(Map.of("pruning", 2.0));
    assertThat(second.probeDensity()).isEmpty();
  }

  /** A partner can send negative values, or finite ones whose sum overflows. */
  @Test
  void pruneFlDecidesDespiteImpossibleImportance() {
    RunDefinition run =
        PolicyRun.scheduled(PolicyRun.definition("prunefl", null), PolicyRun.layout(4));
    Decider decider = MaskPolicy.named("prunefl").begin(run);
    Mask full = Mask.full(run.layout());
    float[] parameters = {1, 2, 3, 4};
    float[] hostile = {-1, Float.POSITIVE_INFINITY, Float.NaN, 5};
    float[] limited = {0, Float.MAX_VALUE, 0, 5};

    assertThat(decider.decide(PolicyRun.round(run, 10, full, parameters, hostile, null)).mask())
        .isEqualTo(
            decider.decide(PolicyRun.round(run, 10, full, parameters, limited, null)).mask());
  }

  @Test
  void snipScoresTheRoundsStartModel() {
    // Scores |before x delta / 0.5|: 2, 4, 0, 12. trunc(0.4 x 4) = 1, so the threshold is 4, and
    // two stay.
    RunDefinition run = PolicyRun.scheduled(PolicyRun.definition("snip", 0.4), PolicyRun.layout(4));
    RoundOutcome plain =
        PolicyRun.round(run, 0, Mask.full(run.layout()), new float[] {9, 9, 9, 9}, null, null);
    RoundOutcome round =
        new RoundOutcome(
            run,
            plain.cost(),
            0,
            plain.mask(),
            new float[] {1, -1, 0, 2},
            new float[] {1, 2, 9, 3},
            plain.parameters(),
            null,
            Optional.empty());
    PruningDecision decision = MaskPolicy.named("snip").begin(run).decide(round);
    assertThat(decision.mask().bits(0)).isEqualTo(bits(0b1010));
  }

  @Test
  void unitsCutsWholeNeuronsUntilTheModelIsCheapEnough() {
    TrainingRun.Builder draft = PolicyRun.definition("units", null);
    draft.getPruning().setTargetCost(0.2);
    RunDefinition run =
        PolicyRun.scheduled(draft, RunDefinition.of(draft.build(), 0).architecture().layout());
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
    RunDefinition hurried = PolicyRun.scheduled(draft, run.layout());
    Decider atOnce = MaskPolicy.named("units").begin(hurried);
    mask = Mask.full(run.layout());
    for (int round = 0; round <= hurried.decisions().last(); round++) {
      Mask next = atOnce.decide(unitsRound(hurried, round, mask, onlyBiases)).mask();
      assertThat(next.density()).isLessThan(mask.density());
      mask = next;
    }
    assertThat(mask.density()).as("after three rounds").isBetween(0.15, 0.2);
  }

  private static RoundOutcome unitsRound(RunDefinition run, int round, Mask mask, float[] delta) {
    float[] parameters = run.initialParameters();
    RoundOutcome plain = PolicyRun.round(run, round, mask, parameters, null, null);
    return new RoundOutcome(
        run, plain.cost(), round, mask, parameters, delta, parameters, null, Optional.empty());
  }

  @Test
  void onlineFirstAsksForLosses() {
    RunDefinition run = online();
    PruningDecision decision =
        MaskPolicy.named("online").begin(run).decide(onlineRound(run, 10, full(run), null));
    assertThat(decision.mask()).isEqualTo(full(run));
    assertThat(decision.stopReason()).isEqualTo("no_probe");
    assertThat(decision.figures()).isEqualTo(Map.of("k", 1000.0, "kAux", 900.0));
    assertThat(decision.probeDensity()).hasValue(0.9);
  }

  @Test
  void onlinePrunesWhenFewerWeightsAreCheaper() {
    RunDefinition run = online();
    Decider decider = MaskPolicy.named("online").begin(run);
    assertThat(decider.remembers()).isTrue();
    decider.decide(onlineRound(run, 10, full(run), null));
    PruningDecision decision = decider.decide(onlineRound(run, 11, full(run), LEARNT));
    // 1 - 0.9 is a little below 0.1, so of 1000 weights 99 are offered, and 901 x 0.005 s = 4.505 s
    // are the weights' time.
    // t = 12: step 998 / sqrt(24) = 203.716; k = 796.28; kAux is 101.86 below that.
    assertThat(decision.stopReason()).isEqualTo("fewer");
    assertThat(decision.figures().get("cost")).isCloseTo(1 + 4.505, within(1e-9));
    assertThat(decision.figures().get("costAux")).isCloseTo(1 + 0.9 * 4.505, within(1e-9));
    assertThat(decision.figures().get("eta")).isCloseTo(203.716, within(1e-3));
    assertThat(decision.figures())
        .containsEntry("lossPrevious", 2.0)
        .containsEntry("loss", 1.0)
        .containsEntry("lossAux", 1.0);
    double k = decision.figures().get("k");
    double auxiliary = decision.figures().get("kAux");
    assertThat(k).isIn(796.0, 797.0);
    assertThat(auxiliary).isIn(k - 102, k - 101);
    assertThat(decision.probeDensity()).hasValue(auxiliary / 1000);
    int kept = decision.mask().kept();
    assertThat(kept).isBetween((int) k, (int) k + 1);
    assertThat(decision.mask().bits(0).nextSetBit(0)).isEqualTo(1000 - kept);
  }

  @Test
  void onlineOmitsFiguresThatAreNotFinite() {
    RunDefinition run = online();
    PruningDecision decision =
        MaskPolicy.named("online")
            .begin(run)
            .decide(onlineRound(run, 10, full(run), new RoundOutcome.Probe(2, Double.NaN, 1)));
    assertThat(decision.stopReason()).isEqualTo("waited");
    assertThat(decision.figures()).doesNotContainKey("loss").containsKey("lossPrevious");
  }

  @Test
  void onlineIsDeterministic() {
    RunDefinition run = online();
    assertThat(onlineMasks(run)).isEqualTo(onlineMasks(run)).doesNotHaveDuplicates();
  }

  private static List<Mask> onlineMasks(RunDefinition run) {
    Decider decider = MaskPolicy.named("online").begin(run);
    List<Mask> masks = new ArrayList<>();
    for (int round = 10; round < 16; round++) {
      masks.add(decider.decide(onlineRound(run, round, full(run), LEARNT)).mask());
    }
    return masks.subList(0, 4);
  }

  private static RunDefinition online() {
    return PolicyRun.scheduled(PolicyRun.definition("online", null), PolicyRun.layout(1000));
  }

  private static RoundOutcome onlineRound(
      RunDefinition run, int round, Mask mask, RoundOutcome.Probe probe) {
    float[] parameters = new float[1000];
    for (int i = 0; i < parameters.length; i++) {
      parameters[i] = i;
    }
    return PolicyRun.round(run, round, mask, parameters, null, probe);
  }

  @Test
  void fixedMasksNeverChange() {
    StartMask start = new StartMask("ticket", 3, ByteBuffer.allocate(32));
    for (String name : List.of("reinit", "random-reinit")) {
      RunDefinition run =
          PolicyRun.scheduled(
              PolicyRun.definition(name, null).setStart(start).setInitialSeed(8L),
              PolicyRun.layout(4));
      assertThat(run.decisions()).isEqualTo(new DecisionRounds(0, 1, -1));
      assertThatThrownBy(
              () ->
                  MaskPolicy.named(name)
                      .begin(run)
                      .decide(PolicyRun.round(run, 0, full(run), new float[4], null, null)))
          .hasMessage("Policy " + name + " never decides a mask.");
    }
  }

  @Test
  void policiesReuseAFinishedRun() {
    assertThat(MaskPolicy.all())
        .filteredOn(policy -> policy.inherits() == Inheritance.DENSITY)
        .extracting(MaskPolicy::name)
        .containsExactly("iterative", "random-sparse", "snip");
    assertThat(MaskPolicy.named("reinit").inherits()).isEqualTo(Inheritance.MASK);
    assertThat(MaskPolicy.named("random-reinit").inherits())
        .isEqualTo(Inheritance.MASK_NEW_WEIGHTS);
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

  private static Mask full(RunDefinition run) {
    return Mask.full(run.layout());
  }

  private static BitSet bits(long bits) {
    return BitSet.valueOf(new long[] {bits});
  }
}
