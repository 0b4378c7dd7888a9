package io.coppice.pruning;

import static org.assertj.core.api.Assertions.assertThat;

import io.coppice.learning.training.ClassMetrics;
import io.coppice.learning.training.Evaluation;
import io.coppice.run.RunDefinition;
import io.coppice.run.log.EvaluationRecords;
import io.coppice.schemas.TrainingRun;
import io.coppice.testing.Definitions;
import java.util.List;
import java.util.Optional;
import java.util.OptionalDouble;
import org.junit.jupiter.api.Test;

class EarlyStoppingTest {

  private static Optional<String> take(
      EarlyStopping patience, RunDefinition run, int round, int right) {
    List<Integer> correct = List.of(right, right, right);
    ClassMetrics answers =
        new ClassMetrics(List.of(50, 50, 50), List.of(50, 50, 50), correct, OptionalDouble.empty());
    return patience.take(
        EvaluationRecords.toLog(run, round, "test", new Evaluation(answers, 0.5, 150), 1, 0));
  }

  /** Larger models from before the pruning are better, but not what the run is for. */
  @Test
  void patienceBeginsAfterTheLastPruning() {
    TrainingRun.Builder draft = Definitions.run("run").setRounds(100);
    draft.getPruning().setPolicy("iterative");
    draft.getEvaluation().setPatience(10);
    RunDefinition run = RunDefinition.of(draft.build(), 0);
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
}
