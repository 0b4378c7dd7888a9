package io.coppice.audit;

import static java.nio.file.StandardOpenOption.APPEND;
import static org.assertj.core.api.Assertions.assertThat;

import com.google.protobuf.ByteString;
import io.coppice.audit.ModelVerifier.Status;
import io.coppice.audit.ModelVerifier.Verdict;
import io.coppice.audit.bundle.BundleEvidence;
import io.coppice.common.CoppiceVersion;
import io.coppice.data.DataSpec;
import io.coppice.learning.export.CompactModel;
import io.coppice.learning.export.ExportedFile;
import io.coppice.learning.export.OnnxFile;
import io.coppice.learning.export.RoundedModel;
import io.coppice.learning.export.TrainedModel;
import io.coppice.learning.onnx.Precision;
import io.coppice.learning.onnx.PreparationGraph;
import io.coppice.learning.onnx.WeightsFile;
import io.coppice.learning.onnx.proto.ModelProto;
import io.coppice.learning.onnx.proto.TensorProto;
import io.coppice.learning.training.Blend;
import io.coppice.run.RunModel;
import io.coppice.run.SizeLimit;
import io.coppice.run.TrainingPlan;
import io.coppice.run.plans.TrainingPlans;
import io.coppice.run.view.PrivacyGuarantee;
import io.coppice.run.view.TrainedModels;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.OptionalInt;
import java.util.TreeMap;
import java.util.function.Consumer;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

@Tag("slow")
class ModelVerifierTest {

  @TempDir private Path temporary;
  private final List<RunModel> models = new ArrayList<>();
  private final List<RoundVerdict> rounds = new ArrayList<>();
  private Optional<String> seal = Optional.empty();
  private Path file;
  private TrainingPlan run;
  private Verification result;
  private TrainedModel exact;
  private TrainedModel packed;

  @ParameterizedTest
  @ValueSource(strings = {"fedavg-open", "fedavg-table", "dpsgd-table", "solve"})
  void acceptsEveryExportButNoChangedWeightOrSwappedClasses(String bundle) throws Exception {
    replay(bundle);
    write(CompactModel.of(packed));
    TrainedModel converted = RoundedModel.of(OnnxFile.read(file), Precision.FLOAT32);
    for (TrainedModel model : List.of(packed, exact, converted)) {
      write(model);
      assertThat(verdict().status()).isEqualTo(Status.VERIFIED);
      write(CompactModel.of(model));
      assertThat(verdict().round()).isEqualTo(result.lastRound());

      edit(onnx -> flipBit(onnx, model == packed ? "~p\\d+[AZ]" : "(?!prepare/).*"));
      assertFails(Status.DIFFERENT, "its weights differ");
    }
    DataSpec swapped = exact.data().with(exact.data().classes().reversed(), exact.data().shares());
    writeWith(PreparationGraph.METADATA, swapped.toJson().toString());
    assertFails(Status.DIFFERENT, "its class names or preprocessing differ");
  }

  @Test
  void refusesEveryOtherChange() throws Exception {
    replay("dpsgd-table");
    write(packed);
    edit(onnx -> flipBit(onnx, "prepare/.*"));
    assertFails(Status.DIFFERENT, "preprocessing differ");

    write(packed);
    edit(onnx -> onnx.getGraphBuilder().addNodeBuilder().setOpType("Neg"));
    assertFails(Status.DIFFERENT, "its graph differs");

    write(packed);
    edit(onnx -> onnx.addMetadataPropsBuilder().setKey(PreparationGraph.METADATA).setValue("{}"));
    assertFails(Status.DIFFERENT, "its metadata differ");

    byte[] function = {(byte) 0xca, 1, 0};
    byte[] secondGraph = {0x3a, 0};
    for (byte[] field : List.of(function, secondGraph)) {
      write(packed);
      Files.write(file, field, APPEND);
      assertFails(Status.DIFFERENT, "its ONNX fields");
    }

    writeWith(OnnxFile.PRIVACY, "epsilon 0.1");
    assertFails(Status.DIFFERENT, "its metadata differ");
    writeWith(OnnxFile.ROUND, "0");
    assertFails(Status.DIFFERENT, "after round 0");
    writeWith(OnnxFile.ROUND, "99");
    assertFails(Status.DIFFERENT, "it names round '99'");
  }

  @Test
  void refusesTheFileOfAnotherRunEvenUnderThisName() throws Exception {
    replay("dpsgd");
    write(packed);
    TrainedModel other = packed;
    replay("fedavg-open");
    assertFails(Status.DIFFERENT, "it names run 'dpsgd'");

    packed = other;
    writeWith(OnnxFile.RUN, run.id());
    assertFails(Status.DIFFERENT, "from the model of run fedavg-open");
  }

