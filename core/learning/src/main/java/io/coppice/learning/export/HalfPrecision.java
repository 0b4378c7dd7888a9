package io.coppice.learning.export;

import com.google.protobuf.ByteString;
import io.coppice.learning.onnx.Protos;
import io.coppice.learning.onnx.proto.GraphProto;
import io.coppice.learning.onnx.proto.NodeProto;
import io.coppice.learning.onnx.proto.TensorProto;
import io.coppice.learning.onnx.proto.TensorProto.DataType;
import java.nio.ByteBuffer;
import java.nio.ByteOrder;
import java.nio.FloatBuffer;
import java.util.ArrayList;
import java.util.HashSet;
import java.util.List;
import java.util.Set;

/**
 * Stores the weights of an ONNX graph as float16. Runtimes convert them when they load the file, so
 * it is half as large and just as fast.
 */
final class HalfPrecision {

  private static final String CONVERTED = " as float32";

  private HalfPrecision() {}

  static void convert(GraphProto.Builder graph) {
    List<NodeProto> nodes = new ArrayList<>();
    Set<String> names = new HashSet<>();
    for (TensorProto.Builder tensor : graph.getInitializerBuilderList()) {
      if (isWeight(tensor) && convert(tensor)) {
        names.add(tensor.getName());
        nodes.add(cast(tensor.getName()));
      }
    }
    for (NodeProto node : graph.getNodeList()) {
      NodeProto.Builder reader = node.toBuilder().clearInput();
      node.getInputList()
          .forEach(input -> reader.addInput(names.contains(input) ? input + CONVERTED : input));
      nodes.add(reader.build());
    }
    graph.clearNode().addAllNode(nodes);
  }

  /** Biases and constants are small, and matter more. */
  private static boolean isWeight(TensorProto.Builder tensor) {
    return tensor.getDataType() == DataType.FLOAT_VALUE
        && !tensor.getRawData().isEmpty()
        && tensor.getDimsList().stream().filter(length -> length > 1).count() > 1;
  }

  /** Returns false if a value is too large for float16. */
  private static boolean convert(TensorProto.Builder tensor) {
    FloatBuffer values =
        tensor.getRawData().asReadOnlyByteBuffer().order(ByteOrder.LITTLE_ENDIAN).asFloatBuffer();
    ByteBuffer halves =
        ByteBuffer.allocate(Short.BYTES * values.remaining()).order(ByteOrder.LITTLE_ENDIAN);
    while (values.hasRemaining()) {
      short half = Float.floatToFloat16(values.get());
      if (!Float.isFinite(Float.float16ToFloat(half))) {
        return false;
      }
      halves.putShort(half);
    }
    tensor.setDataType(DataType.FLOAT16_VALUE).setRawData(ByteString.copyFrom(halves.flip()));
    return true;
  }

  private static NodeProto cast(String name) {
    return NodeProto.newBuilder()
        .setOpType("Cast")
        .setName(name + CONVERTED)
        .addInput(name)
        .addOutput(name + CONVERTED)
        .addAttribute(Protos.integer("to", DataType.FLOAT_VALUE))
        .build();
  }
}
