package io.coppice.pruning;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;
import static org.assertj.core.api.Assertions.within;

import io.coppice.common.model.DecisionRounds;
import org.junit.jupiter.api.Test;

class ReconfigurationScheduleTest {

  @Test
  void decreaseHalvesEveryHalfLife() {
    assertThat(ReconfigurationSchedule.decrease(0, 0.3, 10_000)).isEqualTo(0.3);
    assertThat(ReconfigurationSchedule.decrease(10_000, 0.3, 10_000))
        .isCloseTo(0.15, within(1e-15));
  }

  @Test
  void countsDecisionRounds() {
    assertThat(new DecisionRounds(10, 7, 30).count()).isEqualTo(3);
    assertThat(new DecisionRounds(10, 7, 31).count()).isEqualTo(4);
    assertThat(DecisionRounds.NONE.count()).isZero();
    assertThat(DecisionRounds.NONE.contains(0)).isFalse();
  }

  @Test
  void rejectsIntervalsBelowOne() {
    assertThatThrownBy(() -> new DecisionRounds(1, 0, 10)).hasMessageContaining("at least 1 round");
  }
}
