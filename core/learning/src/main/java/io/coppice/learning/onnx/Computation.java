package io.coppice.learning.onnx;

import static io.coppice.common.Preconditions.checkArgument;

import io.coppice.learning.onnx.proto.AttributeProto;
import io.coppice.learning.onnx.proto.GraphProto;
import io.coppice.learning.onnx.proto.ModelProto;
import io.coppice.learning.onnx.proto.NodeProto;
import io.coppice.learning.onnx.proto.TensorProto;
import io.coppice.learning.onnx.proto.TensorProto.DataType;
import io.coppice.learning.onnx.proto.ValueInfoProto;
import java.nio.ByteBuffer;
import java.security.MessageDigest;
import java.security.NoSuchAlgorithmException;
import java.util.ArrayList;
import java.util.Comparator;
import java.util.HashMap;
import java.util.HashSet;
import java.util.HexFormat;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.function.Function;
import java.util.stream.Collectors;
import java.util.stream.Stream;

/**
 * What an ONNX graph computes, as a digest for each of its values. It does not depend on inner
 * names, the order of nodes and constants, or the packing of weights.
 *
 * @param operators the whole graph, without the values of its constants
 * @param network the graph as Coppice reads it: without preprocessing and calibration
 * @param whole the graph as other runtimes read it
 */
/*
 * Both readings are needed, because Coppice recognises parts of a graph by their names. So renaming
 * a node can change its answers, but not those of a runtime.
 */
public record Computation(Set<String> operators, Set<String> network, Set<String> whole) {

  /** The operators whose second input is a tensor of weights. */
  private static final Set<String> WEIGHTED = Set.of("Conv", "Gemm", "MatMul");

  /**
   * Weights up to this share of a tensor's largest count as 0. An active weight that was rounded to
   * 0 is either 0 or smaller than this, depending on its packing.
   */
  private static final float NEGLIGIBLE = 0x1p-30f;

  /**
   * Reads a graph, which is not trusted.
   *
   * @throws IllegalArgumentException if it is malformed, or too large for the memory
   * @throws ArithmeticException if its sizes overflow
   */
  public static Computation of(ModelProto model) {
    GraphProto graph = model.getGraph();
    Set<String> names = new HashSet<>();
    Stream.of(
            graph.getInputList().stream().map(ValueInfoProto::getName),
            graph.getInitializerList().stream().map(TensorProto::getName),
            graph.getNodeList().stream().flatMap(node -> node.getOutputList().stream()))
        .flatMap(Function.identity())
        .forEach(name -> checkArgument(name.isEmpty() || names.add(name), "A name is repeated."));
    OnnxSource runtime = PackedWeights.unpack(model, /* marksActive= */ false);
    OnnxSource own = PackedWeights.unpack(model, /* marksActive= */ true);
    GraphProto whole = runtime.model().getGraph();
    GraphProto network = OnnxNetwork.networkIn(own.model()).getGraph();
    return new Computation(
        digests(whole, _ -> "constant"),
        digests(network, constants(network, own)),
        digests(whole, constants(whole, runtime)));
  }

  private static Set<String> digests(GraphProto graph, Function<TensorProto, String> constant) {
    Map<String, String> values = new HashMap<>();
    graph
        .getInitializerList()
        .forEach(tensor -> values.put(tensor.getName(), constant.apply(tensor)));
    for (int i = 0; i < graph.getInputCount(); i++) {
      values.put(graph.getInput(i).getName(), typed("input " + i, graph.getInput(i)));
    }
    values.put("", "omitted");
    Function<String, String> value =
        name -> {
          checkArgument(values.containsKey(name), "A value is used before it is computed.");
          return values.get(name);
        };
    Set<String> all = new HashSet<>();
    for (NodeProto node : graph.getNodeList()) {
      String digest = digest(node, value);
      all.add(digest);
      for (int i = 0; i < node.getOutputCount(); i++) {
        if (!node.getOutput(i).isEmpty()) {
          values.put(node.getOutput(i), digest + "/" + i);
        }
      }
    }
    for (ValueInfoProto output : graph.getOutputList()) {
      all.add(output.getName() + " is " + value.apply(output.getName()));
    }
    // Runtimes optimise by these declared shapes.
    graph.getValueInfoList().forEach(info -> all.add(typed(value.apply(info.getName()), info)));
    return all;
  }

  private static String typed(String value, ValueInfoProto info) {
    return value + " as " + hex(sha256().digest(info.getType().toByteArray()));
  }

  private static String digest(NodeProto node, Function<String, String> value) {
    List<AttributeProto> attributes = new ArrayList<>(node.getAttributeList());
    attributes.sort(Comparator.comparing(AttributeProto::getName));
    NodeProto.Builder nameless =
        NodeProto.newBuilder()
            .setDomain(node.getDomain())
            .setOpType(node.getOpType())
            .addAllAttribute(attributes)
            .setUnknownFields(node.getUnknownFields());
    node.getInputList().forEach(name -> nameless.addInput(value.apply(name)));
    node.getOutputList().forEach(name -> nameless.addOutput(name.isEmpty() ? "" : "output"));
    return hex(sha256().digest(nameless.build().toByteArray()));
  }

  private static Function<TensorProto, String> constants(GraphProto graph, OnnxSource source) {
    Set<String> weights =
        graph.getNodeList().stream()
            .filter(node -> WEIGHTED.contains(node.getOpType()) && node.getInputCount() > 1)
            .map(node -> node.getInput(1))
            .collect(Collectors.toSet());
    return tensor -> {
      TensorProto.Builder rest = tensor.toBuilder().clearName();
      MessageDigest values = sha256();
      if (tensor.getDataType() == DataType.FLOAT_VALUE && tensor.getFloatDataCount() == 0) {
        add(values, source.values(tensor), weights.contains(tensor.getName()) ? NEGLIGIBLE : 0);
        rest.clearRawData();
      }
      return hex(sha256().digest(rest.build().toByteArray())) + hex(values.digest());
    };
  }

  /** Leaves out zeros, so that pruned weights need no memory. */
  private static void add(MessageDigest digest, SparseTensor tensor, float negligible) {
    float least = 0;
    for (float value : tensor.values()) {
      least = Float.isFinite(value) ? Math.max(least, negligible * Math.abs(value)) : least;
    }
    ByteBuffer entry = ByteBuffer.allocate(Integer.BYTES + Float.BYTES);
    for (int k = 0; k < tensor.count(); k++) {
      float value = tensor.values()[k];
      boolean isRoundedZero =
          Math.abs(value) >= QuantisedWeights.SMALLEST && Math.abs(value) <= least;
      if (value != 0 && !isRoundedZero) {
        digest.update(
            entry.clear().putInt(tensor.position(k)).putInt(Float.floatToIntBits(value)).flip());
      }
    }
  }

  private static String hex(byte[] digest) {
    return HexFormat.of().formatHex(digest);
  }

  private static MessageDigest sha256() {
    try {
      return MessageDigest.getInstance("SHA-256");
    } catch (NoSuchAlgorithmException e) {
      throw new IllegalStateException("Every Java has SHA-256.", e);
    }
  }
}
