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

/** This version still verifies the runs of commit b26cec5a, bit for bit. Their data are made up. */
class ReleasedBundleTest {

  private static final Path BUNDLES =
      Path.of(System.getProperty("basedir", ""), "src/test/resources/released/b26cec5a");

  @ParameterizedTest
  @CsvSource({
    "fedavg-open, 2, d6883c432c888fe49a37b9518d37067ebfc853808ffd63c06737b2bb7389e07a",
    "fedavg-private, 2, 186eb8f993a78c8b11dac3382d660d3e1c96ad2c5ce7cab2bfebbeb8b6dc77e8",
    "dpsgd, 0, 05262e5288a06951aaf18a36e0ceb88a42e1ac670b8a36ee8bef817f5557e4ec",
    "solve, 1, 6e915fa09be6f386268a0b3e448445452a0e92af085c5a687af4b3c1b2ce9615",
    "statistics, 0, 5cccd3014b559f41992986c9f3db27bad4da75cc3096e786d74cac35cb8bfeed"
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
