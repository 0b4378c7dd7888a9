package io.coppice.audit;

import static org.assertj.core.api.Assertions.assertThat;

import io.coppice.audit.bundle.BundleEvidence;
import io.coppice.audit.records.MemoryEvidence;
import io.coppice.protocol.log.LogRecord;
import io.coppice.run.Algorithm;
import io.coppice.run.TrainingPlan;
import io.coppice.run.policy.MaskPolicy;
import io.coppice.run.settings.TrainingPlans;
import io.coppice.schemas.MaskOrigin;
import io.coppice.schemas.MaskPublished;
import io.coppice.schemas.Topic;
import io.coppice.schemas.UpdateShard;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.HashSet;
import java.util.List;
import java.util.Optional;
import java.util.Set;
import java.util.stream.Stream;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.MethodSource;

/**
 * This version verifies the runs that {@code deploy/release/renew-format} has recorded, bit for
 * bit.
 */
class ReleasedBundleTest {

  static final Path BUNDLES =
      Path.of(System.getProperty("basedir", ""), "src/test/resources/bundles");

  static List<Path> bundles() throws IOException {
    try (Stream<Path> all = Files.list(BUNDLES)) {
      return all.filter(Files::isDirectory).sorted().toList();
    }
  }

  @Test
  void everyAlgorithmAndPolicyHasAStoredRun() throws Exception {
    Set<String> algorithms = new HashSet<>();
    Set<String> policies = new HashSet<>();
    for (Path bundle : bundles()) {
      try (BundleEvidence evidence = BundleEvidence.open(bundle)) {
        TrainingPlan run =
            evidence.find(Optional.empty()).map(TrainingPlans::require).orElseThrow();
        algorithms.add(run.algorithm().name());
        List<MaskOrigin> origins = new ArrayList<>();
        evidence.forEach(
            run, Topic.MASKS, MaskPublished.class, (_, mask) -> origins.add(mask.getOrigin()));
        if (run.prunesNothing() || origins.contains(MaskOrigin.RECONFIGURATION)) {
          policies.add(run.definition().getPruning().getPolicy());
        }
      }
    }
    String advice = "add a run to deploy/release/renew-format for each one that is missing";
    assertThat(algorithms)
        .as("algorithms; " + advice)
        .containsAll(Algorithm.all().stream().map(Algorithm::name).toList());
    assertThat(policies)
        .as("policies that have decided a mask; " + advice)
        .containsAll(MaskPolicy.all().stream().map(MaskPolicy::name).toList());
  }

  @ParameterizedTest
  @MethodSource("bundles")
  void storedRunsKeepTheirSeal(Path bundle) throws Exception {
    try (BundleEvidence evidence = BundleEvidence.open(bundle)) {
      assertThat(evidence.checkFiles(fraction -> {})).isEmpty();
      TrainingPlan run = evidence.find(Optional.empty()).map(TrainingPlans::require).orElseThrow();
      Verification verification =
          new RunVerifier(evidence, run, RunVerifier.Options.all(), round -> {}).verify();
      assertThat(verification.violation()).isEmpty();
      assertThat(verification.finished()).isTrue();
      assertThat(verification.masks()).isGreaterThanOrEqualTo(run.prunesNothing() ? 0 : 1);
      assertThat(verification.head()).isEqualTo(evidence.manifest().head().digest());
    }
  }

  @Test
  void reportsAChangedUpdateInOneSentence() throws Exception {
    try (BundleEvidence evidence = BundleEvidence.open(BUNDLES.resolve("fedavg-open"))) {
      MemoryEvidence log =
          new MemoryEvidence(
              evidence, evidence.find(Optional.empty()).map(TrainingPlans::require).orElseThrow());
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
