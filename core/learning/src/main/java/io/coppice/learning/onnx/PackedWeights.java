package io.coppice.learning.onnx;

import static io.coppice.common.Preconditions.checkArgument;

import com.google.protobuf.ByteString;
import io.coppice.learning.onnx.proto.GraphProto;
import io.coppice.learning.onnx.proto.ModelProto;
import io.coppice.learning.onnx.proto.NodeProto;
import io.coppice.learning.onnx.proto.TensorProto;
import io.coppice.learning.onnx.proto.TensorProto.DataType;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.BitSet;
import java.util.Collections;
import java.util.Comparator;
import java.util.HashSet;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.function.Function;
import java.util.function.IntUnaryOperator;
import java.util.regex.Matcher;
import java.util.regex.Pattern;
import java.util.stream.IntStream;

/**
 * Stores the weights of an ONNX graph as small integers ("levels"), with a bitmap of the active
 * ones if many are pruned. Standard operators restore the float32 tensors, so a runtime needs
 * nothing of Coppice.
 */
/*
 * ONNX Runtime computes Cast and Mul once when it loads a file, but DequantizeLinear in every call.
 * It keeps all intermediate tensors until it has computed the last one, so unpacking in blocks
 * would save nothing. Instead, the intermediate tensors are few, and have small types.
 *
 * To read a file, we do not interpret its unpacking operators. We rebuild the expected nodes from
 * the constants, and refuse a file whose nodes differ. So a file cannot mean one thing here and
 * another in a runtime.
 */
public final class PackedWeights {

  /**
   * The names of a packed tensor's parts. They are short, because they count towards a size limit.
   */
  private static final Pattern PART = Pattern.compile("(~p\\d+)[A-Za-z]");

  /**
   * The suffix of a tensor of levels that all belong to active weights. If some weights are pruned,
   * a bitmap gives the positions.
   */
  private static final String ACTIVE = "A";

  /** The suffix of a tensor of levels in which 0 means a pruned weight. */
  private static final String WITH_ZEROS = "Z";

  private static final String BITMAP = "B";
  private static final String DIMS = "D";
  private static final String SCALES = "S";
  private static final String ZERO = "O";

  /** The first operator set in which Mul broadcasts. */
  private static final int SET_FOR_SCALES = 7;

  /** The first operator set with Range and ScatterElements. */
  private static final int SET_FOR_BITMAPS = 11;

  /** The most weights in the bitmaps of one file. Each bit becomes four bytes in memory. */
  private static final int MAX_BITMAP_WEIGHTS = 1 << 25;

  /**
   * How an initialiser holds the weights of a layer.
   *
   * @param rows the number of the layer's output channels or neurons
   * @param transposed whether the outputs are the tensor's last axis, and not its first
   */
  public record Matrix(int rows, boolean transposed) {}

  private final GraphProto.Builder part = GraphProto.newBuilder();
  private final String prefix;
  private char letter = 'a';

  private PackedWeights(String prefix) {
    this.prefix = prefix;
  }

  /**
   * Replaces each weight tensor by the smallest of three forms: floats, quantised integers, or the
   * integers of only the unpruned weights with a bitmap of their positions.
   *
   * @param model changed in place. Its weights must be finite, and only the pruned ones may be 0
   * @param matrices the initialisers to pack, by name
   * @param precision 8 or 16 bits
   */
  public static void pack(
      ModelProto.Builder model, Map<String, Matrix> matrices, Precision precision) {
    long operatorSet = model.getOpsetImport(0).getVersion();
    GraphProto plain = model.getGraph();
    GraphProto.Builder graph = model.getGraphBuilder().clearNode().clearInitializer();
    long total = 0;
    int number = 0;
    for (TensorProto tensor : plain.getInitializerList()) {
      List<GraphProto> forms = new ArrayList<>();
      forms.add(GraphProto.newBuilder().addInitializer(tensor).build());
      Matrix matrix = matrices.get(tensor.getName());
      if (matrix != null
          && operatorSet >= SET_FOR_SCALES
          && tensor.getDimsCount() > 1
          && tensor.getDims(matrix.transposed ? tensor.getDimsCount() - 1 : 0) == matrix.rows) {
        total += Tensor.floatCount(tensor);
        boolean allowsBitmap = operatorSet >= SET_FOR_BITMAPS && total <= MAX_BITMAP_WEIGHTS;
        forms.addAll(forms("~p" + number++, tensor, matrix, precision, allowsBitmap));
      }
      graph.mergeFrom(Collections.min(forms, Comparator.comparing(GraphProto::getSerializedSize)));
    }
    graph.addAllNode(plain.getNodeList());
  }

