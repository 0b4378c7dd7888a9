package io.coppice.run.validation;

import static org.assertj.core.api.Assertions.assertThat;

import io.coppice.planner.Facts;
import io.coppice.planner.LocalPartners;
import io.coppice.planner.Overrides;
import io.coppice.planner.Purpose;
import io.coppice.planner.RunPlanner;
import io.coppice.run.TrainingPlan;
import io.coppice.schemas.Contributor;
import io.coppice.schemas.RoundClosed;
import io.coppice.schemas.RoundValidated;
import io.coppice.schemas.Signatures;
import io.coppice.schemas.Validity;
import java.security.KeyPair;
import java.util.List;
import java.util.Random;
import java.util.function.IntToDoubleFunction;
import java.util.function.UnaryOperator;
import java.util.stream.Stream;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

/** What follows from the validation sums of three partners, also if one of them lies. */
class ValidationCurveTest {

  private static final KeyPair KEY = Signatures.newKeyPair();

  private final Random random = new Random(1);

  private ValidationCurve curve;
  private int partners = 3;

  private TrainingPlan table(String... settings) {
    Overrides given =
        new Overrides()
            .set("algorithm=fedavg-table")
            .set("rounds=50")
            .set("data.classes=[a, b]")
            .set("data.columns=[{name: x, kind: number}]");
    Stream.of(settings).forEach(given::set);
    return TrainingPlan.of(
        RunPlanner.plan(
                given, Facts.of(Purpose.OPERATOR).with(LocalPartners.of(partners, _ -> KEY)))
            .definition(),
        0);
  }

  /** Two partners report these errors. */
  private void validate(
      IntToDoubleFunction error, UnaryOperator<float[]> third, String... settings) {
    TrainingPlan run = table(settings);
    curve = new ValidationCurve(run);
    for (int round = 0; round < 50; round++) {
      float[] sum = ValidationSums.upload(error.applyAsDouble(round), 1);
      float[] other = third.apply(sum.clone());
      for (int i = 0; i < sum.length; i++) {
        sum[i] = 2 * sum[i] + other[i];
      }
      assertThat(curve.awaitsSumsOf(round)).isTrue();
      curve.take(ValidationSums.score(run, round, sum));
      assertThat(curve.awaitsSumsOf(round)).isFalse();
    }
  }

  private static double falling(int round) {
    return 1 - 0.015 * round;
  }

  @Test
  void theBestRoundIsTheLastUnlessTheModelOverfits() {
    validate(ValidationCurveTest::falling, same -> same);
    assertThat(curve.bestRound(49)).contains(49);
    validate(round -> 0.5 + 0.01 * Math.abs(round - 6), same -> same);
    assertThat(curve.bestRound(49)).contains(5);
  }

  @Test
  void aScoreWithoutTheHardestPartnerChoosesNoRound() {
    partners = 4;
    validate(round -> round == 6 ? 0.1 : falling(round), same -> same, "privacy.quorum=3");
    assertThat(curve.bestRound(49)).contains(5);

    RoundClosed closed = new RoundClosed();
    closed.setRound(6);
    closed.setContributors(
        Stream.of("agent-0", "agent-1", "agent-2")
            .map(agent -> new Contributor(agent, 1L, null))
            .toList());
    curve.take(closed);

    assertThat(curve.bestRound(49)).contains(49);
    assertThat(curve.after(5).flatMap(curve::ofAllPartners)).isEqualTo(curve.after(4));
    assertThat(curve.after(5).map(curve::figure))
        .contains("validation error 0.100 without partner-d");
  }

  @Test
  void onlyPrunedModelsCompete() {
    validate(round -> 0.5 + 0.01 * Math.abs(round - 6), same -> same, "pruning.policy=probe");
    assertThat(curve.bestRound(49)).contains(40);
    assertThat(curve.bestBeforePruning(40).orElseThrow().round()).isEqualTo(5);
  }

  @Test
  void aScoreThatIsMostlyNoiseIsReplacedByTheReason() {
    curve = new ValidationCurve(table("algorithm=dpsgd-table", "privacy.epsilon=3.5"));
    curve.take(new RoundValidated(47, 0.5, 0.9, 1.0, Validity.VALID));
    assertThat(curve.whyUnscored()).as("further rounds may still give a score").isEmpty();
    curve.take(new RoundValidated(48, 0.0, 0.2, 1.0, Validity.VALID));
    curve.take(new RoundValidated(49, 1.05, 1.5, 1.0, Validity.VALID));
    assertThat(curve.newest()).isEmpty();
    assertThat(curve.whyUnscored().orElseThrow()).contains("under this noise");

    curve.prove(List.of(new RoundValidated(49, 0.6, 0.05, 1.0, Validity.VALID)));
    assertThat(curve.newest().map(curve::text)).contains("validation error 0.600 ± 0.100");
    assertThat(curve.whyUnscored()).isEmpty();
  }

  @Test
  void provenScoresReplaceReportedOnes() {
    validate(ValidationCurveTest::falling, same -> same);
    curve.prove(List.of(new RoundValidated(48, 1.5, 0.1, 1.0, Validity.VALID)));
    curve.take(new RoundValidated(5, 0.0, 0.0, 1.0, Validity.VALID));

    assertThat(curve.near(49).orElseThrow().error()).isEqualTo(1.5);
    assertThat(curve.after(5)).isEmpty();
  }

  @Test
  void aSmallPartnerLeavesNoScore() {
    validate(round -> 0.01 * round, _ -> ValidationSums.abstention(random));
    assertThat(curve.whyUnscored().orElseThrow()).contains("too few people");
    assertThat(curve.bestRound(49)).isEmpty();
  }

  /** Neither the size of the sum nor its last digits may show the only large partner's error. */
  @Test
  void anAbstentionHidesEveryDigitOfAScore() {
    float score = ValidationSums.upload(0.123456, 1)[1];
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
    validate(ValidationCurveTest::falling, _ -> new float[] {1, lie, 1, 0});
    assertThat(curve.has(Validity.IMPOSSIBLE)).isTrue();
    assertThat(curve.bestRound(49)).isEmpty();
  }

  @Test
  void inventedAgentsCannotDiluteTheError() {
    validate(ValidationCurveTest::falling, honest -> new float[] {1e6f, honest[1], 1, 0});
    assertThat(curve.has(Validity.IMPOSSIBLE)).isTrue();
  }
}
