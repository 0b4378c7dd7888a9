package io.coppice.audit;

import static org.assertj.core.api.Assertions.assertThat;

import io.coppice.audit.bundle.BundleEvidence;
import io.coppice.audit.records.MemoryEvidence;
import io.coppice.protocol.log.LogRecord;
import io.coppice.run.Algorithm;
import io.coppice.run.ImportedNetwork;
import io.coppice.run.TrainingPlan;
import io.coppice.run.plans.TrainingPlans;
import io.coppice.run.policy.MaskPolicy;
import io.coppice.schemas.AgentExcluded;
import io.coppice.schemas.CloseReason;
import io.coppice.schemas.EvaluationMode;
import io.coppice.schemas.ImportanceRounds;
import io.coppice.schemas.Loss;
import io.coppice.schemas.MaskOrigin;
import io.coppice.schemas.MaskPublished;
import io.coppice.schemas.MetricEntry;
import io.coppice.schemas.RejectReason;
import io.coppice.schemas.RoundClosed;
import io.coppice.schemas.RoundOpened;
import io.coppice.schemas.RunResumed;
import io.coppice.schemas.RunStopped;
import io.coppice.schemas.ServerOptimiser;
import io.coppice.schemas.StopCause;
import io.coppice.schemas.SumSkipped;
import io.coppice.schemas.TensorEncoding;
import io.coppice.schemas.Topic;
import io.coppice.schemas.TrainingRun;
import io.coppice.schemas.UpdateRejected;
import io.coppice.schemas.UpdateShard;
import io.coppice.schemas.UpdateWeights;
import io.coppice.testing.PinnedLines;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.HashSet;
import java.util.List;
import java.util.Optional;
import java.util.Set;
import java.util.stream.Collectors;
import java.util.stream.Stream;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.MethodSource;

/**
 * This version verifies the runs that earlier ones have recorded, bit for bit. If a test fails,
 * change the code, never the bundle.
 */
class ReleasedBundleTest {

  static final Path BUNDLES =
      Path.of(System.getProperty("basedir", ""), "src/test/resources/bundles");

  static List<Path> bundles() throws IOException {
    try (Stream<Path> all = Files.list(BUNDLES)) {
      return all.filter(Files::isDirectory).sorted().toList();
    }
  }

  /** Slow only so that the quick tests pass while a new policy has no bundle yet. */
  @Test
  @Tag("slow")
  void everyAlgorithmAndPolicyHasAStoredRun() throws Exception {
    Set<String> algorithms = new HashSet<>();
    Set<String> policies = new HashSet<>();
    for (String name : StoredRun.names()) {
      StoredRun run = StoredRun.of(name);
      algorithms.add(run.plan().algorithm().name());
      if (run.plan().prunesNothing()
          || run.values(Topic.MASKS, MaskPublished.class)
              .anyMatch(mask -> mask.getOrigin() == MaskOrigin.RECONFIGURATION)) {
        policies.add(run.plan().definition().getPruning().getPolicy());
      }
    }
    String advice = "add a bundle for each one that is missing, as CONTRIBUTING.md describes";
    assertThat(algorithms)
        .as("algorithms; " + advice)
        .containsAll(Algorithm.all().stream().map(Algorithm::name).toList());
    assertThat(policies)
        .as("policies that have decided a mask; " + advice)
        .containsAll(MaskPolicy.all().stream().map(MaskPolicy::name).toList());
  }

  @ParameterizedTest
  @MethodSource("io.coppice.audit.StoredRun#names")
  void storedRunsVerify(String name) throws Exception {
    try (BundleEvidence evidence = BundleEvidence.open(BUNDLES.resolve(name))) {
      assertThat(evidence.checkFiles(fraction -> {})).isEmpty();
    }
    StoredRun run = StoredRun.of(name);
    Verification verification = run.verification();
    assertThat(verification.violation()).isEmpty();
    assertThat(verification.finished()).isTrue();
    assertThat(verification.masks()).isGreaterThanOrEqualTo(run.plan().prunesNothing() ? 0 : 1);
    assertThat(verification.head()).isEqualTo(run.manifest().head().digest());
  }

  /** Each reading chooses the result again, so another round would replace a user's model. */
  @Test
  void storedRunsKeepTheirSealAndResult() throws Exception {
    List<String> lines = new ArrayList<>(List.of("bundle,seal,chosen rounds"));
    for (String name : StoredRun.names()) {
      lines.add(String.join(",", name, StoredRun.of(name).verification().head(), results(name)));
    }
    new PinnedLines("core/audit/src/test/resources/results.csv").checkAll(lines);
  }

  static String results(String name) throws Exception {
    return StoredRun.of(name).results(List.of(StoredRun.of("eventful").plan())).stream()
        .map(String::valueOf)
        .collect(Collectors.joining(" "));
  }

