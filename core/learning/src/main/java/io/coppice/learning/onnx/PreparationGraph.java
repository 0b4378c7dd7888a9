package io.coppice.learning.onnx;

import static io.coppice.common.Numbers.floats;

import com.fasterxml.jackson.core.JsonProcessingException;
import com.fasterxml.jackson.databind.ObjectMapper;
import com.google.protobuf.ByteString;
import io.coppice.common.user.DataFormatException;
import io.coppice.data.DataSpec;
import io.coppice.data.Feature;
import io.coppice.data.Vocabulary;
import io.coppice.learning.onnx.proto.AttributeProto;
import io.coppice.learning.onnx.proto.AttributeProto.AttributeType;
import io.coppice.learning.onnx.proto.GraphProto;
import io.coppice.learning.onnx.proto.ModelProto;
import io.coppice.learning.onnx.proto.NodeProto;
import io.coppice.learning.onnx.proto.OperatorSetIdProto;
import io.coppice.learning.onnx.proto.TensorProto;
import io.coppice.learning.onnx.proto.TensorProto.DataType;
import io.coppice.learning.onnx.proto.ValueInfoProto;
import java.util.ArrayList;
import java.util.Collections;
import java.util.HashSet;
import java.util.List;
import java.util.Optional;
import java.util.Set;
import java.util.function.Function;

/**
 * A table's preprocessing as the first part of an ONNX graph, so that the model takes raw cells. An
 * import removes this part again, and reads the columns and classes from the metadata.
 */
/*
 *  If all columns are numbers, the graph has one input 'features'. Otherwise every column is an
 *  input of its own. All nodes and constants that belong to the preparation start with PREFIX. The
 *  network's own input becomes an inner value, whose shape is kept in 'value_info'.
 */
public final class PreparationGraph {

  /**
   * The metadata key for the {@link DataSpec} as JSON. A file has it even if its graph leaves out
   * the preprocessing.
   */
  public static final String METADATA = "coppice.data";

  private static final String PREFIX = "prepare/";
  private static final String FEATURES = "features";
  private static final String MACHINE_LEARNING = "ai.onnx.ml";

  private final GraphProto.Builder graph;
  private final ValueInfoProto input;

  /** The number of consecutive rows in a sample; more than 1 for time series. */
  private final int length;

  private final Set<String> names = new HashSet<>();

  private PreparationGraph(GraphProto.Builder graph, int length) {
    this.graph = graph;
    this.input = graph.getInput(0);
    this.length = length;
    graph.getNodeList().forEach(node -> names.addAll(node.getOutputList()));
    graph.getInitializerList().forEach(tensor -> names.add(tensor.getName()));
    names.add(input.getName());
  }

  /**
   * Prepends the preprocessing to a model, unless its data have no columns.
   *
   * @param length the number of consecutive rows in a sample
   */
  public static void add(ModelProto.Builder model, DataSpec data, int length) {
    if (data.columns().isEmpty()) {
      return;
    }
    new PreparationGraph(model.getGraphBuilder(), length).add(data.columns());
    if (data.columns().stream().anyMatch(Feature.Category.class::isInstance)) {
      model.addOpsetImport(
          OperatorSetIdProto.newBuilder().setDomain(MACHINE_LEARNING).setVersion(2));
    }
  }

  /** The constants of a model's preprocessing; empty if its graph has none. */
  public static List<TensorProto> constants(ModelProto model) {
    return model.getGraph().getInitializerList().stream()
        .filter(tensor -> tensor.getName().startsWith(PREFIX))
        .toList();
  }

  private void add(List<Feature> columns) {
    List<NodeProto> network = List.copyOf(graph.getNodeList());
    graph.removeInput(0).clearNode();
    String prepared =
        columns.stream().allMatch(Feature.Number.class::isInstance)
            ? features(columns.stream().map(Feature.Number.class::cast).toList())
            : columns(columns);
    List<Long> shape = new ArrayList<>(List.of(-1L));
    input.getType().getTensorType().getShape().getDimList().stream()
        .skip(1)
        .forEach(dimension -> shape.add(dimension.getDimValue()));
    node("Reshape", input.getName(), prepared, constant("shape", shape));
    graph.addValueInfo(input);
    graph.addAllNode(network);
  }

  private String features(List<Feature.Number> columns) {
    return scaled(addInput(FEATURES, DataType.FLOAT_VALUE, columns.size()), columns);
  }

  /**
   * Gives each column its own graph input, encodes it as [batch, inputs, rows], and concatenates
   * the results.
   */
  private String columns(List<Feature> columns) {
    List<String> parts = new ArrayList<>();
    for (Feature column : columns) {
      parts.add(
          switch (column) {
            case Feature.Number number ->
                scaled(addInput(column.name(), DataType.FLOAT_VALUE, 1), List.of(number));
            case Feature.Category category ->
                oneHot(addInput(column.name(), DataType.STRING_VALUE, 1), category.values());
          });
    }
    return alongInputs("Concat", PREFIX + "joined", parts.toArray(String[]::new));
  }

  /** Fills missing values and scales as {@link Feature.Number} does. */
  private String scaled(String name, List<Feature.Number> columns) {
    String own = PREFIX + name;
    List<Feature.Input> inputs = new ArrayList<>();
    List<Long> sources = new ArrayList<>();
    for (int c = 0; c < columns.size(); c++) {
      inputs.addAll(columns.get(c).encoding());
      sources.addAll(Collections.nCopies(columns.get(c).inputs(), (long) c));
    }
    String cells =
        alongInputs("Gather", own + "/cells", name, constant(name + "/sources", sources));
    String x =
        node("Max", own + "/raised", cells, values(name + "/low", inputs, Feature.Input::low));
    x = node("Min", own + "/clamped", x, values(name + "/high", inputs, Feature.Input::high));
    x = node("Sub", own + "/moved", x, values(name + "/origin", inputs, Feature.Input::origin));
    x = node("Div", own + "/scaled", x, values(name + "/divisor", inputs, Feature.Input::divisor));
    x = node("Sub", own + "/centred", x, values(name + "/offset", inputs, Feature.Input::offset));
    String fills = values(name + "/fill", inputs, Feature.Input::missing);
    return node("Where", own + "/filled", missing(name, cells, columns), fills, x);
  }

