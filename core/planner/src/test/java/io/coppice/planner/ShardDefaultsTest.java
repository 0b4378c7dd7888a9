package io.coppice.planner;

import static org.assertj.core.api.Assertions.assertThat;

import io.coppice.run.TrainingPlan;
import io.coppice.schemas.TrainingRun;
import java.io.PrintWriter;
import java.io.StringWriter;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;

class ShardDefaultsTest {

  private static TrainingRun plan(int agents, String setting) {
    Overrides given =
        new Overrides().set("privacy=false").set("agents.expected=" + agents).set(setting);
    return RunPlanner.plan(given, Facts.of(Purpose.OPERATOR)).named("run");
  }

  @ParameterizedTest
  @CsvSource({
    "3, model.network=lenet5, 1",
    "6, model.network=lenet5, 8",
    "1000, model.network=lenet5, 4",
    "1000, model.network=logistic, 1",
    "1000, model.network=conv2, 100"
  })
  void cutsOnlyWhatIsWorthSharing(int agents, String network, int shards) {
    TrainingPlan run = TrainingPlan.of(plan(agents, network), 0);
    assertThat(run.shards().count(run.layout().size())).isEqualTo(shards);
  }

  @Test
  void theExplanationOfARunWithoutDataMentionsNone() {
    StringWriter out = new StringWriter();
    Overrides given = new Overrides().set("privacy=false").set("agents.expected=6");

    RunPlanner.plan(given, Facts.of(Purpose.OPERATOR)).explain(new PrintWriter(out));

    assertThat(out.toString()).contains("shard-values").doesNotContain("these data");
  }
}