  @Test
  void aContinuedRunStillFollowsFromTheEarlierOne() throws Exception {
    StoredRun earlier = StoredRun.of("eventful");
    TrainingPlan run = StoredRun.of("continued").plan();

    assertThat(run.dataSpec().classes())
        .hasSizeGreaterThan(earlier.plan().dataSpec().classes().size());
    assertThat(Lineage.verify(earlier.records(), run, 1).orElseThrow()).endsWith("is verified.");
  }

  @Test
  void storedRunsCoverTheSettings() throws Exception {
    TrainingRun lenet5 = definition("lenet5");
    assertThat(lenet5.getModel()).as("weights from the seed").isNull();
    assertThat(lenet5.getArchitecture().getNetwork()).isEqualTo("lenet5");
    assertThat(lenet5.getPruning().getStartDensity()).isLessThan(1);
    assertThat(lenet5.getLoss()).isEqualTo(Loss.BCE_WITH_LOGITS);
    assertThat(lenet5.getTraining().getWeights()).isEqualTo(UpdateWeights.SAMPLES);
    assertThat(lenet5.getTraining().getServerOptimiser()).isEqualTo(ServerOptimiser.ADAM);
    assertThat(StoredRun.of("lenet5").events(RoundOpened.class))
        .allMatch(
            round ->
                round.getParticipants().size() < lenet5.getParticipation().getExpectedAgents());

    TrainingPlan plain = StoredRun.of("float32").plan();
    assertThat(plain.algorithm().name()).isEqualTo("fedavg");
    assertThat(plain.prunesNothing()).isTrue();
    assertThat(plain.definition().getEvaluation().getMode()).isEqualTo(EvaluationMode.FEDERATED);
    assertThat(plain.definition().getTraining().getServerOptimiser())
        .isEqualTo(ServerOptimiser.PLAIN);

    assertThat(StoredRun.of("short-ledger").plan().hasShortLedger()).isTrue();
    assertThat(definition("short-ledger").getPruning().getImportance())
        .isEqualTo(ImportanceRounds.EVERY_ROUND);
    assertThat(definition("regression").getLoss()).isEqualTo(Loss.SQUARED_ERROR);
    assertThat(definition("regression-noise").getPrivacy().getCalibrationRounds()).isPositive();
    assertThat(StoredRun.of("table").plan().logitOffsets()).isNotEmpty();
    assertThat(ImportedNetwork.hasLayers(definition("npz"))).isFalse();
    assertThat(definition("npz").getModel().getFrozen()).isNotEmpty();

    Set<TensorEncoding> encodings = new HashSet<>();
    for (String name : StoredRun.names()) {
      StoredRun.of(name)
          .values(Topic.UPDATES, UpdateShard.class)
          .forEach(shard -> encodings.add(shard.getEncoding()));
    }
    assertThat(encodings)
        .contains(
            TensorEncoding.FLOAT32,
            TensorEncoding.BFLOAT16,
            TensorEncoding.UFLOAT8,
            TensorEncoding.INT8,
            TensorEncoding.INT16,
            TensorEncoding.INT32,
            TensorEncoding.INT64);
  }

  @Test
  void storedRunsCoverCommandsAndMishaps() throws Exception {
    StoredRun eventful = StoredRun.of("eventful");
    assertThat(eventful.events(RunStopped.class))
        .extracting(RunStopped::getFinishes)
        .containsExactly(false, true);
    assertThat(eventful.events(RunResumed.class)).isNotEmpty();
    assertThat(eventful.events(AgentExcluded.class))
        .extracting(AgentExcluded::getReadmitted)
        .containsExactly(false, true);
    assertThat(eventful.events(UpdateRejected.class))
        .extracting(UpdateRejected::getReason)
        .contains(
            RejectReason.BAD_WEIGHT,
            RejectReason.INCOMPLETE,
            RejectReason.BAD_SIGNATURE,
            RejectReason.TOO_LARGE,
            RejectReason.LATE);
    assertThat(eventful.events(RoundClosed.class))
        .as("a quorum")
        .anyMatch(round -> round.getReason() == CloseReason.DEADLINE);

    assertThat(StoredRun.of("early-stop").events(RunStopped.class))
        .extracting(RunStopped::getCause)
        .containsExactly(StopCause.EARLY_STOPPING);
    assertThat(StoredRun.of("npz").values(Topic.METRICS, MetricEntry.class))
        .anyMatch(metric -> metric.getEvent() instanceof SumSkipped);
    assertThat(StoredRun.of("private-quorum").events(RoundClosed.class))
        .anyMatch(round -> round.getReason() == CloseReason.DEADLINE)
        .anyMatch(round -> round.getVoided() > 0);
    StoredRun dropped = StoredRun.of("dropped-sum");
    assertThat(dropped.events(RoundClosed.class)).anyMatch(round -> round.getDropped() != null);
    assertThat(dropped.events(RoundOpened.class))
        .anyMatch(round -> !round.getAbsentKeepers().isEmpty());
  }

  private static TrainingRun definition(String name) throws Exception {
    return StoredRun.of(name).plan().definition();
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