  /**
   * Emits nodes that test whether each cell is NaN, or one of its column's codes for a missing
   * value.
   */
  private String missing(String name, String cells, List<Feature.Number> columns) {
    String missing = node("IsNaN", PREFIX + name + "/missing", cells);
    List<List<Double>> gaps =
        columns.stream()
            .flatMap(column -> Collections.nCopies(column.inputs(), column.gaps()).stream())
            .toList();
    int most = gaps.stream().mapToInt(List::size).max().orElse(0);
    for (int k = 0; k < most; k++) {
      int index = k;
      String gap = name + "/gap" + k;
      String codes =
          values(
              gap,
              gaps,
              listed -> index < listed.size() ? listed.get(index).floatValue() : Float.NaN);
      missing =
          node(
              "Or",
              PREFIX + gap + "/missing",
              missing,
              node("Equal", PREFIX + gap + "/found", cells, codes));
    }
    return missing;
  }

  private String oneHot(String name, List<String> words) {
    String own = PREFIX + name;
    int unknown = words.size();

    AttributeProto.Builder keys =
        AttributeProto.newBuilder().setName("keys_strings").setType(AttributeType.STRINGS);
    Vocabulary known = new Vocabulary(words);
    List<String> spellings = known.spellings();
    spellings.forEach(value -> keys.addStrings(ByteString.copyFromUtf8(value)));
    long[] indices = spellings.stream().mapToLong(known::indexOf).toArray();
    String number = own + "/number";
    addNode("LabelEncoder", number, name)
        .setDomain(MACHINE_LEARNING)
        .addAttribute(keys)
        .addAttribute(Protos.integers("values_int64s", indices))
        .addAttribute(Protos.integer("default_int64", unknown));
    String depth = constant(name + "/depth", List.of(unknown + 1L));
    String values = constant(name + "/values", new float[] {0, 1}, List.of(2));
    // [batch, 1, rows] becomes [batch, inputs, 1, rows], and then loses the third axis.
    String oneHot = alongInputs("OneHot", own + "/inputs", number, depth, values);
    List<Long> shape =
        length == 1 ? List.of(-1L, unknown + 1L) : List.of(-1L, unknown + 1L, (long) length);
    return node("Reshape", own + "/flat", oneHot, constant(name + "/shape", shape));
  }

  /**
   * Adds an input of [batch, count], or [batch, count, rows] for time series.
   *
   * @return its name, with underscores appended if the graph already uses the wanted one
   */
  private String addInput(String wanted, int type, int count) {
    String name = wanted;
    while (!names.add(name)) {
      name += "_";
    }
    graph.addInput(Protos.batch(name, type, length == 1 ? List.of(count) : List.of(count, length)));
    return name;
  }

  private NodeProto.Builder addNode(String type, String output, String... inputs) {
    return Protos.node(graph, type, output, inputs).setName(PREFIX + output);
  }

  private String node(String type, String output, String... inputs) {
    return addNode(type, output, inputs).getOutput(0);
  }

  /** A node that works along the second axis of [batch, inputs, rows]. */
  private String alongInputs(String type, String output, String... inputs) {
    return addNode(type, output, inputs).addAttribute(Protos.integer("axis", 1)).getOutput(0);
  }

  /** Adds a constant with one value per input, shaped to broadcast over the rows of a sample. */
  private <T> String values(String name, List<T> inputs, Function<T, Float> part) {
    float[] values = floats(inputs.size(), i -> part.apply(inputs.get(i)));
    return constant(name, values, length == 1 ? List.of(values.length) : List.of(values.length, 1));
  }

  private String constant(String name, float[] values, List<Integer> shape) {
    graph.addInitializer(Protos.tensor(PREFIX + name, shape, values));
    return PREFIX + name;
  }

  private String constant(String name, List<Long> numbers) {
    graph.addInitializer(Protos.vector(PREFIX + name, numbers));
    return PREFIX + name;
  }

  /** The preprocessing in a model's metadata; empty if it has none. */
  public static Optional<DataSpec> data(ModelProto model) {
    String json = Protos.toMap(model.getMetadataPropsList()).get(METADATA);
    return Optional.ofNullable(json).map(PreparationGraph::read);
  }

  private static DataSpec read(String json) {
    try {
      return DataSpec.read(new ObjectMapper().readTree(json));
    } catch (JsonProcessingException e) {
      throw new DataFormatException(e, "The metadata %s is broken: it is not JSON.", METADATA);
    } catch (IllegalArgumentException e) {
      throw new DataFormatException(e, "The metadata %s is broken: %s", METADATA, e.getMessage());
    }
  }

  /** Returns the model without its preprocessing. A model that has none is returned unchanged. */
  static ModelProto remove(ModelProto model) {
    GraphProto graph = model.getGraph();
    if (graph.getNodeList().stream().noneMatch(node -> node.getName().startsWith(PREFIX))
        || graph.getValueInfoCount() != 1) {
      return model;
    }
    GraphProto.Builder network = GraphPart.without(graph, PREFIX).clearInput().clearValueInfo();
    return model.toBuilder().setGraph(network.addInput(graph.getValueInfo(0))).build();
  }
}
