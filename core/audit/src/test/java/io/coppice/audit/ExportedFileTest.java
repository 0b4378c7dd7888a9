package io.coppice.audit;

import static org.assertj.core.api.Assertions.assertThat;

import com.fasterxml.jackson.databind.ObjectMapper;
import com.google.protobuf.ByteString;
import com.google.protobuf.UnknownFieldSet;
import io.coppice.audit.ModelVerifier.Status;
import io.coppice.audit.ModelVerifier.Verdict;
import io.coppice.learning.export.OnnxFile;
import io.coppice.learning.onnx.OnnxNetwork;
import io.coppice.learning.onnx.PackedWeights;
import io.coppice.learning.onnx.Precision;
import io.coppice.learning.onnx.PreparationGraph;
import io.coppice.learning.onnx.Protos;
import io.coppice.learning.onnx.proto.GraphProto;
import io.coppice.learning.onnx.proto.ModelProto;
import io.coppice.learning.onnx.proto.NodeProto;
import io.coppice.learning.onnx.proto.TensorProto;
import java.io.IOException;
import java.nio.ByteBuffer;
import java.nio.ByteOrder;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.Comparator;
import java.util.HashMap;
import java.util.HashSet;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.function.Consumer;
import java.util.function.UnaryOperator;
import java.util.stream.Stream;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;
import org.junit.jupiter.params.provider.ValueSource;

/** Rewrites stored exports as another exporter would, and as a forger would. */
@Tag("slow")
class ExportedFileTest {

  @TempDir private Path temporary;
  private String bundle;
  private ModelProto.Builder onnx;
  private GraphProto.Builder graph;

  @ParameterizedTest
  @ValueSource(
      strings = {
        "table/model",
        "table/float",
        "regression-noise/model",
        "regression/converted",
        "lenet5/full-size",
        "solve/model",
        "dpsgd/model"
      })
  void otherNamesOrderAndMetadataKeepAFileVerified(String export) throws Exception {
    open(export);
    ModelProto stored = onnx.build();
    renameInnerValues();
    List<TensorProto> constants =
        graph.getInitializerList().stream()
            .sorted(
                Comparator.comparing(
                    tensor -> tensor.getName().startsWith("~p") ? "~" : tensor.getName()))
            .toList();
    graph.clearInitializer().addAllInitializer(constants).setName("other");
    var metadata = List.copyOf(onnx.getMetadataPropsList()).reversed();
    onnx.clearMetadataProps().addAllMetadataProps(metadata);
    onnx.setProducerName("other").setIrVersion(10);
    onnx.addMetadataPropsBuilder().setKey("coppice.exported").setValue("today");
    claim(OnnxFile.VERSION, _ -> "0.0.1");
    String data = claimed(PreparationGraph.METADATA);
    String indented = new ObjectMapper().readTree(data).toPrettyString();
    claim(PreparationGraph.METADATA, _ -> indented);

    assertThat(graph.getNodeList()).isNotEqualTo(stored.getGraph().getNodeList());
    Verdict verdict = assertVerdict(Status.VERIFIED, "it is the model of run");
    assertThat(verdict.notProved()).anyMatch(what -> what.endsWith(": coppice.exported"));
  }

  @ParameterizedTest
  @CsvSource({
    "lenet5/full-size, INT8, false",
    "lenet5/model, FLOAT32, true",
    "table/bare, FLOAT32, false",
    "solve/model, FLOAT32, false"
  })
  void anotherPackingKeepsAFileVerified(String export, Precision form, boolean allowsLists)
      throws Exception {
    Path file = open(export);
    List<TensorProto> stored = List.copyOf(graph.getInitializerList());
    OnnxNetwork network = OnnxNetwork.readTrained(file);
    List<NodeProto> nodes =
        graph.getNodeList().stream().filter(node -> !node.getInput(0).startsWith("~p")).toList();
    Set<String> weights = network.contents(network.weights()).keySet();
    graph.clearNode().addAllNode(nodes).clearInitializer();
    stored.stream()
        .filter(t -> !t.getName().startsWith("~p") && !weights.contains(t.getName()))
        .forEach(graph::addInitializer);
    network.withoutParameters().getGraph().getInitializerList().stream()
        .filter(tensor -> weights.contains(tensor.getName()))
        .forEach(graph::addInitializer);
    PackedWeights.pack(onnx, network.contents(network.weights()), form, allowsLists);

    assertThat(new HashSet<>(graph.getInitializerList())).isNotEqualTo(new HashSet<>(stored));
    assertVerdict(Status.VERIFIED, "it is the model of run");
  }

