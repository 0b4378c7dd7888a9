package io.coppice.learning.onnx;

import static io.coppice.common.Preconditions.checkArgument;
import static io.coppice.common.Preconditions.illegal;

import io.coppice.learning.onnx.proto.TensorProto;
import io.coppice.learning.onnx.proto.TensorProto.DataType;
import java.nio.ByteBuffer;
import java.nio.ByteOrder;
import java.util.Arrays;
import java.util.List;
import java.util.function.IntToDoubleFunction;
import java.util.function.Supplier;
import java.util.stream.IntStream;

/**
 * A constant of a graph. Numbers are doubles, whatever their type in the file. {@link #BATCH}
 * stands for the batch size, which is not known.
 *
 * @param whole whether the type is an integer, so that division truncates
 * @param origin null if the values are computed from other constants
 */
record Tensor(List<Integer> shape, boolean whole, Supplier<double[]> source, Origin origin) {

  /** The batch size in a computed shape. */
  static final double BATCH = Double.NaN;

  /**
   * The most values in a tensor that constant folding works on. It needs only small ones, such as
   * shapes.
   */
  static final int MAX_VALUES = 1 << 12;

  /** The data types that weights may have. */
  private static final List<Integer> FLOATS = List.of(DataType.FLOAT_VALUE, DataType.FLOAT16_VALUE);

  /**
   * The initialiser that a constant comes from.
   *
   * @param transposed whether the constant is the transpose of that initialiser
   */
  record Origin(String initializer, boolean transposed) {}

  Tensor {
    shape = List.copyOf(shape);
    size(shape);
  }

  /** A computed constant. */
  static Tensor of(List<Integer> shape, boolean whole, double... values) {
    checkArgument(
        size(shape) == values.length, "%d values do not fit shape %s.", values.length, shape);
    return new Tensor(shape, whole, () -> values, null);
  }

  static Tensor of(TensorProto proto) {
    List<Integer> shape = proto.getDimsList().stream().map(Math::toIntExact).toList();
    boolean whole =
        !FLOATS.contains(proto.getDataType()) && proto.getDataType() != DataType.DOUBLE_VALUE;
    return new Tensor(shape, whole, () -> doubles(proto), new Origin(proto.getName(), false));
  }

  private static double[] doubles(TensorProto proto) {
    Stored stored = Stored.of(proto);
    double[] values = IntStream.range(0, stored.count()).mapToDouble(stored.values()).toArray();
    checkArgument(
        Arrays.stream(values).noneMatch(Double::isNaN),
        "Tensor \"%s\" has a value that is NaN.",
        proto.getName());
    return values;
  }

  private static int size(List<Integer> shape) {
    checkArgument(
        shape.stream().noneMatch(length -> length < 0), "A tensor cannot have shape %s.", shape);
    return shape.stream().reduce(1, Math::multiplyExact);
  }

  int size() {
    return size(shape);
  }

  /** The values in row-major order. */
  double[] values() {
    checkArgument(
        size() <= MAX_VALUES,
        "A constant of shape %s is too large to compute with; export the model with constants"
            + " folded.",
        shape);
    return source.get();
  }

  /** The values as integers. Throws if one is {@link #BATCH}. */
  List<Long> integers() {
    checkArgument(
        Arrays.stream(values()).noneMatch(Double::isNaN),
        "Use x.flatten(1) instead of the batch size.");
    return Arrays.stream(values()).mapToObj(v -> (long) v).toList();
  }

  /** The value of a tensor with a single element. */
  double value() {
    return values()[0];
  }

  /** Gives the values another shape of equal size. */
  Tensor reshaped(List<Integer> other) {
    checkArgument(
        size(other) == size(), "A tensor of shape %s cannot become one of shape %s.", shape, other);
    return new Tensor(other, whole, source, origin);
  }