  /**
   * Estimates the bytes of memory that ONNX Runtime needs to load a tensor. The factors were
   * measured with version 1.24.
   *
   * @param active the weights that are not pruned
   */
  public static long loadingBytes(long weights, long active, Precision precision) {
    if (precision == Precision.FLOAT32) {
      return 9 * weights;
    }
    boolean hasBitmap = (weights - active) * precision.bits() > weights;
    if (!hasBitmap) {
      return (13 + precision.bytes()) * weights;
    }
    return precision == Precision.INT8 ? 20 * weights + 9 * active : 22 * weights + 20 * active;
  }

  private static List<GraphProto> forms(
      String prefix, TensorProto tensor, Matrix matrix, Precision precision, boolean allowsBitmap) {
    float[] weights = Tensor.floats(tensor);
    int columns = weights.length / matrix.rows;
    IntUnaryOperator place =
        i -> matrix.transposed ? i % matrix.rows * columns + i / matrix.rows : i;
    float[] byRow = new float[weights.length];
    BitSet active = new BitSet();
    for (int i = 0; i < weights.length; i++) {
      if (weights[i] != 0) {
        byRow[place.applyAsInt(i)] = weights[i];
        active.set(i);
      }
    }
    QuantisedWeights rounded = QuantisedWeights.of(byRow, matrix.rows, precision);
    IntUnaryOperator level = place.andThen(i -> rounded.levels()[i]);
    Function<Stored, GraphProto> form = stored -> new PackedWeights(prefix).build(stored);
    boolean isPruned = active.cardinality() < weights.length;
    Stored dense =
        new Stored(
            tensor.getName(),
            tensor.getDimsList(),
            precision,
            bytes(IntStream.range(0, weights.length).map(level), precision),
            isPruned,
            ByteString.EMPTY,
            rounded.scales(),
            matrix.transposed);
    if (!isPruned || !allowsBitmap) {
      return List.of(form.apply(dense));
    }
    boolean isEmpty = active.isEmpty();
    if (isEmpty) {
      active.set(0); // stores one zero, because OpenCV and OpenVINO cannot scatter an empty tensor
    }
    Stored sparse =
        new Stored(
            dense.name,
            dense.dims,
            precision,
            bytes(active.stream().map(level), precision),
            isEmpty,
            ByteString.copyFrom(
                Arrays.copyOf(active.toByteArray(), Math.ceilDiv(weights.length, Byte.SIZE))),
            dense.scales,
            dense.transposed);
    return List.of(form.apply(dense), form.apply(sparse));
  }

  private static ByteString bytes(IntStream levels, Precision precision) {
    ByteString.Output bytes = ByteString.newOutput();
    levels.forEach(
        level -> {
          for (int shift = 0; shift < precision.bits(); shift += Byte.SIZE) {
            bytes.write(level >> shift);
          }
        });
    return bytes.toByteString();
  }

