package io.coppice.run.settings;

import static org.assertj.core.api.Assertions.assertThat;
import static org.junit.jupiter.api.Assumptions.assumeTrue;

import io.coppice.learning.onnx.MobileNet;
import io.coppice.learning.onnx.OnnxNetwork;
import io.coppice.learning.onnx.PackedWeights;
import io.coppice.learning.onnx.Precision;
import io.coppice.learning.onnx.proto.GraphProto;
import io.coppice.learning.onnx.proto.ModelProto;
import io.coppice.planner.LocalPartners;
import io.coppice.planner.Overrides;
import io.coppice.protocol.relay.CachedFile;
import io.coppice.schemas.ContentDigest;
import io.coppice.schemas.Digests;
import io.coppice.schemas.ModelDefinition;
import io.coppice.schemas.Signatures;
import io.coppice.schemas.TrainingRun;
import java.io.IOException;
import java.nio.ByteBuffer;
import java.nio.file.Files;
import java.nio.file.Path;
import java.security.KeyPair;
import java.util.ArrayList;
import java.util.List;
import java.util.Optional;
import java.util.function.Consumer;
import java.util.stream.IntStream;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;

class KnownNetworkTest {

  @TempDir private Path directory;

  private static TrainingRun privateRun(Path model, String macs) {
    KeyPair key = Signatures.newKeyPair();
    Overrides draft =
        new Overrides()
            .set("privacy=true")
            .set("model.classes=3")
            .set("model.file=" + model)
            .set("max-macs=" + macs);
    return LocalPartners.join(draft, _ -> key).complete().build();
  }

  /** The right graph and head, with zeros for the makers' weights. */
  private TrainingRun lookalike(Consumer<GraphProto.Builder> change) throws IOException {
    OnnxNetwork network = MobileNet.LONG.withoutWeights(MobileNet.DEFAULT_INPUT).withHead(3);
    ModelProto.Builder file = network.withoutParameters().toBuilder();
    PackedWeights.pack(
        file, network.contents(network.weights()), Precision.FLOAT32, /* allowsLists= */ false);
    change.accept(file.getGraphBuilder());
    return privateRun(
        Files.write(directory.resolve("mobilenet.onnx"), file.build().toByteArray()), "none");
  }

  @ParameterizedTest
  @CsvSource({"LONG, none", "SHORT_025, 1M", "SHORT_050, 4M", "SHORT_075, 8M"})
  void theMakersWeightsNeedNoTrust(MobileNet network, String macs) {
    CachedFile makers = new CachedFile(network.address(), network.sha256(), System.getenv());
    assumeTrue(
        makers.readCopy(makers.path()).isPresent(),
        "It needs " + makers.path() + ", and tests download nothing.");
    TrainingRun run = privateRun(makers.path(), macs);

    assertThat(KnownNetwork.isIn(run)).isTrue();
    assertThat(DefinitionValidator.refusal(run)).isEmpty();
  }

  @Test
  void otherWeightsInThatGraphNeedTrust() throws IOException {
    assertThat(KnownNetwork.isIn(lookalike(_ -> {}))).isFalse();
  }

  @Test
  void anotherGraphIsNotKnown() throws IOException {
    assertThat(
            KnownNetwork.backboneDigest(
                lookalike(graph -> graph.getNodeBuilder(1).setOpType("Mul"))))
        .isEmpty();
  }

  @Test
  @Tag("slow")
  void everyTensorCountsAndSoDoesTheScaling() throws IOException {
    TrainingRun run = lookalike(_ -> {});
    String digest = KnownNetwork.backboneDigest(run).orElseThrow();
    List<Consumer<TrainingRun>> traps = new ArrayList<>();
    traps.add(other -> other.getData().setMeans(List.of(0.0, 0.0, 3.0)));
    traps.add(other -> other.getData().setDeviations(List.of(1.0, 0.001, 1.0)));
    traps.add(other -> other.getModel().setBuiltIn(true));
    traps.add(other -> other.getModel().getTensors().getFirst().setPruned(1));
    traps.add(other -> other.getModel().getTensors().removeLast());
    traps.add(other -> other.getArchitecture().setInputShape(List.of(3, 2, 2)));
    IntStream.range(0, run.getModel().getTensors().size())
        .forEach(
            t ->
                traps.add(
                    other ->
                        other.getModel().getTensors().get(t).setSha256(ByteBuffer.allocate(32))));

    for (Consumer<TrainingRun> trap : traps) {
      TrainingRun other = TrainingRun.newBuilder(run).build();
      trap.accept(other);
      assertThat(KnownNetwork.backboneDigest(other)).isNotEqualTo(Optional.of(digest));
    }
  }

  /** Otherwise partners would not recognise the runs of an operator with another version. */
  @Test
  void graphAndHeadNeverChange() throws IOException {
    ModelDefinition model = lookalike(_ -> {}).getModel();
    ByteBuffer head = model.getTensors().reversed().get(1).getSha256();

    assertThat(Digests.brief(ContentDigest.ofValues("Test", model.getOnnx(), head)))
        .isEqualTo("0a784fdb1a95c0c3");
  }
}
