package io.coppice.console.common;

import static org.assertj.core.api.Assertions.assertThat;

import io.coppice.run.draft.RunDraft;
import io.coppice.schemas.TrainingRun;
import java.time.Duration;
import java.time.Instant;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;

class CoalitionDefaultsTest {

  @ParameterizedTest
  @CsvSource({
    "model.network=logistic, 1",
    "model.network=lenet5, 2",
    "model.network=conv2, 60",
    "agents.deadline=1m, 1"
  })
  void deadlineSuitsAThinLinkUnlessItWasChosen(String setting, int minutes) {
    RunDraft draft = new RunDraft().open().set("pruning.policy=none").set(setting);
    TrainingRun run = draft.complete().setRunId("thin").setCreatedAt(Instant.EPOCH).build();
    CoalitionDefaults.fitDeadline(draft, run);
    assertThat(Duration.ofMillis(run.getParticipation().getDeadlineMillis())).hasMinutes(minutes);
  }
}
