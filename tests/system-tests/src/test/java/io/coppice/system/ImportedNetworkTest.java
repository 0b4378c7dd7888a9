package io.coppice.system;

import static org.assertj.core.api.Assertions.assertThat;

import io.coppice.audit.RunVerifier;
import io.coppice.audit.Violation;
import io.coppice.audit.bundle.BundleEvidence;
import io.coppice.audit.bundle.BundleWriter;
import io.coppice.audit.records.MemoryEvidence;
import io.coppice.common.model.Mask;
import io.coppice.common.model.RandomMask;
import io.coppice.common.model.Weights;
import io.coppice.learning.export.OnnxFile;
import io.coppice.learning.onnx.OnnxNetwork;
import io.coppice.partner.models.Personalisation;
import io.coppice.planner.Facts;
import io.coppice.planner.Overrides;
import io.coppice.planner.Purpose;
import io.coppice.planner.RunPlanner;
import io.coppice.protocol.log.EvidenceSource;
import io.coppice.protocol.log.KafkaEvidence;
import io.coppice.protocol.log.LogRecord;
import io.coppice.run.RunModel;
import io.coppice.run.TrainingPlan;
import io.coppice.run.model.RunModels;
import io.coppice.run.plans.TrainingPlans;
import io.coppice.run.settings.Settings;
import io.coppice.run.view.TrainedModels;
import io.coppice.schemas.CheckpointShard;
import io.coppice.schemas.ContentDigest;
import io.coppice.schemas.Topic;
import io.coppice.schemas.TrainingRun;
import io.coppice.testing.Repository;
import java.nio.ByteBuffer;
import java.nio.ByteOrder;
import java.nio.charset.StandardCharsets;
import java.nio.file.Path;
import java.time.Instant;
import java.util.function.Consumer;
import org.junit.jupiter.api.BeforeAll;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.extension.ExtendWith;
import org.junit.jupiter.api.io.TempDir;

/** A run of a network from an ONNX file, which only its author has. */
@Tag("variants")
@ExtendWith(SharedCluster.class)
class ImportedNetworkTest {

  private static final Path FILE =
      Repository.file("core/learning/src/test/resources/onnx/nhwc_input.onnx");

  private static LocalCluster cluster;
  private static RunLog trained;
  private static MemoryEvidence original;

  @BeforeAll
  static void train(LocalCluster shared) throws Exception {
    cluster = shared;
    trained = run("imported", draft(FILE));
    original = cluster.evidence(trained.run());
  }

  private static Overrides draft(Path file) {
    return new Overrides()
        .option("--model", Settings.FILE, file.toString())
        .set("data.classes=[0, 1, 2, 3, 4, 5, 6, 7, 8, 9]")
        .set("rounds=3")
        .set("agents.expected=2")
        .set("agents.quorum=2")
        .set("training.learning-rate=0.01")
        .set("pruning.policy=prunefl")
        .set("pruning.reconfigure-every=2")
        .set("evaluation.every=2")
        .set("shard-values=1000");
  }

  private static RunLog run(String id, Overrides draft) throws Exception {
    TrainingRun definition = draft.complete().setRunId(id).setCreatedAt(Instant.now()).build();
    TrainingPlan run =
        TrainingPlans.define(
            cluster.kafka(),
            definition,
            RunPlanner.plan(draft, Facts.of(Purpose.EXPERIMENT)).weights(definition));
    cluster.startAgent(run, "agent-0");
    cluster.startAgent(run, "agent-1");
    return cluster.finish(run);
  }

  @Test
  void startsFromTheWeightsInTheFile() {
    float[] initial = OnnxNetwork.read(FILE).parameters();
    CheckpointShard first =
        trained.checkpoints().stream()
            .filter(shard -> shard.getRound() == 0 && shard.getShard() == 0)
            .findFirst()
            .orElseThrow();
    assertThat(first.getValues().order(ByteOrder.LITTLE_ENDIAN).getFloat(0)).isEqualTo(initial[0]);
    assertThat(trained.masks().getLast().getDensity()).isLessThan(1);
  }

