package io.coppice.run.policy;

import static org.assertj.core.api.Assertions.assertThatCode;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.coppice.schemas.TrainingRun;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;

/** Policies refuse wrong definitions before the run starts, and say what is allowed. */
class PolicyChecksTest {

  @ParameterizedTest
  @CsvSource({
    "magnitude, 0",
    "magnitude, 1.5",
    "magnitude, 1",
    "magnitude, NaN",
    "magnitude,",
    "probe, 0",
    "probe, 1.5",
    "probe, -0.1",
    "probe,",
  })
  void rejectsDensitiesOutOfRange(String policy, Double density) {
    assertRefused(
        PolicyRun.definition(policy, density),
        String.format(
            "Policy %s needs pruning.density above 0 and below 1, not %s.",
            policy, density == null ? "none" : density));
  }

  @Test
  void densityLimitMustNotBeBelowTheTarget() {
    assertAccepted(PolicyRun.definition("prunefl", 0.1));
    TrainingRun.Builder definition = PolicyRun.definition("prunefl", 0.4);
    definition.getPruning().setMaxDensity(0.3);
    assertRefused(
        definition,
        "pruning.density is 0.4, so pruning.max-density must be at least that, not 0.3.");
    definition.getPruning().setMaxDensity(0.4);
    assertAccepted(definition);
    assertAccepted(PolicyRun.definition("prunefl", null));
  }

  private static void assertRefused(TrainingRun.Builder definition, String sentence) {
    TrainingRun run = definition.build();
    assertThatThrownBy(() -> MaskPolicy.named(run.getPruning().getPolicy()).check(run))
        .isInstanceOf(IllegalArgumentException.class)
        .hasMessage(sentence);
  }

  private static void assertAccepted(TrainingRun.Builder definition) {
    TrainingRun run = definition.build();
    assertThatCode(() -> MaskPolicy.named(run.getPruning().getPolicy()).check(run))
        .doesNotThrowAnyException();
  }
}