  @Test
  void independentNodesMayComeInAnyOrder() throws Exception {
    open("table/model");
    List<NodeProto> nodes = List.copyOf(graph.getNodeList());
    graph.clearNode();
    // Unpacks the weights only after the preprocessing.
    for (String prefix : List.of("prepare/", "~p", "")) {
      nodes.stream()
          .filter(
              node ->
                  (node.getName() + node.getInput(0)).startsWith(prefix)
                      && !graph.getNodeList().contains(node))
          .forEach(graph::addNode);
    }
    onnx.getOpsetImportBuilder(0).setVersion(18);

    assertThat(graph.getNodeList()).isNotEqualTo(nodes);
    assertVerdict(Status.VERIFIED, "it is the model of run");
  }

  @ParameterizedTest
  @CsvSource({
    "table/model, ~p0A, its weights differ",
    "table/model, ~p0S, its weights differ",
    "table/model, ~p0B, its graph differs",
    "table/model, fc2.bias, its weights differ",
    "table/float, fc3.weight, its weights differ",
    "table/model, prepare/dose/origin, preprocessing differ",
    "table/model, calibrate/\\d+, its constants for",
    "solve/model, ~p3A, its weights differ"
  })
  void findsOneChangedBit(String export, String tensor, String reason) throws Exception {
    open(export);
    change(tensor, bytes -> bytes.put(0, (byte) (bytes.get(0) ^ 1)));
    assertForged(reason);
  }

  @Test
  void findsOtherClassesColumnsAndCategories() throws Exception {
    open("table/model");
    claim(
        PreparationGraph.METADATA,
        json -> json.replace("[\"ill\",\"well\"]", "[\"well\",\"ill\"]"));
    assertForged("its class names");

    open("table/model");
    graph.getInputBuilder(0).setName("age");
    graph.getInputBuilder(1).setName("dose");
    assertForged("its graph differs");

    open("table/model");
    node("LabelEncoder").getAttributeBuilder(1).setInts(0, 2).setInts(1, 1);
    assertForged("its graph differs");
  }

  @Test
  void findsInsertedAndChangedNodes() throws Exception {
    open("lenet5/model");
    graph.getNodeBuilderList().getLast().setOutput(0, "honest");
    graph.addNodeBuilder().setOpType("Neg").addInput("honest").addOutput("logits");
    assertForged("its graph differs");

    open("lenet5/model");
    graph.addNodeBuilder().setOpType("Neg").addInput("images").addOutput("~p1a");
    assertForged("its graph differs");

    open("lenet5/model");
    node("Relu").setDomain("elsewhere");
    assertForged("its graph differs");

    open("lenet5/model");
    UnknownFieldSet.Field overload =
        UnknownFieldSet.Field.newBuilder()
            .addLengthDelimited(ByteString.copyFromUtf8("other"))
            .build();
    node("Relu").setUnknownFields(UnknownFieldSet.newBuilder().addField(8, overload).build());
    assertForged("its graph differs");

    open("solve/model");
    onnx.getOpsetImportBuilder(0).setVersion(onnx.getOpsetImport(0).getVersion() + 1);
    assertForged("its graph differs");
  }

  /**
   * A runtime ignores the names of nodes, but Coppice would drop this one with the preprocessing.
   */
  @Test
  void findsANameThatMisleadsCoppice() throws Exception {
    open("table/model");
    node("Relu").setName("prepare/relu");
    assertForged("its graph differs");
  }

  /** A runtime would multiply the zeros of these rows by NaN. */
  @Test
  void findsBrokenScalesOfPrunedRows() throws Exception {
    open("lenet5/full-size");
    List<Integer> prunedRows = new ArrayList<>();
    change(
        "~p3S",
        scales -> {
          for (int at = 0; at < scales.limit(); at += Float.BYTES) {
            if (scales.getFloat(at) < 1e-20) {
              scales.putFloat(at, Float.NaN);
              prunedRows.add(at);
            }
          }
        });
    assertThat(prunedRows).isNotEmpty();
    assertForged("its graph differs");
  }

  /** For Coppice, level 0 is a tiny share of the scale, so a huge scale could fake a weight. */
  @Test
  void findsAWeightThatOnlyCoppiceWouldSee() throws Exception {
    open("lenet5/full-size");
    int columns = 120;
    ByteBuffer positions = bytes("~p3P");
    List<Integer> rows = new ArrayList<>();
    while (positions.hasRemaining()) {
      rows.add(positions.getInt() / columns);
    }
    int single =
        rows.stream()
            .filter(row -> rows.indexOf(row) == rows.lastIndexOf(row))
            .filter(row -> bytes("~p3S").getFloat(Float.BYTES * row) > 1e-5)
            .map(rows::indexOf)
            .filter(k -> bytes("~p3A").get(k) > 0)
            .findFirst()
            .orElseThrow();
    int level = bytes("~p3A").get(single);
    int at = Float.BYTES * rows.get(single);
    change("~p3A", levels -> levels.put(single, (byte) 0));
    change("~p3S", scales -> scales.putFloat(at, level * scales.getFloat(at) * 0x1p24f));
    assertForged("its constants for");
  }

