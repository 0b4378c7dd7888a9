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

/**
 * This version verifies the runs that {@code deploy/release/renew-format} has recorded, bit for
 * bit.
 */
class ReleasedBundleTest {

  private static final Path BUNDLES =
      Path.of(System.getProperty("basedir", ""), "src/test/resources/bundles");

  @ParameterizedTest
  @CsvSource({
    "fedavg-open, fedavg, true",
    "fedavg-private, fedavg, true",
    "dpsgd, dpsgd, false",
    "solve, solve, true",
    "statistics, statistics, false",
    "fedavg-table, fedavg-table, false",
    "dpsgd-table, dpsgd-table, false"
  })
  void storedRunsKeepTheirSeal(String bundle, String algorithm, boolean prunes) throws Exception {
    try (BundleEvidence evidence = BundleEvidence.open(BUNDLES.resolve(bundle))) {
      assertThat(evidence.checkFiles(fraction -> {})).isEmpty();
      RunDefinition run = evidence.find(Optional.empty()).orElseThrow();
      Verification verification =
          new RunVerifier(evidence, run, RunVerifier.Options.all(), round -> {}).verify();
      assertThat(verification.violation()).isEmpty();
      assertThat(verification.finished()).isTrue();
      assertThat(run.algorithm().name()).isEqualTo(algorithm);
      assertThat(verification.masks()).isGreaterThanOrEqualTo(prunes ? 1 : 0);
      assertThat(verification.head()).isEqualTo(evidence.manifest().head().digest());
    }
  }

  @Test
  void reportsAChangedUpdateInOneSentence() throws Exception {
    try (BundleEvidence evidence = BundleEvidence.open(BUNDLES.resolve("fedavg-open"))) {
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
