package io.coppice.learning.onnx;

import io.coppice.common.model.ParameterLayout;
import io.coppice.common.model.ParameterTensor.Role;
import io.coppice.common.user.DataFormatException;
import io.coppice.data.array.NumpyArray;
import io.coppice.data.array.NumpyArrays;
import java.nio.ByteBuffer;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.HexFormat;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.SortedMap;
import java.util.TreeMap;

/**
 * Weights without a network: the arrays of {@code numpy.savez}, with the names that PyTorch gives
 * them. Coppice can sum and prune them, but not train them.
 *
 * @param parameters in layout order, which is the order of the file
 * @param frozen the hexadecimal digests of the tensors that are neither trained nor sent, by name
 * @param graph an ONNX model without weights, if the script has exported one
 */
@SuppressWarnings("ArrayRecordComponent") // the vector of a model: handed over, never compared
public record WeightsFile(
    ParameterLayout layout,
    float[] parameters,
    SortedMap<String, String> frozen,
    Optional<ByteBuffer> graph) {
  /**
   * The prefix of the arrays in which {@code coppice.save} stores the digests of frozen tensors.
   */
  private static final String FROZEN = "frozen:";

  /** The prefix of the arrays with which {@code coppice.save} marks embedding tables. */
  private static final String EMBEDDING = "embedding:";

  /** The array in which {@code coppice.save} stores the graph. */
  private static final String GRAPH = "graph:";

  private static final String ENDING = ".npz";

  private static final Map<String, Role> ROLES =
      Map.of(
          "weight", Role.WEIGHT,
          "bias", Role.BIAS,
          "running_mean", Role.RUNNING_MEAN,
          "running_var", Role.RUNNING_VARIANCE);

  /** Whether a file's name ends in {@code .npz}. */
  public static boolean isOne(Path file) {
    return file.toString().endsWith(ENDING);
  }

  /**
   * Reads a file.
   *
   * @throws DataFormatException if it cannot be read, or has other arrays than finite numbers
   */
  public static WeightsFile read(Path file) {
    NumpyArrays arrays = NumpyArrays.in(file);
    ParameterLayout.Builder builder = ParameterLayout.builder();
    List<String> names = new ArrayList<>();
    List<double[]> values = new ArrayList<>();
    SortedMap<String, String> frozen = new TreeMap<>();
    Optional<ByteBuffer> graph = Optional.empty();
    for (String name : arrays.names()) {
      NumpyArray array = arrays.read(name);
      if (name.startsWith(FROZEN)) {
        frozen.put(name.substring(FROZEN.length()), HexFormat.of().formatHex(bytes(array)));
      } else if (name.equals(GRAPH)) {
        graph = Optional.of(ByteBuffer.wrap(bytes(array)));
      } else if (!name.startsWith(EMBEDDING)) {
        add(builder, name, array.shape(), arrays.names().contains(EMBEDDING + name));
        names.add(name);
        values.add(array.numbers());
      }
    }
    ParameterLayout layout = builder.build();
    float[] parameters = new float[layout.size()];
    int next = 0;
    for (int i = 0; i < values.size(); i++) {
      for (double value : values.get(i)) {
        if (!Float.isFinite((float) value)) {
          throw new DataFormatException(
              "%s: %s has a weight that is %s.", file, names.get(i), value);
        }
        parameters[next++] = (float) value;
      }
    }
    return new WeightsFile(layout, parameters, frozen, graph);
  }

  private static byte[] bytes(NumpyArray array) {
    double[] numbers = array.numbers();
    byte[] bytes = new byte[numbers.length];
    for (int i = 0; i < bytes.length; i++) {
      bytes[i] = (byte) (int) numbers[i];
    }
    return bytes;
  }

  /**
   * Adds an array to a layout. A name such as {@code fc1.weight} gives layer and role. Any other,
   * such as {@code weight_ih_l0}, becomes a layer of its own.
   */
  public static void add(ParameterLayout.Builder layout, String name, int[] shape) {
    add(layout, name, shape, /* isEmbedding= */ false);
  }

  private static void add(
      ParameterLayout.Builder layout, String name, int[] shape, boolean isEmbedding) {
    int dot = name.lastIndexOf('.');
    Role role = dot < 1 ? null : ROLES.get(name.substring(dot + 1));
    String layer = role == null ? name : name.substring(0, dot);
    List<Integer> sizes = shape.length == 0 ? List.of(1) : Arrays.stream(shape).boxed().toList();
    boolean prunable = (role == null || role == Role.WEIGHT) && shape.length > 1 && !isEmbedding;
    layout.add(layer, role == null ? Role.WEIGHT : role, sizes, prunable);
  }
}