  @Test
  void findsOtherClaims() throws Exception {
    open("regression-noise/model");
    claim(OnnxFile.PRIVACY, text -> text.replaceFirst("epsilon [\\d.]+", "epsilon 1"));
    assertForged("its metadata differ");

    open("lenet5/model");
    claim(OnnxNetwork.LOSS, _ -> "SOFTMAX_CROSS_ENTROPY");
    assertForged("its metadata differ");

    for (String key : List.of(OnnxNetwork.WARM_START, OnnxFile.PRIVACY, OnnxFile.ROUND)) {
      open("lenet5/model");
      onnx.addMetadataPropsBuilder().setKey(key).setValue("1");
      assertForged("its metadata differ");
    }
  }

  @Test
  void aRewordedGuaranteeIsNeitherVerifiedNorCalledForged() throws Exception {
    open("regression-noise/model");
    claim(OnnxFile.PRIVACY, text -> text.substring(0, text.indexOf("Not covered")));
    assertVerdict(Status.UNCHECKED, "words its privacy guarantee differently");
  }

  private Path open(String export) throws IOException {
    bundle = export.substring(0, export.indexOf('/'));
    Path file = ReleasedBundleTest.BUNDLES.resolveSibling("exports").resolve(export + ".onnx");
    onnx = ModelProto.parseFrom(Files.readAllBytes(file)).toBuilder();
    graph = onnx.getGraphBuilder();
    return file;
  }

  /** Keeps the inputs and outputs, and the prefixes by which Coppice recognises a graph's parts. */
  private void renameInnerValues() {
    Map<String, String> names = new HashMap<>(Map.of("", ""));
    Stream.of(graph.getInputList(), graph.getOutputList(), graph.getValueInfoList())
        .flatMap(List::stream)
        .forEach(info -> names.put(info.getName(), info.getName()));
    UnaryOperator<String> other =
        name ->
            names.getOrDefault(name, name.matches("~p.*|calibrate/weighted") ? name : name + "'");
    graph
        .getInitializerBuilderList()
        .forEach(tensor -> tensor.setName(other.apply(tensor.getName())));
    for (NodeProto.Builder node : graph.getNodeBuilderList()) {
      List<String> inputs = node.getInputList().stream().map(other).toList();
      List<String> outputs = node.getOutputList().stream().map(other).toList();
      node.clearInput().addAllInput(inputs).clearOutput().addAllOutput(outputs);
      node.setName(other.apply(node.getName()));
    }
  }

  private NodeProto.Builder node(String type) {
    return graph.getNodeBuilderList().stream()
        .filter(node -> node.getOpType().equals(type))
        .findFirst()
        .orElseThrow();
  }

  private TensorProto.Builder tensor(String name) {
    return graph.getInitializerBuilderList().stream()
        .filter(one -> one.getName().matches(name))
        .findFirst()
        .orElseThrow();
  }

  private ByteBuffer bytes(String name) {
    return ByteBuffer.wrap(tensor(name).getRawData().toByteArray()).order(ByteOrder.LITTLE_ENDIAN);
  }

  private void change(String name, Consumer<ByteBuffer> change) {
    ByteBuffer bytes = bytes(name);
    change.accept(bytes);
    tensor(name).setRawData(ByteString.copyFrom(bytes.array()));
  }

  private String claimed(String key) {
    return Protos.toMap(onnx.getMetadataPropsList()).get(key);
  }

  private void claim(String key, UnaryOperator<String> change) {
    onnx.getMetadataPropsBuilderList().stream()
        .filter(entry -> entry.getKey().equals(key))
        .forEach(entry -> entry.setValue(change.apply(entry.getValue())));
  }

  /** No version that the file names gets it verified. */
  private void assertForged(String reason) throws Exception {
    assertVerdict(Status.DIFFERENT, reason);
    claim(OnnxFile.VERSION, _ -> "0.0.1");
    assertVerdict(Status.DIFFERENT, reason);
    claim(OnnxFile.VERSION, _ -> "999.0.0");
    assertVerdict(Status.UNCHECKED, "needs a newer Coppice");
  }

  private Verdict assertVerdict(Status status, String reason) throws Exception {
    Path file = Files.write(temporary.resolve("model.onnx"), onnx.build().toByteArray());
    Verdict verdict = StoredRun.of(bundle).check(file);
    assertThat(verdict.reason()).contains(reason);
    assertThat(verdict.status()).isEqualTo(status);
    return verdict;
  }
}