  /**
   * Casts to an integer type, which truncates the values, or to a floating-point type, which keeps
   * them.
   */
  Tensor as(boolean wholeNumbers) {
    return wholeNumbers == whole
        ? this
        : of(
            shape,
            wholeNumbers,
            Arrays.stream(values())
                .map(v -> wholeNumbers && !Double.isNaN(v) ? (long) v : v)
                .toArray());
  }

  /** A matrix with rows and columns exchanged. */
  Tensor transposed() {
    int rows = shape.get(0);
    int columns = shape.get(1);
    return new Tensor(
        List.of(columns, rows),
        whole,
        () -> {
          double[] own = source.get();
          double[] result = new double[own.length];
          Arrays.setAll(result, i -> own[i % rows * columns + i / rows]);
          return result;
        },
        origin == null ? null : new Origin(origin.initializer(), !origin.transposed()));
  }

  /** The values of a tensor in a file, one by one. */
  private record Stored(int count, IntToDoubleFunction values) {

    /**
     * Checks that the tensor holds as many values as its shape says, because a few bytes may claim
     * any size.
     */
    static Stored of(TensorProto proto) {
      Stored stored = proto.getRawData().isEmpty() ? typed(proto) : raw(proto);
      int size = size(proto.getDimsList().stream().map(Math::toIntExact).toList());
      checkArgument(
          stored.count == size,
          "Tensor \"%s\" has %d values where its shape needs %d.",
          proto.getName(),
          stored.count,
          size);
      return stored;
    }

    private static Stored raw(TensorProto proto) {
      ByteBuffer raw = proto.getRawData().asReadOnlyByteBuffer().order(ByteOrder.LITTLE_ENDIAN);
      int bytes = raw.remaining();
      return switch (proto.getDataType()) {
        case DataType.FLOAT_VALUE -> new Stored(bytes / 4, i -> raw.getFloat(4 * i));
        case DataType.FLOAT16_VALUE ->
            new Stored(bytes / 2, i -> Float.float16ToFloat(raw.getShort(2 * i)));
        case DataType.DOUBLE_VALUE -> new Stored(bytes / 8, i -> raw.getDouble(8 * i));
        case DataType.INT32_VALUE -> new Stored(bytes / 4, i -> raw.getInt(4 * i));
        case DataType.INT64_VALUE -> new Stored(bytes / 8, i -> raw.getLong(8 * i));
        case DataType.BOOL_VALUE -> new Stored(bytes, raw::get);
        default -> throw wrongType(proto);
      };
    }

    private static Stored typed(TensorProto proto) {
      return switch (proto.getDataType()) {
        case DataType.FLOAT_VALUE -> new Stored(proto.getFloatDataCount(), proto::getFloatData);
        case DataType.DOUBLE_VALUE -> new Stored(proto.getDoubleDataCount(), proto::getDoubleData);
        case DataType.INT64_VALUE -> new Stored(proto.getInt64DataCount(), proto::getInt64Data);
        case DataType.INT32_VALUE, DataType.BOOL_VALUE ->
            new Stored(proto.getInt32DataCount(), proto::getInt32Data);
        default -> throw wrongType(proto);
      };
    }
  }

  /**
   * The number of values of a float tensor. Throws if it has another type, or its data do not match
   * its shape.
   */
  static int floatCount(TensorProto proto) {
    if (!FLOATS.contains(proto.getDataType())) {
      throw wrongType(proto);
    }
    return Stored.of(proto).count();
  }

  /** The values of a float tensor, without the limit of {@link #MAX_VALUES}. */
  static float[] floats(TensorProto proto) {
    float[] values = new float[floatCount(proto)];
    IntToDoubleFunction stored = Stored.of(proto).values();
    for (int i = 0; i < values.length; i++) {
      values[i] = (float) stored.applyAsDouble(i);
    }
    return values;
  }

  private static IllegalArgumentException wrongType(TensorProto proto) {
    return illegal(
        "Tensor \"%s\" is of type %s; export the model in float32.",
        proto.getName(), DataType.forNumber(proto.getDataType()));
  }
}
