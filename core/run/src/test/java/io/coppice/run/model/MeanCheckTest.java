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
import java.util.ArrayList;
import java.util.List;
import java.util.Optional;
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
    return Norms.of(values, Mask.full(LAYOUT));
  }

  private static RoundNorms mean(int round, double learned, double statistics) {
    return new RoundNorms(round, norms(learned, statistics), norms(10, 10));
  }

  private static MeanCheck trained(MeanCheck check, int round, double learned) {
    return check.withUpdate(round, 0, norms(learned, 0.2), 0, OptionalInt.empty());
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
        MeanCheck.NEW.withUpdate(0, 0, norms(own, 0.2), 0, epoch).withMean(mean(0, mean, 0.2));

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

    assertThat(check.withAll(List.of(mean(1, 1, 0), mean(2, 4, 0))).finding()).isEmpty();
    assertThat(
            check
                .withAll(List.of(mean(1, 0.2, 0), mean(2, 4, 0), mean(3, 900, 0)))
                .finding()
                .map(Finding::round))
        .contains(2);
  }

  @Test
  void theLongUpdatesThatUndoAnAccidentDoNotExcuseIt() {
    MeanCheck check = trained(trained(MeanCheck.NEW, 0, 0.2), 3, 50);
    List<RoundNorms> all = List.of(mean(0, 0.2, 0), mean(1, 0, 0), mean(2, 60, 0), mean(3, 40, 0));

    assertThat(check.withAll(all).finding().map(Finding::round)).contains(2);
  }

  /** All own updates have the norm 0.2, and all means but that of round 3. */
  @ParameterizedTest
  @CsvSource({
    "one accident among many partners, 1000, 1, 2.3, 0, true",
    "the same beside a small partner, 100, 1, 2.3, 0, true",
    "others take more steps, 1000, 1.9, 0.3, 0, false",
    "the loop changes its own loss, 1000, 0.5, 2.3, 0, false",
    "a tiny loss triples, 1000, 1, 0.6, 0, false",
    "no loss is known, 1000, 1, NaN, 0, false",
    "pruning beside a small partner, 100, 1, 2.3, 1, false",
    "an accident during pruning, 1000, 1, 2.3, 1, true"
  })
  void aModeratelyLongMeanCountsIfTheLossThenJumps(
      String story, int samples, double mean, double loss, int mask, boolean isFound) {
    MeanCheck stayed = MeanCheck.NEW;
    MeanCheck returned = MeanCheck.NEW;
    List<RoundNorms> all = new ArrayList<>();
    OptionalInt epoch = OptionalInt.of(samples);
    for (int round = 0; round < 5; round++) {
      int version = round < 4 ? 0 : mask;
      double own = round < 4 ? 0.2 : loss;
      all.add(mean(round, round == 3 ? mean : 0.2, 0));
      stayed = stayed.withUpdate(round, version, norms(0.2, 0), own, epoch).withMean(all.getLast());
      if (round != 2 && round != 3) {
        returned = returned.withUpdate(round, version, norms(0.2, 0), own, epoch);
      }
    }

    assertThat(List.of(stayed, returned.withAll(all)))
        .as(story)
        .map(check -> check.finding().map(Finding::round))
        .containsOnly(isFound ? Optional.of(3) : Optional.empty());
  }

  @Test
  void aLongRunKeepsFewPeaks() {
    MeanCheck check = MeanCheck.NEW;
    for (int round = 0; round < 100; round++) {
      check = trained(check, round, 1.0 / (1 + round)).withMean(mean(round, 0.5, 0));
    }

    assertThat(check.peaks()).map(MeanCheck.Peak::round).containsExactly(0, 99);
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
