package io.coppice.protocol.ledger;

import static org.assertj.core.api.Assertions.assertThat;

import io.coppice.protocol.Fault;
import io.coppice.protocol.RunDefinition;
import io.coppice.schemas.MaskPublished;
import io.coppice.schemas.Privacy;
import io.coppice.schemas.ShardDigest;
import io.coppice.schemas.ShardKind;
import io.coppice.schemas.TensorEncoding;
import io.coppice.schemas.TrainingRun;
import io.coppice.schemas.UpdateChecked;
import io.coppice.schemas.UpdateSubmitted;
import io.coppice.testing.Definitions;
import java.nio.ByteBuffer;
import java.util.Collections;
import java.util.List;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;

class AdmissionTest {

  /** Both are whole numbers, but their sum could never be made, and the run would stand still. */
  @Test
  void privateTrainingRejectsPartsOfAnExactSum() {
    TrainingRun run =
        Definitions.run("run")
            .setPrivacy(
                new Privacy(List.of(), List.of(), 3, 1.0, null, null, false, null, 0, 0, null))
            .build();
    run.getEncoding().setDelta(TensorEncoding.INT32);
    UpdateChecked check = new UpdateChecked();
    check.setBlinded(true);
    check.setExact(true);

    Admission admission = new Admission(RunDefinition.stated(run, 0), new MaskPublished(), 0);

    assertThat(admission.disagreement(new UpdateSubmitted(), check, 1).map(Fault::detail))
        .contains("The values must be in INT32.");
  }

  @ParameterizedTest
  @CsvSource({"8, INT32, INT16", "8, INT16, INT16", "0, INT16, INT32", "0, FIXED64, INT32"})
  void numbersOfAnotherWidthAreRejected(int bits, TensorEncoding first, String due) {
    TrainingRun run =
        Definitions.run("run")
            .setPrivacy(
                new Privacy(List.of(), List.of(), 3, 1.0, null, null, false, null, 0, 0, null))
            .setTrustedKeys(List.of())
            .build();
    run.getEncoding().setDelta(TensorEncoding.INT32);
    run.getEncoding().setBits(bits);
    UpdateChecked check = new UpdateChecked();
    check.setBlinded(true);
    check.setShards(
        Collections.nCopies(2, new ShardDigest(ShardKind.DELTA, 0, 1, ByteBuffer.allocate(32))));
    check.setEncodings(List.of(first, TensorEncoding.INT32));
    Admission admission = new Admission(RunDefinition.stated(run, 0), new MaskPublished(), 0);
    assertThat(admission.disagreement(new UpdateSubmitted(), check, 1).map(Fault::detail))
        .contains("The values must be in " + due + ".");
  }
}
