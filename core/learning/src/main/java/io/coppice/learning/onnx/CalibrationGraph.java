package io.coppice.learning.onnx;

import static io.coppice.common.Numbers.floats;

import io.coppice.engine.nn.Architecture;
import io.coppice.learning.onnx.proto.GraphProto;
import io.coppice.learning.onnx.proto.ModelProto;
import io.coppice.learning.onnx.proto.TensorProto.DataType;
import java.util.List;
import java.util.Optional;

/**
 * The last part of an ONNX graph that was trained with class weights. It removes their bias from
 * the probabilities, and adds a second output with the most probable class. An import removes this
 * part again, so training continues from the uncorrected weights.
 */
public final class CalibrationGraph extends GraphPart {

  private static final String PREFIX = "calibrate/";
  private static final String WEIGHTED = PREFIX + "weighted";

  private CalibrationGraph(GraphProto.Builder graph) {
    super(graph, PREFIX);
  }

  /**
   * Appends the correction to the ONNX model of a network.
   *
   * @param offsets what to subtract from each class's logit; if empty, the model stays as it is
   */
  public static void add(ModelProto.Builder model, Architecture network, List<Double> offsets) {
    if (offsets.isEmpty()) {
      return;
    }
    Optional<OnnxNetwork> own = Optional.ofNullable(network.onnx()).map(OnnxNetwork::of);
    boolean isBinary = own.filter(OnnxNetwork::isBinary).isPresent();
    new CalibrationGraph(model.getGraphBuilder())
        .add(
            own.map(OnnxNetwork::ending).orElse(Ending.NONE),
            isBinary ? List.of(offsets.getLast() - offsets.getFirst()) : offsets);
  }

  private void add(Ending ending, List<Double> offsets) {
    String output = graph.getOutput(0).getName();
    rename(graph, output, WEIGHTED);
    graph.addInitializer(Protos.vector(PREFIX + "rows", List.of(-1L, (long) offsets.size())));
    String rows = node("Reshape", WEIGHTED, PREFIX + "rows");
    String logits =
        switch (ending) {
          case NONE, LOG_SOFTMAX -> rows;
          case SOFTMAX -> node("Log", rows);
          // Runtimes approximate the sigmoid, so it may be slightly outside [0, 1].
          case SIGMOID ->
              node(
                  "Log", node("Abs", node("Div", rows, node("Sub", constant(List.of(1.0)), rows))));
        };
    String moved = node("Sub", logits, constant(offsets));
    String result =
        switch (ending) {
          case NONE -> moved;
          case SOFTMAX -> node("Softmax", moved);
          case LOG_SOFTMAX -> node("LogSoftmax", moved);
          case SIGMOID -> node("Sigmoid", moved);
        };
    rename(graph, node("Reshape", result, node("Shape", WEIGHTED)), output);
    if (offsets.size() == 1) {
      node("Cast", node("Greater", moved, constant(List.of(0.0))));
      last().addAttribute(Protos.integer("to", DataType.INT64_VALUE));
    } else {
      alongRows("ArgMax", moved);
    }
    last().setOutput(0, "predicted_class");
    graph.addOutput(Protos.batch(last().getOutput(0), DataType.INT64_VALUE, List.of(1)));
  }

  private String constant(List<Double> numbers) {
    String name = PREFIX + graph.getInitializerCount();
    float[] values = floats(numbers.size(), numbers::get);
    graph.addInitializer(Protos.tensor(name, List.of(values.length), values));
    return name;
  }

  /** Returns the model without the correction. A model that has none is returned unchanged. */
  static ModelProto remove(ModelProto model) {
    GraphProto graph = model.getGraph();
    if (graph.getOutputCount() != 2
        || graph.getNodeList().stream()
            .noneMatch(node -> node.getOutputList().contains(WEIGHTED))) {
      return model;
    }
    GraphProto.Builder network = graph.toBuilder().clearNode().removeOutput(1);
    graph.getNodeList().stream()
        .filter(node -> !node.getName().startsWith(PREFIX))
        .forEach(network::addNode);
    rename(network, WEIGHTED, graph.getOutput(0).getName());
    return model.toBuilder().setGraph(network).build();
  }
}
