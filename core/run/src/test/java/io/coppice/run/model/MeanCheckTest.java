package io.coppice.run.model;

import static org.assertj.core.api.Assertions.assertThat;

import io.coppice.common.model.Mask;
import io.coppice.common.model.ParameterLayout;
import io.coppice.common.model.ParameterTensor.Role;
import io.coppice.run.TrainingPlan;
import io.coppice.run.model.MeanCheck.Finding;
import io.coppice.testing.Definitions;
import io.coppice.testing.Partners;
import java.nio.ByteBuffer;
import java.util.List;
import java.util.OptionalInt;
import java.util.TreeMap;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;

/** The model's learned values and its running statistics each have the norm 10. */
class MeanCheckTest {

  private static final ParameterLayout LAYOUT =
      ParameterLayout.builder()
          .weight("first", List.of(1, 1))
          .add("norm", Role.RUNNING_VARIANCE, List.of(1), false)
          .weight("last", List.of(1, 1))
          .build();

  private static Norms norms(double learned, double statistics) {
    float[] values = {(float) (0.6 * learned), (float) statistics, (float) (0.8 * learned)};
    return Norms.ofUpdate(values, Mask.full(LAYOUT));
  }

  private static RoundNorms mean(int round, double learned, double statistics) {
    return new RoundNorms(round, norms(learned, statistics), norms(10, 10));
  }

  private static MeanCheck trained(MeanCheck check, int round, double learned) {
    return check.withUpdate(round, norms(learned, 0.2), OptionalInt.empty());
  }

  @ParameterizedTest
  @CsvSource({
    "an ordinary round, 5000, 1, 2.3, ",
    "a far higher learning rate, 5000, 1, 11, last.weight",
    "the same with the steps of the run, , 0.2, 2.2, last.weight",
    "a partner whose data are learnt already, 5000, 0.001, 0.9, ",
    "an accident beside such a partner, 5000, 0.001, 1.1, last.weight",
    "two steps against hundreds, 50, 0.02, 9.2, ",
    "an accident beside a very small partner, 50, 0.5, 23, last.weight"
  })
  void judgesLearnedValues(String story, Integer samples, double own, double mean, String tensor) {
    OptionalInt epoch = samples == null ? OptionalInt.empty() : OptionalInt.of(samples);
    MeanCheck check =
        MeanCheck.NEW.withUpdate(0, norms(own, 0.2), epoch).withMean(mean(0, mean, 0.2));

    assertThat(check.finding().map(Finding::tensor).orElse(null)).as(story).isEqualTo(tensor);
  }

  @Test
  void longUpdatesDoNotHideInflatedStatistics() {
    MeanCheck check = trained(MeanCheck.NEW, 0, 100).withMean(mean(0, 100, 5.1));

    assertThat(check.finding().orElseThrow().warning("run").text())
        .contains("round 0 of run run", "at least 25 times", "in norm.running_var.");
  }

  @Test
  void theLongestOwnUpdateSoFarCounts() {
    MeanCheck check = trained(trained(MeanCheck.NEW, 0, 3), 1, 0.1);

    assertThat(check.withMean(mean(1, 20, 0)).finding()).isEmpty();
  }

  @Test
  void aRoundThatIsJudgedLateIgnoresLaterUpdatesAndStillComesFirst() {
    MeanCheck check = trained(trained(MeanCheck.NEW, 0, 1), 1, 20).withMean(mean(1, 900, 0));

    MeanCheck late = check.withMean(mean(0, 50, 0));

    assertThat(late.finding().orElseThrow().round()).isZero();
    assertThat(late.unjudged()).isEmpty();
    assertThat(trained(late, 2, 1).withMean(mean(2, 1, 0)).finding()).isEqualTo(late.finding());
  }

  @Test
  void aReturningPartnerFindsAnAccidentButToleratesTheEndOfAPlateau() {
    MeanCheck check = trained(MeanCheck.NEW, 0, 0.2).withMean(mean(0, 0.2, 0.2));

    assertThat(check.withMissed(List.of(mean(1, 1, 0), mean(2, 4, 0))).finding()).isEmpty();
    assertThat(
            check
                .withMissed(List.of(mean(1, 0.2, 0), mean(2, 4, 0), mean(3, 900, 0)))
                .finding()
                .map(Finding::round))
        .contains(2);
  }

  @Test
  void missedRoundsAndRunsWithNoiseAreNotJudged() {
    assertThat(trained(MeanCheck.NEW, 0, 1).withMean(mean(1, 900, 900)).finding()).isEmpty();

    var agents = new TreeMap<String, ByteBuffer>();
    List.of("a", "b", "c").forEach(id -> agents.put(id, Definitions.anyKey()));
    var run = new Partners("x", "y", "z").makePrivate(Definitions.run("run"), agents).build();
    assertThat(MeanCheck.judges(TrainingPlan.of(run, 0))).isTrue();
    assertThat(MeanCheck.judges(TrainingPlan.of(Partners.withNoise(run, 8), 0))).isFalse();
  }
}