  @Test
  void exportsItsModelAndContinuesAsSmall(@TempDir Path directory) throws Exception {
    TrainingPlan run = trained.run();
    RunModel model = RunModels.newest(cluster.kafka(), run).orElseThrow();
    Path file = directory.resolve("pruned.onnx");
    OnnxFile.write(TrainedModels.of(cluster.kafka(), run, model), "1.2.3", file);
    OnnxNetwork pruned = OnnxNetwork.read(file);
    assertThat(pruned.sampleShape()).isEqualTo(OnnxNetwork.read(FILE).sampleShape());
    assertThat(pruned.parameters()).isEqualTo(model.weights().dense());

    double density = model.mask().density();
    RunLog continued = run("continued", draft(file).set("pruning.density=" + density));
    assertThat(continued.masks()).hasSizeGreaterThan(1);
    assertThat(continued.masks().getFirst().getDensity()).isEqualTo(density);
    assertThat(continued.masks().getLast().getDensity()).isLessThanOrEqualTo(density);
    assertThat(continued.masks().getLast().getDensity()).isGreaterThan(density / 2);
    assertThat(continued.models()).filteredOn(shard -> !shard.getLayers().isEmpty()).hasSize(1);
    cluster.audit(continued.run());
    rivalHasTheFileAndFurtherWeightsAtZero(continued.run(), pruned.weights());
  }

  private static void rivalHasTheFileAndFurtherWeightsAtZero(TrainingPlan run, Weights file) {
    Mask common = RandomMask.of(run.layout(), 0.999, 1);
    Weights rival = Personalisation.initial(cluster.kafka(), run, common).get();

    assertThat(rival.dense()).isEqualTo(file.dense());
    for (int l = 0; l < run.layout().prunable().size(); l++) {
      assertThat(rival.mask().kept(l)).isEqualTo(Math.max(common.kept(l), file.mask().kept(l)));
    }
  }

  @Test
  void bundleVerifiesWithoutTheLog(@TempDir Path directory) throws Exception {
    Path bundle = directory.resolve("bundle");
    try (EvidenceSource log = new KafkaEvidence(cluster.kafka())) {
      new BundleWriter(log, "a test", "0").write(trained.run(), bundle, fraction -> {});
    }
    try (BundleEvidence copy = BundleEvidence.open(bundle)) {
      assertThat(
              new RunVerifier(
                      copy,
                      TrainingPlans.require(copy.runs().getFirst()),
                      RunVerifier.Options.all(),
                      verdict -> {})
                  .verify()
                  .finished())
          .isTrue();
    }
  }

  @Test
  void findsAChangedInitialWeight() throws Exception {
    LogRecord shard =
        original.first(Topic.MODELS, CheckpointShard.class, found -> found.getShard() == 3);
    Violation careless =
        violation(log -> log.change(shard, CheckpointShard.class, ImportedNetworkTest::flipped));
    assertThat(careless.topic()).isEqualTo(Topic.MODELS);
    assertThat(careless.offset()).hasValue(shard.offset());

    Violation careful =
        violation(
            log ->
                log.change(
                    shard,
                    CheckpointShard.class,
                    found -> {
                      CheckpointShard other = flipped(found);
                      other.setDigest(ContentDigest.of(other));
                      return other;
                    }));
    assertThat(careful.topic()).isEqualTo(Topic.MODELS);
    assertThat(careful.what())
        .isEqualTo("The initial values of f.4.weight differ from those in the definition.");
  }

  private static CheckpointShard flipped(CheckpointShard shard) {
    byte[] values = bytes(shard.getValues());
    values[5] ^= 1;
    shard.setValues(ByteBuffer.wrap(values));
    return shard;
  }

  private static byte[] bytes(ByteBuffer buffer) {
    byte[] bytes = new byte[buffer.remaining()];
    buffer.duplicate().get(bytes);
    return bytes;
  }

  @Test
  void findsAChangedStride() throws Exception {
    assertDefinitionProtected(
        run -> {
          byte[] graph = bytes(run.getModel().getOnnx());
          graph[indexOf(graph, "strides") + "strides".length() + 2] ^= 3;
          run.getModel().setOnnx(ByteBuffer.wrap(graph));
        });
  }

  @Test
  void findsAChangedClassName() throws Exception {
    assertDefinitionProtected(run -> run.getData().getClasses().set(3, "three"));
  }

  private static void assertDefinitionProtected(Consumer<TrainingRun> change) throws Exception {
    LogRecord definition = original.first(Topic.RUNS, TrainingRun.class, run -> true);
    Violation changed =
        violation(
            log ->
                log.change(
                    definition,
                    TrainingRun.class,
                    run -> {
                      change.accept(run);
                      return run;
                    }));
    assertThat(changed.topic()).isEqualTo(Topic.RUNS);
    assertThat(changed.summary())
        .isEqualTo("The definition of the run was changed after it was accepted.");
  }

  private static int indexOf(byte[] bytes, String text) {
    return new String(bytes, StandardCharsets.ISO_8859_1).indexOf(text);
  }

  private static Violation violation(Consumer<MemoryEvidence> tampering) throws Exception {
    MemoryEvidence log = original.copy();
    tampering.accept(log);
    return log.verify().violation().orElseThrow();
  }
}
