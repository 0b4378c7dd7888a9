package io.coppice.audit;

import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.coppice.audit.records.MemoryEvidence;
import io.coppice.common.user.UserError;
import io.coppice.run.TrainingPlan;
import io.coppice.schemas.TrainingRun;
import io.coppice.testing.Definitions;
import org.junit.jupiter.api.Test;

class MaskVerifierTest {

  /** Callers would take an IllegalArgumentException for a wrong link between two runs. */
  @Test
  void masksOfAnUnknownPolicyGetNoVerdict() {
    TrainingRun run = Definitions.run("run").build();
    run.getPruning().setPolicy("later");
    try (MaskVerifier masks = new MaskVerifier(new MemoryEvidence(), TrainingPlan.of(run, 0))) {
      assertThatThrownBy(masks::skipInitial)
          .isInstanceOf(UserError.class)
          .hasMessageContainingAll("needs a newer Coppice", "pruning.policy later");
    }
  }
}