  /**
   * One packed tensor.
   *
   * @param levels little-endian. With a bitmap: only those of the active weights
   * @param hasZeros whether a level of 0 is a pruned weight
   * @param bitmap a bit for each weight, the lowest bit first; empty if all weights have a level
   * @param transposed whether the scales belong to the last axis, and not to the first
   */
  @SuppressWarnings("ArrayRecordComponent") // never compared
  private record Stored(
      String name,
      List<Long> dims,
      Precision precision,
      ByteString levels,
      boolean hasZeros,
      ByteString bitmap,
      float[] scales,
      boolean transposed) {

    static Stored of(String prefix, GraphProto part) {
      Function<String, TensorProto> constant =
          role ->
              part.getInitializerList().stream()
                  .filter(tensor -> tensor.getName().equals(prefix + role))
                  .findFirst()
                  .orElse(TensorProto.getDefaultInstance());
      boolean hasZeros = constant.apply(ACTIVE).getName().isEmpty();
      TensorProto levels = constant.apply(hasZeros ? WITH_ZEROS : ACTIVE);
      TensorProto scales = constant.apply(SCALES);
      ByteString bitmap = constant.apply(BITMAP).getRawData();
      List<Long> dims =
          bitmap.isEmpty() ? levels.getDimsList() : constant.apply(DIMS).getInt64DataList();
      checkIntact(part.getNodeCount() > 0 && part.getNodeList().getLast().getOutputCount() == 1);
      checkIntact(dims.size() > 1 && dims.stream().allMatch(length -> length > 0));
      checkIntact(scales.getDataType() == DataType.FLOAT_VALUE);
      Stored stored =
          new Stored(
              part.getNodeList().getLast().getOutput(0),
              dims,
              levels.getDataType() == DataType.INT8_VALUE ? Precision.INT8 : Precision.INT16,
              levels.getRawData(),
              hasZeros,
              bitmap,
              Tensor.floats(scales),
              scales.getDimsCount() == 1);
      checkIntact(stored.isComplete() && new PackedWeights(prefix).build(stored).equals(part));
      return stored;
    }

    long size() {
      return dims.stream().reduce(1L, Math::multiplyExact);
    }

    private BitSet active() {
      return BitSet.valueOf(bitmap.asReadOnlyByteBuffer());
    }

    private boolean isComplete() {
      long count = bitmap.isEmpty() ? size() : active().cardinality();
      return scales.length == (transposed ? dims.getLast() : dims.getFirst())
          && levels.size() == Math.multiplyExact(count, precision.bytes())
          && (bitmap.isEmpty()
              || (bitmap.size() == Math.ceilDiv(size(), Byte.SIZE) && active().length() <= size()));
    }

    private int level(int index) {
      return precision == Precision.INT8
          ? levels.byteAt(index)
          : levels.byteAt(2 * index + 1) << Byte.SIZE | (levels.byteAt(2 * index) & 0xff);
    }

    TensorProto unpacked() {
      float[] weights = new float[Math.toIntExact(size())];
      int columns = weights.length / scales.length;
      BitSet active = active();
      for (int i = 0, next = 0; i < weights.length; i++) {
        if (bitmap.isEmpty() || active.get(i)) {
          int level = level(bitmap.isEmpty() ? i : next++);
          float scale = scales[transposed ? i % scales.length : i / columns];
          weights[i] = hasZeros && level == 0 ? 0 : QuantisedWeights.weight(level, scale);
        }
      }
      return Protos.tensor(name, dims.stream().map(Long::intValue).toList(), weights);
    }
  }

  private GraphProto build(Stored tensor) {
    long count = tensor.levels.size() / tensor.precision.bytes();
    String levels =
        constant(
            tensor.hasZeros ? WITH_ZEROS : ACTIVE,
            tensor.precision == Precision.INT8 ? DataType.INT8 : DataType.INT16,
            tensor.bitmap.isEmpty() ? tensor.dims : List.of(1L, count),
            tensor.levels);
    String values;
    if (tensor.bitmap.isEmpty()) {
      values = cast(levels, DataType.FLOAT);
    } else if (tensor.precision == Precision.INT8) {
      values = cast(scatter(tensor, levels, DataType.INT8, Byte.BYTES), DataType.FLOAT);
    } else { // OpenCV cannot scatter 16-bit integers
      values = scatter(tensor, cast(levels, DataType.FLOAT), DataType.FLOAT, Float.BYTES);
    }
    List<Integer> shape =
        new ArrayList<>(Collections.nCopies(tensor.transposed ? 1 : tensor.dims.size(), 1));
    shape.set(0, tensor.scales.length);
    part.addInitializer(Protos.tensor(prefix + SCALES, shape, tensor.scales));
    node("Mul", values, prefix + SCALES);
    part.getNodeBuilderList().getLast().setOutput(0, tensor.name);
    return part.build();
  }

  /** Puts the levels of the active weights into a tensor of zeros. */
  private String scatter(Stored tensor, String levels, DataType type, int typeBytes) {
    String zero = constant(ZERO, type, List.of(), ByteString.copyFrom(new byte[typeBytes]));
    String zeros = node("Expand", zero, int64(1L, tensor.size()));
    String row = node("ScatterElements", zeros, positions(tensor.bitmap), levels);
    part.getNodeBuilderList().getLast().addAttribute(Protos.integer("axis", 1));
    part.addInitializer(Protos.vector(prefix + DIMS, tensor.dims));
    return node("Reshape", row, prefix + DIMS);
  }

