package io.coppice.run.validation;

import static org.assertj.core.api.Assertions.assertThat;

import io.coppice.common.model.Mask;
import io.coppice.planner.Facts;
import io.coppice.planner.LocalPartners;
import io.coppice.planner.Overrides;
import io.coppice.planner.Purpose;
import io.coppice.planner.RunPlanner;
import io.coppice.run.TrainingPlan;
import io.coppice.run.policy.Decider;
import io.coppice.run.policy.MaskPolicy;
import io.coppice.run.policy.PruningDecision;
import io.coppice.run.policy.RoundOutcome;
import io.coppice.schemas.MaskPublished;
import io.coppice.schemas.PolicyFigure;
import io.coppice.schemas.Signatures;
import java.security.KeyPair;
import java.util.ArrayList;
import java.util.List;
import java.util.Optional;
import java.util.Random;
import java.util.function.IntToDoubleFunction;
import java.util.function.UnaryOperator;
import java.util.stream.Stream;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

/** What follows from the validation sums of three partners, also if one of them lies. */
@Tag("modes")
class RoundControlTest {

  private static final KeyPair KEY = Signatures.newKeyPair();

  private final Random random = new Random(1);
  private final List<RoundControl> controls = new ArrayList<>();
  private ValidationCurve curve;

  /** Two partners report these errors. */
  private void steer(
      IntToDoubleFunction error, double lead, UnaryOperator<float[]> third, String... settings) {
    Overrides given =
        new Overrides()
            .set("algorithm=fedavg-table")
            .set("rounds=50")
            .set("data.classes=[a, b]")
            .set("data.columns=[{name: x, kind: number}]");
    Stream.of(settings).forEach(given::set);
    TrainingPlan run =
        TrainingPlan.of(
            RunPlanner.plan(given, Facts.of(Purpose.OPERATOR).with(LocalPartners.of(3, _ -> KEY)))
                .definition(),
            0);
    MaskPolicy policy = MaskPolicy.named(run.definition().getPruning().getPolicy());
    Decider decider = policy.begin(run);
    Mask mask = policy.initialMask(run, run.initialParameters());
    MaskPublished published = new MaskPublished();
    published.setFigures(List.of(new PolicyFigure("rate", 0.0))); // a forgery, which must not count

    curve = new ValidationCurve(run);
    curve.take(published);
    controls.clear();
    for (int round = 0; round < 50 && !RoundControl.ends(run, published); round++) {
      float[] sum =
          ValidationSums.upload(error.applyAsDouble(round), error.applyAsDouble(round) + lead, 1);
      float[] other = third.apply(sum.clone());
      for (int i = 0; i < sum.length; i++) {
        sum[i] = 2 * sum[i] + other[i];
      }
      PruningDecision decision =
          decider.decide(new RoundOutcome(run, run.cost(), round, mask, null, null, null, sum));
      published.setEffectiveRound(round + 1);
      published.setVersion(round + 1);
      published.setDecision(decision.changesSince(mask));
      published.setFigures(decision.toLog());
      mask = decision.mask();
      curve.take(published);
      controls.add(RoundControl.of(run, published));
      assertThat(mask.kept(1)).isEqualTo(controls.getLast().width() * controls.getLast().width());
    }
  }

  private Stream<Integer> widths() {
    return controls.stream().map(RoundControl::width).distinct();
  }

  private static double falling(int round) {
    return 1 - 0.015 * round;
  }

  @Test
  void growsWhileNeuronsHelpUpToTheCeiling() {
    steer(RoundControlTest::falling, 0.05, same -> same, "pruning.width=16", "max-macs=2700");
    assertThat(widths()).containsExactly(16, 32, 50);
    assertThat(curve.changes().getFirst())
        .contains("After round 8", "grew from 16 to 32", "0.050 higher");
    assertThat(curve.bestRound(49)).contains(49);
    assertThat(curve.bestRound(8)).as("the new neurons are untrained").contains(7);
  }

  @Test
  void aFallingErrorAloneIsNoReasonToGrow() {
    steer(RoundControlTest::falling, 0, same -> same);
    assertThat(widths()).containsExactly(64);
  }

  @Test
  void shrinksOnlyIfTheHalfIsAsGood() {
    steer(_ -> 0.5, 0.05, same -> same);
    assertThat(widths()).containsExactly(64);
    steer(_ -> 0.5, 0, same -> same);
    assertThat(widths()).containsExactly(64, 32, 16);
  }

  @Test
  void overfittingEndsTheRunAlsoWithoutPruning() {
    steer(round -> 0.5 + 0.01 * Math.abs(round - 6), 0, same -> same, "pruning.policy=none");
    assertThat(widths()).containsExactly(64);
    assertThat(controls.stream().map(RoundControl::rate).distinct())
        .containsExactly(1.0, 0.5, 0.25, 0.125, 0.0);
    assertThat(curve.bestRound(controls.size() - 1)).contains(5);
  }

  @Test
  void aSmallPartnerLeavesAFixedSchedule() {
    steer(round -> 0.01 * round, 0, _ -> ValidationSums.abstention(random));
    assertThat(controls)
        .hasSize(50)
        .containsOnly(new RoundControl(64, 1, RoundControl.Validity.TOO_FEW, Optional.empty()));
    assertThat(curve.changes()).singleElement().asString().contains("too few people");
    assertThat(curve.bestRound(49)).isEmpty();
  }

  /** Neither the size of the sum nor its last digits may show the only large partner's error. */
  @Test
  void anAbstentionHidesEveryDigitOfAScore() {
    float score = ValidationSums.upload(0.123456, 0, 1)[1];
    assertThat(
            Stream.generate(
                    () -> ((double) ValidationSums.abstention(random)[1] + score) % 16 * 1024)
                .limit(400_000)
                .distinct())
        .hasSize(16 * 1024)
        .allMatch(steps -> steps % 1 == 0);
  }

  @ParameterizedTest
  @ValueSource(floats = {-5, 1e6f, Float.NaN})
  void anImpossibleErrorDecidesNothing(float lie) {
    steer(RoundControlTest::falling, 0.05, _ -> new float[] {1, lie, 0, 1, 0});
    assertThat(controls)
        .hasSize(50)
        .containsOnly(new RoundControl(64, 1, RoundControl.Validity.IMPOSSIBLE, Optional.empty()));
  }

  @Test
  void inventedAgentsCannotDiluteTheError() {
    steer(RoundControlTest::falling, 0, own -> new float[] {1e6f, own[1], own[2], 1, 0});
    assertThat(curve.has(RoundControl.Validity.IMPOSSIBLE)).isTrue();
  }

  @Test
  void aPlausibleLieCannotExceedWhatOwnersAgreedTo() {
    steer(RoundControlTest::falling, 0, own -> new float[] {1, own[1], 9, 1, 0}, "max-macs=1150");
    assertThat(controls).allMatch(control -> control.width() == 32 && control.rate() == 1);
  }
}
