package io.coppice.planner;

import static org.assertj.core.api.Assertions.assertThat;

import io.coppice.schemas.TrainingRun;
import java.time.Duration;
import java.util.stream.Stream;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;

class CoalitionDefaultsTest {

  @ParameterizedTest
  @CsvSource({
    "model.network=logistic, 1",
    "encoding.bits=0, 2",
    "model.network=conv2, 55",
    "model.network=conv2 encoding.bits=0, 60",
    "agents.deadline=1m, 1"
  })
  void deadlineSuitsAThinLinkUnlessItWasChosen(String settings, int minutes) {
    Overrides draft = new Overrides().set("pruning.policy=none");
    Stream.of(settings.split(" ")).forEach(draft::set);
    TrainingRun run =
        Plans.define(draft, Facts.of(Purpose.EXPERIMENT).with(LocalPartners.of(0, null)));
    assertThat(Duration.ofMillis(run.getParticipation().getDeadlineMillis())).hasMinutes(minutes);
  }
}
