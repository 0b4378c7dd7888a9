package io.coppice.run.ledger;

import static org.assertj.core.api.Assertions.assertThat;

import io.coppice.run.Fault;
import io.coppice.run.RunDefinition;
import io.coppice.schemas.MaskPublished;
import io.coppice.schemas.Privacy;
import io.coppice.schemas.TensorEncoding;
import io.coppice.schemas.TrainingRun;
import io.coppice.schemas.UpdateChecked;
import io.coppice.schemas.UpdateSubmitted;
import io.coppice.testing.Definitions;
import java.util.List;
import org.junit.jupiter.api.Test;

class AdmissionTest {

  /** Both are whole numbers, but their sum could never be made, and the run would stand still. */
  @Test
  void privateTrainingRejectsPartsOfAnExactSum() {
    TrainingRun run =
        Definitions.run("run").setPrivacy(new Privacy(List.of(), List.of(), 3, 1.0, null)).build();
    run.getEncoding().setDelta(TensorEncoding.INT32);
    UpdateChecked check = new UpdateChecked();
    check.setBlinded(true);
    check.setExact(true);

    Admission admission = new Admission(RunDefinition.of(run, 0), new MaskPublished(), 0);

    assertThat(admission.disagreement(new UpdateSubmitted(), check, 1).map(Fault::detail))
        .contains("The values must be in INT32.");
  }
}
