package io.coppice.run.model;

import static org.assertj.core.api.Assertions.assertThat;

import io.coppice.run.TrainingPlan;
import io.coppice.run.policy.Magnitude;
import io.coppice.schemas.LongSums;
import io.coppice.schemas.TrainingRun;
import io.coppice.testing.Definitions;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.EnumSource;

class LengthLimitTest {

  @Test
  void staysOnWhileEveryRoundGetsANewMask() {
    TrainingRun definition = definition(LongSums.SKIP_LATER);
    definition.getPruning().setDecisions(new Magnitude().schedule(definition));

    assertThat(verdicts(definition, 50, 100, 1000, 100)).isEqualTo("..x.");
  }

  @ParameterizedTest
  @EnumSource(names = {"SKIP", "SKIP_LATER"})
  void aTinyFirstSumLeavesRoomForTheEndOfAPlateau(LongSums rule) {
    assertThat(verdicts(definition(rule), 0.03, 0.05, 3, 20)).isEqualTo("...x");
  }

  @Test
  void aDroppedFirstRoundDoesNotSetTheLimit() {
    assertThat(verdicts(definition(LongSums.SKIP_LATER), 0, 50, 50)).isEqualTo("...");
  }

  /** Ten steps at a learning rate of 0.1, so a sum is first expected to have the norm 1. */
  private static TrainingRun definition(LongSums rule) {
    TrainingRun definition =
        Definitions.run("run")
            .setRounds(12)
            .setTraining(Definitions.training(10, 10, 0.1, 1.0))
            .build();
    definition.getTraining().setLongSums(rule);
    return definition;
  }

  /** An x for each sum that is skipped. */
  private static String verdicts(TrainingRun definition, double... lengths) {
    LengthLimit limit = new LengthLimit(TrainingPlan.of(definition, 0));
    StringBuilder verdicts = new StringBuilder();
    for (int round = 0; round < lengths.length; round++) {
      verdicts.append(limit.skips(round, norms(lengths[round]), norms(10)) ? 'x' : '.');
    }
    return verdicts.toString();
  }

  private static Norms norms(double learned) {
    return new Norms(new Norms.Part(learned, "fc.weight"), new Norms.Part(0, ""));
  }
}
