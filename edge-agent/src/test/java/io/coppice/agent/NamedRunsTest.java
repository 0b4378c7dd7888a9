package io.coppice.agent;

import static org.assertj.core.api.Assertions.assertThat;

import io.coppice.planner.Facts;
import io.coppice.planner.Overrides;
import io.coppice.planner.Purpose;
import io.coppice.planner.RunPlanner;
import io.coppice.run.TrainingPlan;
import io.coppice.testing.Definitions;
import java.util.List;
import org.junit.jupiter.api.Test;

class NamedRunsTest {

  private static TrainingPlan statistics(String id) {
    Overrides given =
        new Overrides()
            .set("algorithm=histograms")
            .set("data.classes=[ill, well]")
            .set("data.columns=[{name: age, kind: number}]");
    return TrainingPlan.of(RunPlanner.plan(given, Facts.of(Purpose.EXPERIMENT)).named(id), 0);
  }

  @Test
  void withoutADemandARunAllowsStatisticsOnceBeforeIt() {
    TrainingPlan first = statistics("r-statistics");
    TrainingPlan second = statistics("r-statistics-2");
    List<TrainingPlan> both = List.of(first, second, statistics("other-statistics"));
    assertThat(AgentService.isOnlyAttempt(first, "r", List.of(first), _ -> false)).isTrue();
    assertThat(AgentService.isOnlyAttempt(second, "r", both, first::equals)).isTrue();
    assertThat(AgentService.isOnlyAttempt(second, "r", both, _ -> false)).isFalse();
    List<TrainingPlan> late = List.of(TrainingPlan.of(Definitions.run("r").build(), 0), first);
    assertThat(AgentService.isOnlyAttempt(first, "r", late, _ -> true)).isFalse();
  }
}
