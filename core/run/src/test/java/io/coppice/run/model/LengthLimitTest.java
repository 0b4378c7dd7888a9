package io.coppice.run.model;

import static org.assertj.core.api.Assertions.assertThat;

import io.coppice.common.model.Mask;
import io.coppice.run.TrainingPlan;
import io.coppice.run.Values;
import io.coppice.run.policy.Magnitude;
import io.coppice.schemas.LongSums;
import io.coppice.schemas.TrainingRun;
import io.coppice.testing.Definitions;
import org.junit.jupiter.api.Test;

class LengthLimitTest {

  @Test
  void staysOnWhileEveryRoundGetsANewMask() {
    TrainingRun definition = Definitions.run("run").setRounds(12).build();
    definition.getTraining().setLongSums(LongSums.SKIP_LATER);
    definition.getPruning().setDecisions(new Magnitude().schedule(definition));
    TrainingPlan run = TrainingPlan.of(definition, 0);
    LengthLimit limit = new LengthLimit(run);
    float[] lengths = {50, 100, 1000, 100};

    for (int round = 0; round < lengths.length; round++) {
      float[] sum = new float[run.layout().size()];
      sum[0] = lengths[round];
      assertThat(
              limit.skips(
                  round, new Values.Mean(sum), Mask.full(run.layout()), run.initialParameters()))
          .as("round %d", round)
          .isEqualTo(round == 2);
    }
  }
}
