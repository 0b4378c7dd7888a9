package io.coppice.pruning.service;

import static org.assertj.core.api.Assertions.assertThat;

import io.coppice.learning.training.ClassMetrics;
import io.coppice.learning.training.Evaluation;
import io.coppice.planner.Overrides;
import io.coppice.run.EvaluationRecords;
import io.coppice.run.TrainingPlan;
import io.coppice.schemas.TrainingRun;
import io.coppice.testing.Definitions;
import java.util.Collections;
import java.util.List;
import java.util.Optional;
import java.util.OptionalDouble;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;

class EarlyStoppingTest {

  private static Optional<String> take(
      EarlyStopping patience, TrainingPlan run, int round, int right) {
    List<Integer> correct = List.of(right, right, right);
    ClassMetrics answers =
        new ClassMetrics(List.of(50, 50, 50), List.of(50, 50, 50), correct, OptionalDouble.empty());
    return patience.take(
        EvaluationRecords.toLog(run, round, "test", new Evaluation(answers, 0.5, 150), 1, 0));
  }

  /** Larger models from before the pruning are better, but not what the run is for. */
  @Test
  void patienceBeginsAfterTheLastPruning() {
    TrainingRun.Builder draft = Definitions.run("run").setRounds(150);
    draft.getPruning().setPolicy("magnitude"); // prunes in the first 50 rounds
    draft.getEvaluation().setPatience(10);
    TrainingPlan run = TrainingPlan.of(draft.build(), 0);
    EarlyStopping patience = new EarlyStopping(run);
    for (int round = 0; round <= 40; round += 5) {
      assertThat(take(patience, run, round, 45)).isEmpty();
    }
    assertThat(take(patience, run, 45, 30)).isEmpty();
    assertThat(take(patience, run, 50, 35)).isEmpty();
    assertThat(take(patience, run, 55, 34)).isEmpty();
    assertThat(take(patience, run, 60, 35))
        .contains("no better accuracy than 0.7000 since round 50");
    assertThat(take(patience, run, 65, 35)).as("the run was told before").isEmpty();
  }

  /**
   * Each row has the evaluations of rounds 0, 5, 10 and so on: right answers of 100, perhaps a new
   * loss after a colon, and perhaps a new density after an at sign.
   */
  @ParameterizedTest
  @CsvSource({
    "nothing more to learn, none, 50 90 90 89 90 90, 20",
    "the loss still falls, none, 90 90:0.45 90:0.4 90:0.35 90:0.3, -1",
    "clearly worse, none, 50 90 80 70 60, 15",
    "a slow start, none, 33 33 33 33 33 33 33 33 33 33 33 33, 50",
    "only a swing, none, 50 90 80 82 91 92, -1",
    "before the first cut, units, 90 90 90 90 90 90 90 90, -1",
    "a long dip, units, 90 90 90 90 90 70@0.5 60 60 60 60 60 60 60 60 60 60 60 60 60, -1",
    "recovered, units, 90 90 90 90 90 70@0.5 80 90 90 90 90 90 90 90 90, 65",
    "PruneFL cuts after round 25, prunefl, 50 60 90 90 90 90 89@0.7 89 89 89, 45"
  })
  void stopsAtTheRightRound(String story, String policy, String evaluations, int expected) {
    Overrides draft =
        new Overrides().set("rounds=100").set("evaluation.patience=15").withPolicy(policy);
    TrainingPlan run = TrainingPlan.of(draft.set("model.classes=3").complete().build(), 0);
    EarlyStopping stopping = new EarlyStopping(run);
    List<Integer> samples = List.of(100, 100, 100);
    double loss = 0.5;
    double density = 1;
    int round = 0;
    int stopped = -1;
    for (String word : evaluations.split(" ")) {
      String[] parts = word.split("[:@]");
      loss = word.contains(":") ? Double.parseDouble(parts[1]) : loss;
      density = word.contains("@") ? Double.parseDouble(parts[1]) : density;
      List<Integer> right = Collections.nCopies(3, Integer.valueOf(parts[0]));
      Evaluation result =
          new Evaluation(
              new ClassMetrics(samples, samples, right, OptionalDouble.empty()), loss, 300);
      if (stopping
          .take(EvaluationRecords.toLog(run, round, "test", result, density, 0))
          .isPresent()) {
        stopped = round;
      }
      round += 5;
    }
    assertThat(stopped).as(story).isEqualTo(expected);
  }
}
