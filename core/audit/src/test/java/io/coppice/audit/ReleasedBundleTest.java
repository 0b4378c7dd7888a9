package io.coppice.audit;

import static org.assertj.core.api.Assertions.assertThat;

import io.coppice.audit.bundle.BundleEvidence;
import io.coppice.audit.records.MemoryEvidence;
import io.coppice.run.RunDefinition;
import io.coppice.run.log.LogRecord;
import io.coppice.schemas.Topic;
import io.coppice.schemas.UpdateShard;
import java.nio.file.Path;
import java.util.Optional;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;

/** This version still verifies the runs of an earlier one, bit for bit. */
class ReleasedBundleTest {

  private static final Path BUNDLES =
      Path.of(System.getProperty("basedir", ""), "src/test/resources/released/0.1.0");

  @ParameterizedTest
  @CsvSource({
    "open, 3, c352b25939f3e0aa5a2d907e66869a0e4d894f1fdd6d714a69a9d4665ee0d610",
    "private, 2, 0330dd472d846e23b72bb19459f61a888b7aedcd1634a6b6d59ce59dcf36636c"
  })
  void runsOfEarlierVersionsKeepTheirSeal(String bundle, int masks, String seal) throws Exception {
    try (BundleEvidence evidence = BundleEvidence.open(BUNDLES.resolve(bundle))) {
      assertThat(evidence.checkFiles(fraction -> {})).isEmpty();
      RunDefinition run = evidence.find(Optional.empty()).orElseThrow();
      Verification verification =
          new RunVerifier(evidence, run, RunVerifier.Options.all(), round -> {}).verify();
      assertThat(verification.violation()).isEmpty();
      assertThat(verification.finished()).isTrue();
      assertThat(verification.masks()).isEqualTo(masks);
      assertThat(verification.head()).isEqualTo(seal);
    }
  }

  @Test
  void reportsAChangedUpdateInOneSentence() throws Exception {
    try (BundleEvidence evidence = BundleEvidence.open(BUNDLES.resolve("open"))) {
      MemoryEvidence log =
          new MemoryEvidence(evidence, evidence.find(Optional.empty()).orElseThrow());
      LogRecord update = log.first(Topic.UPDATES, UpdateShard.class, u -> u.getRound() == 2);
      String agent = ((UpdateShard) update.value()).getAgentId();
      log.change(
          update,
          UpdateShard.class,
          u -> {
            u.getValues().put(5, (byte) ~u.getValues().get(5));
            return u;
          });
      Violation violation = log.verify().violation().orElseThrow();
      assertThat(violation.summary())
          .isEqualTo("The update of " + agent + " in round 2 was changed after it was signed.");
      assertThat(violation.place()).isEqualTo(update.position() + ", field values");
    }
  }
}