  @Test
  void saysWhatItCannotCheck() throws Exception {
    replay("fedavg-table");
    write(packed.adapted(packed.weights()));
    assertFails(Status.UNCHECKED, "personal model");
    float[] own = new float[Blend.architecture(exact.architecture()).layout().size()];
    write(
        exact.blended(
            new Blend(new Blend.Shares(0, 0.5, 0.5), Optional.empty(), Optional.of(own), 0, 1)));
    assertFails(Status.UNCHECKED, "personal model");

    OnnxFile.write(packed, CoppiceVersion.read(), file, /* isBare= */ true);
    assertThat(verdict().notProved())
        .anyMatch(what -> what.contains("--bare"))
        .noneMatch(what -> what.contains("initial weights"));

    replay("magnitude");
    write(packed);
    assertThat(verdict().notProved()).anyMatch(what -> what.contains("the operator supplied them"));
  }

  @Test
  void initialWeightsAreNoTrainedModelEvenUnderALaterRound() throws Exception {
    replay("magnitude");
    RunModel initial = models.getFirst();
    write(TrainedModels.of(run, initial, run.dataSpec(), ""));
    assertFails(Status.UNCHECKED, "only the initial weights");

    RunModel skipped = new RunModel(0, initial.published(), initial.weights());
    models.subList(1, models.size()).clear();
    models.add(skipped);
    write(TrainedModels.of(run, skipped, run.dataSpec(), ""));
    assertFails(Status.UNCHECKED, "only the initial weights");
  }

  @Test
  void onlyASealThatCoversTheFileProvesTheAgents() throws Exception {
    replay("magnitude");
    write(packed);
    assertThat(verdict().notProved()).anyMatch(what -> what.startsWith("the agents' identities,"));

    seal = Optional.of(result.head());
    replay("magnitude");
    assertThat(verdict().notProved()).noneMatch(what -> what.contains("identities"));

    seal = Optional.of(rounds.getFirst().digest());
    replay("magnitude");
    assertThat(verdict().notProved()).anyMatch(what -> what.contains("identities after round 0"));
  }

  @Test
  void savedWeightsMustBeThoseOfATrainedRound() throws Exception {
    replay("magnitude");
    RunModel last = models.getLast();
    float[] saved = last.weights().dense();
    assertThat(verdict(saved, Map.of()).round()).isEqualTo(result.lastRound());
    assertThat(verdict(saved, Map.of("base", "00")).reason()).contains("frozen tensors differ");
    assertThat(verdict(models.getFirst().weights().dense(), Map.of()).status())
        .isEqualTo(Status.UNCHECKED);

    saved[saved.length - 1] = Math.nextUp(saved[saved.length - 1]);
    assertThat(verdict(saved, Map.of()).status()).isEqualTo(Status.DIFFERENT);
  }

  private Verdict verdict(float[] weights, Map<String, String> frozen) throws IOException {
    WeightsFile saved =
        new WeightsFile(run.layout(), weights, new TreeMap<>(frozen), Optional.empty());
    return verdict(ModelVerifier.of(saved, run));
  }

  private void replay(String bundle) throws Exception {
    file = temporary.resolve("model.onnx");
    models.clear();
    try (BundleEvidence evidence =
        BundleEvidence.open(ReleasedBundleTest.BUNDLES.resolve(bundle))) {
      run = evidence.find(Optional.empty()).map(TrainingPlans::require).orElseThrow();
      var options = new RunVerifier.Options(OptionalInt.empty(), seal, 2);
      RunVerifier verifier = new RunVerifier(evidence, run, options, rounds::add);
      verifier.onModel(models::add);
      result = verifier.verify();
    }
    String privacy = String.join(" ", PrivacyGuarantee.of(run, List::of).ofModel());
    exact = TrainedModels.of(run, models.getLast(), run.dataSpec(), privacy);
    packed = SizeLimit.of(run.definition()).rounded(exact);
  }

  private void write(TrainedModel model) throws IOException {
    OnnxFile.write(model, CoppiceVersion.read(), file);
  }

  private void writeWith(String key, String value) throws IOException {
    write(packed);
    edit(
        onnx ->
            onnx.getMetadataPropsBuilderList().stream()
                .filter(entry -> entry.getKey().equals(key))
                .forEach(entry -> entry.setValue(value)));
  }

  private void edit(Consumer<ModelProto.Builder> change) throws IOException {
    ModelProto.Builder onnx = ModelProto.parseFrom(Files.readAllBytes(file)).toBuilder();
    change.accept(onnx);
    Files.write(file, onnx.build().toByteArray());
  }

  /** Changes the lowest bit of the first tensor whose name matches. */
  private static void flipBit(ModelProto.Builder onnx, String name) {
    TensorProto.Builder tensor =
        onnx.getGraphBuilder().getInitializerBuilderList().stream()
            .filter(one -> one.getName().matches(name) && !one.getRawData().isEmpty())
            .findFirst()
            .orElseThrow();
    byte[] bytes = tensor.getRawData().toByteArray();
    bytes[0] ^= 1;
    tensor.setRawData(ByteString.copyFrom(bytes));
  }

  private Verdict verdict() throws IOException {
    return verdict(ModelVerifier.of(new ExportedFile(file), run));
  }

  private Verdict verdict(ModelVerifier verifier) throws IOException {
    models.forEach(verifier::offer);
    return verifier.verify(result, List.of(run));
  }

  private void assertFails(Status status, String reason) throws IOException {
    Verdict verdict = verdict();
    assertThat(verdict.reason()).contains(reason);
    assertThat(verdict.status()).isEqualTo(status);
  }
}