  /**
   * Emits nodes that list the bitmap's set bits. They use a lookup table of all 256 bytes, because
   * BitShift fails in OpenCV and OpenVINO.
   */
  private String positions(ByteString bitmap) {
    String all = node("Reshape", node("Range", int32(0), int32(256), int32(1)), int64(256L, 1L));
    String table = node("Mod", node("Div", all, int32(1, 2, 4, 8, 16, 32, 64, 128)), int32(2));
    String bytes = constant(BITMAP, DataType.UINT8, List.of((long) bitmap.size()), bitmap);
    String bits = node("Gather", cast(table, DataType.BOOL), cast(bytes, DataType.INT32));
    return node("NonZero", node("Reshape", bits, int64(-1L)));
  }

  private String constant(String role, DataType type, List<Long> dims, ByteString data) {
    return part.addInitializerBuilder()
        .setName(prefix + role)
        .setDataType(type.getNumber())
        .addAllDims(dims)
        .setRawData(data)
        .getName();
  }

  /** Adds a scalar, or a vector of several values. */
  private String int32(Integer... values) {
    return part.addInitializerBuilder()
        .setName(prefix + letter++)
        .setDataType(DataType.INT32_VALUE)
        .addAllDims(values.length == 1 ? List.of() : List.of((long) values.length))
        .addAllInt32Data(List.of(values))
        .getName();
  }

  private String int64(Long... values) {
    String name = prefix + letter++;
    part.addInitializer(Protos.vector(name, List.of(values)));
    return name;
  }

  private String cast(String value, DataType to) {
    String output = node("Cast", value);
    part.getNodeBuilderList().getLast().addAttribute(Protos.integer("to", to.getNumber()));
    return output;
  }

  private String node(String type, String... inputs) {
    return Protos.node(part, type, prefix + letter++, inputs).clearName().getOutput(0);
  }

  /**
   * Returns the model with float32 initialisers in place of its packed ones.
   *
   * @throws IllegalArgumentException if they are damaged, or too large for the memory
   * @throws ArithmeticException if their sizes overflow
   */
  static ModelProto unpack(ModelProto model) {
    GraphProto.Builder plain = model.getGraph().toBuilder().clearNode().clearInitializer();
    Map<String, GraphProto.Builder> parts = new LinkedHashMap<>();
    Function<String, GraphProto.Builder> owner =
        name -> {
          checkIntact(parts.size() <= Graph.MAX_NODES);
          Matcher part = PART.matcher(name);
          return part.matches()
              ? parts.computeIfAbsent(part.group(1), _ -> GraphProto.newBuilder())
              : plain;
        };
    for (TensorProto tensor : model.getGraph().getInitializerList()) {
      owner.apply(tensor.getName()).addInitializer(tensor);
    }
    for (NodeProto node : model.getGraph().getNodeList()) {
      owner.apply(node.getInputCount() > 0 ? node.getInput(0) : "").addNode(node);
    }
    List<Stored> tensors =
        parts.entrySet().stream()
            .map(part -> Stored.of(part.getKey(), part.getValue().build()))
            .toList();
    long inBitmaps =
        tensors.stream().filter(t -> !t.bitmap.isEmpty()).mapToLong(Stored::size).sum();
    checkArgument(
        inBitmaps <= MAX_BITMAP_WEIGHTS,
        "Its bitmaps stand for %,d weights; at most %,d are allowed.",
        inBitmaps,
        MAX_BITMAP_WEIGHTS);
    OnnxSource.checkMemory(tensors.stream().mapToLong(Stored::size).sum());
    Set<String> names = new HashSet<>();
    plain.getInitializerList().forEach(tensor -> names.add(tensor.getName()));
    for (Stored tensor : tensors) {
      checkIntact(names.add(tensor.name));
      plain.addInitializer(tensor.unpacked());
    }
    return model.toBuilder().setGraph(plain).build();
  }

  private static void checkIntact(boolean condition) {
    checkArgument(
        condition,
        "Its packed weights are damaged, edited, or from another version of Coppice; copy or export the model again.");
  }
}
