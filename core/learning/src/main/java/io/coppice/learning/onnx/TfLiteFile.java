package io.coppice.learning.onnx;

import java.nio.ByteBuffer;
import java.nio.ByteOrder;

/**
 * Reads the parameters of quantised convolutions from a TensorFlow Lite file, which is a
 * FlatBuffer. It validates nothing, so it is only for files with a known digest.
 */
final class TfLiteFile {

  // Numbers of fields in tensorflow/lite/schema/schema.fbs.
  private static final int MODEL_SUBGRAPHS = 2;
  private static final int MODEL_BUFFERS = 4;
  private static final int SUBGRAPH_TENSORS = 0;
  private static final int SUBGRAPH_OPERATORS = 3;
  private static final int OPERATOR_INPUTS = 1;
  private static final int TENSOR_BUFFER = 2;
  private static final int TENSOR_QUANTIZATION = 4;
  private static final int QUANTIZATION_SCALE = 2;
  private static final int QUANTIZATION_ZERO_POINT = 3;
  private static final int BUFFER_DATA = 0;

  private final ByteBuffer bytes;

  TfLiteFile(byte[] file) {
    bytes = ByteBuffer.wrap(file).order(ByteOrder.LITTLE_ENDIAN);
  }

  /**
   * An operator's weights as {@code [filter, row, column, channel]}. A depthwise convolution has
   * one filter.
   */
  float[] weights(int operator) {
    return dequantised(operator, 1, Byte.BYTES);
  }

  float[] biases(int operator) {
    return dequantised(operator, 2, Integer.BYTES);
  }

  private float[] dequantised(int operator, int input, int valueBytes) {
    int model = follow(0);
    int graph = follow(element(model, MODEL_SUBGRAPHS, 0));
    int node = follow(element(graph, SUBGRAPH_OPERATORS, operator));
    int tensor =
        follow(
            element(graph, SUBGRAPH_TENSORS, bytes.getInt(element(node, OPERATOR_INPUTS, input))));
    int quantization = follow(field(tensor, TENSOR_QUANTIZATION));
    double scale = bytes.getFloat(element(quantization, QUANTIZATION_SCALE, 0));
    long zero = bytes.getLong(element(quantization, QUANTIZATION_ZERO_POINT, 0));
    int buffer = follow(element(model, MODEL_BUFFERS, bytes.getInt(field(tensor, TENSOR_BUFFER))));
    int data = element(buffer, BUFFER_DATA, 0);
    float[] values = new float[bytes.getInt(data - Integer.BYTES) / valueBytes];
    for (int i = 0; i < values.length; i++) {
      int at = data + i * valueBytes;
      int value = valueBytes == Byte.BYTES ? bytes.get(at) & 0xff : bytes.getInt(at);
      values[i] = (float) ((value - zero) * scale);
    }
    return values;
  }

  /**
   * The byte position of an element in a table's vector. Elements have four bytes, and follow the
   * vector's length.
   */
  private int element(int table, int field, int index) {
    return follow(field(table, field)) + Integer.BYTES * (1 + index);
  }

  /**
   * The byte position of a table's field. A table points back to its vtable, which has two sizes
   * and then the offsets of the fields.
   */
  private int field(int table, int field) {
    return table + bytes.getShort(table - bytes.getInt(table) + Short.BYTES * (2 + field));
  }

  private int follow(int offset) {
    return offset + bytes.getInt(offset);
  }
}
