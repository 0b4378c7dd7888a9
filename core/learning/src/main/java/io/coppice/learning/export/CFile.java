package io.coppice.learning.export;

import static io.coppice.common.Preconditions.checkArgument;
import static java.nio.charset.StandardCharsets.UTF_8;
import static java.util.stream.Collectors.joining;

import io.coppice.common.model.ParameterTensor;
import io.coppice.common.model.ParameterTensor.Role;
import io.coppice.data.DataSpec;
import io.coppice.data.Feature;
import io.coppice.engine.nn.ActivationFunction;
import io.coppice.engine.nn.Axis;
import io.coppice.engine.nn.LayerSpec;
import io.coppice.engine.nn.LayerStack;
import io.coppice.engine.nn.Shape;
import java.io.IOException;
import java.io.InputStream;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.List;
import java.util.function.IntFunction;
import java.util.function.IntToDoubleFunction;
import java.util.regex.Pattern;
import java.util.stream.Collectors;
import java.util.stream.IntStream;
import java.util.stream.Stream;

/**
 * A model as one C function that needs no library and no heap (docs/model-files.md). The file has
 * the constants, the functions of {@code layers.c} that it calls, and a call for each layer.
 */
public final class CFile {

  private static final String NONE = "0";
  private static final String MAX = real(Float.MAX_VALUE);

  /** The name of a function of {@code layers.c}. */
  private static final Pattern FUNCTION = Pattern.compile("cp_\\w+\\(");

  private final TrainedModel model;
  private final boolean int8;

  /** The parameters as the file computes with them. */
  private final float[] parameters;

  private final StringBuilder constants = new StringBuilder();
  private final StringBuilder calls = new StringBuilder();

  /** What each part of the input means. */
  private final List<String> inputs = new ArrayList<>();

  private int arrays;
  private long constantBytes;

  // A layer reads from one end of a buffer, and writes to the other.
  private String values = "ram";
  private int floats;

  /**
   * @param int8 whether weights are rounded to 8 bits, with one scale per channel or neuron
   * @throws IllegalArgumentException if there is no C code for a layer, or a parameter is not a
   *     number, or the model is a blend
   */
  public CFile(TrainedModel model, boolean int8) {
    if (model.blend().isPresent()) {
      throw new IllegalArgumentException(
          "This model is a blend with a partner's own models, which have no C code; export the common.onnx beside it.");
    }
    this.model = model;
    this.int8 = int8;
    this.parameters = model.mask().appliedTo(model.parameters());
    LayerStack stack = model.architecture().stack();
    prepare(model.data(), stack.input());
    for (int i = 0; i < stack.layers().size(); i++) {
      add(stack.layers().get(i), stack.input(i), stack.output(i));
    }
    model.data().target().ifPresent(t -> scale(stack.output(), _ -> t.deviation(), _ -> t.mean()));
    int outputs = model.architecture().classes();
    String offsets = model.offsets().isEmpty() ? NONE : reals(outputs, model.offsets()::get);
    call("return cp_answer", values, "output", outputs, offsets);
    constantBytes +=
        model.data().classes().stream().mapToInt(c -> c.getBytes(UTF_8).length + 5).sum();
  }

  /** The model that the file computes: the given one, with its weights rounded. */
  public TrainedModel model() {
    return model.with(model.architecture(), model.mask(), parameters);
  }

  /** Flash for weights and other constants, without code. */
  public long constantBytes() {
    return constantBytes;
  }

  /** The RAM that the model needs, excluding the stack and the caller's input and output. */
  public long ramBytes() {
    return (long) Float.BYTES * floats;
  }

  /**
   * The source code.
   *
   * @param name the start of the names that other files see; a C identifier
   */
  public String text(String name) throws IOException {
    List<String> classes = model.data().classes();
    Shape in = model.architecture().stack().input();
    int outputs = model.architecture().classes();

    return """
        /* Made by Coppice from run %s, after round %s. C99; needs no library and no heap.%s
         *
         * The input has %s each of:
         *   %s
         * %s
         * All calls share one buffer: do not call it from two threads at once. */

        typedef %s cp_weight;
        %s
        %s
        %sint %s_predict(const float input[%s], float output[%s]) {
          enum { SIZE = %s };
          static float ram[SIZE];
        %s}
        """
        .formatted(
            quoted(model.run()),
            model.round(),
            Stream.of(model.privacy(), model.source())
                .filter(text -> !text.isEmpty())
                .map(text -> "\n * " + quoted(text))
                .collect(Collectors.joining()),
            in.height() + " x " + in.width() + " values, row by row, for",
            String.join("\n *   ", inputs),
            classes.isEmpty()
                ? "The output is the predicted number, in its unit."
                : "The output has a logit for each class. The result is the index of the highest.",
            int8 ? "signed char" : "float",
            functions(),
            constants,
            classes.isEmpty()
                ? ""
                : "const char *const %s_classes[] = {%s};\n\n"
                    .formatted(name, classes.stream().map(CFile::quoted).collect(joining(", "))),
            name,
            inputs.size() * in.positions(),
            outputs,
            floats,
            calls);
  }

  /** Compilers warn of functions that nobody calls. */
  private String functions() throws IOException {
    try (InputStream file = CFile.class.getResourceAsStream("layers.c")) {
      return Stream.of(new String(file.readAllBytes(), UTF_8).split("\\R\\R"))
          .filter(c -> FUNCTION.matcher(c).results().allMatch(f -> calls.indexOf(f.group()) >= 0))
          .collect(joining("\n\n"));
    }
  }

  private void prepare(DataSpec data, Shape in) {
    List<String> columns = new ArrayList<>();
    for (Feature feature : data.columns()) {
      switch (feature) {
        case Feature.Number n -> {
          n.encoding().forEach(input -> columns.add(entry(input)));
          inputs.add(
              quoted(n.name())
                  + ": a number; NaN if it is missing"
                  + (n.gaps().isEmpty() ? "" : ", also instead of " + n.gaps()));
        }
        case Feature.Category(String name, List<String> words, _, _) -> {
          String list = words.stream().map(CFile::quoted).collect(joining(", "));
          columns.add(group(inputs.size(), words.size(), 0, 0, 0, 1, 0, 0));
          inputs.add(quoted(name) + ": an index into " + group(list) + "; -1 for anything else");
        }
      }
    }
    for (int c = 0; data.columns().isEmpty() && c < in.channels(); c++) {
      float mean = data.means().isEmpty() ? 0 : data.means().get(c).floatValue();
      float deviation = data.means().isEmpty() ? 1 : data.deviations().get(c).floatValue();
      columns.add(
          entry(new Feature.Input(-Float.MAX_VALUE, Float.MAX_VALUE, mean, deviation, 0, 0)));
      inputs.add("channel " + c + ", not scaled; pixels are from 0 to 1");
    }
    floats = in.size();
    String table = array("cp_column", 32, columns.size(), columns::get);
    call("cp_prepare", "input", values, columns.size(), in.positions(), table);
  }

  /** A {@code cp_column} that reads the next part of the caller's input. */
  private String entry(Feature.Input i) {
    return group(
        inputs.size(),
        0,
        real(i.low()),
        real(i.high()),
        real(i.origin()),
        real(i.divisor()),
        real(i.offset()),
        real(i.missing()));
  }

  private void add(LayerSpec layer, Shape in, Shape out) {
    switch (layer) {
      case LayerSpec.Convolution c ->
          weigh(c, in, out, "cp_convolve", window(in, out, c.rows(), c.columns()), in.channels());
      case LayerSpec.DepthwiseConvolution c ->
          weigh(c, in, out, "cp_convolve", window(in, out, c.rows(), c.columns()), 1);
      case LayerSpec.Linear l -> weigh(l, in, out, "cp_linear", in.size(), out.size());
      case LayerSpec.MaxPool p -> pool(in, out, p.rows(), p.columns(), 0, 0);
      case LayerSpec.AveragePool p ->
          pool(in, out, p.rows(), p.columns(), 1, p.countPadding() ? 1 : 0);
      case LayerSpec.GlobalAveragePool _ ->
          pool(in, out, new Axis(in.height(), 1, 0), new Axis(in.width(), 1, 0), 1, 0);
      case LayerSpec.BatchNorm n -> {
        IntToDoubleFunction factor =
            c -> at(n, Role.WEIGHT, c) / Math.sqrt(at(n, Role.RUNNING_VARIANCE, c) + n.epsilon());
        scale(
            out,
            factor,
            c -> at(n, Role.BIAS, c) - at(n, Role.RUNNING_MEAN, c) * factor.applyAsDouble(c));
      }
      case LayerSpec.Scaling s -> scale(out, s.factors()::get, s.shifts()::get);
      case LayerSpec.Relu _ -> call("cp_rectify", values, out.size(), 1, 0, MAX);
      case LayerSpec.Activation(ActivationFunction curve, double a, double b) -> {
        switch (curve) {
          case LINE -> scale(out, _ -> a, _ -> b);
          case CLIP -> call("cp_rectify", values, out.size(), 1, bound(a), bound(b));
          case LEAKY_RELU -> call("cp_rectify", values, out.size(), real(a), "-" + MAX, MAX);
          default -> throw unknown("the activation " + curve);
        }
      }
      case LayerSpec.Flatten _, LayerSpec.Reshape _ -> {}
      case LayerSpec.Rearrangement r -> {
        String sources = array("int", 4, out.size(), i -> r.source(in, i));
        call("cp_move", values, next(in, out), out.size(), sources);
      }
      case LayerSpec.Parameterised p ->
          throw unknown(p.getClass().getSimpleName() + " (" + p.name() + ")");
      case LayerSpec.Branching b -> throw unknown(b.getClass().getSimpleName() + " blocks");
    }
  }

  private IllegalArgumentException unknown(String layer) {
    return new IllegalArgumentException(
        "Network %s has %s, for which there is no C code; export it as .onnx."
            .formatted(model.architecture().network(), layer));
  }

  private void weigh(
      LayerSpec.Weighted layer, Shape in, Shape out, String function, Object a, int b) {
    ParameterTensor tensor = model.layout().find(layer.name(), Role.WEIGHT).orElseThrow();
    float[] stored = Arrays.copyOfRange(parameters, tensor.offset(), tensor.end());
    int length = stored.length / out.channels();
    float[] scales = new float[out.channels()];
    for (int i = 0; i < stored.length; i++) {
      scales[i / length] = Math.max(scales[i / length], Math.abs(stored[i]) / Byte.MAX_VALUE);
    }
    for (int i = 0; int8 && i < stored.length; i++) {
      stored[i] = Math.clamp(Math.round(stored[i] / scales[i / length]), -127, 127);
      parameters[tensor.offset() + i] = stored[i] * scales[i / length];
    }
    String weights =
        array(
            "cp_weight",
            int8 ? 1 : 4,
            stored.length,
            i -> int8 ? (int) stored[i] : real(stored[i]));
    call(function, values, next(in, out), a, b, weights);
    scale(out, int8 ? o -> scales[o] : null, layer.bias() ? o -> at(layer, Role.BIAS, o) : null);
  }

  private double at(LayerSpec.Parameterised layer, Role role, int index) {
    return parameters[model.layout().find(layer.name(), role).orElseThrow().offset() + index];
  }

  private void pool(Shape in, Shape out, Axis rows, Axis columns, int mean, int padded) {
    call("cp_pool", values, next(in, out), window(in, out, rows, columns), mean, padded);
  }

  /** Factors and shifts by channel; null for none. */
  private void scale(Shape shape, IntToDoubleFunction factors, IntToDoubleFunction shifts) {
    int count = shape.channels();
    call("cp_scale", values, count, shape.positions(), reals(count, factors), reals(count, shifts));
  }

  private String reals(int count, IntToDoubleFunction value) {
    return value == null ? NONE : array("float", 4, count, i -> real(value.applyAsDouble(i)));
  }

  private String window(Shape in, Shape out, Axis rows, Axis columns) {
    return array(
        "cp_window", 56, 1, _ -> group(group(in), group(out), group(rows), group(columns)));
  }

  /** Turns to the other end of the buffer, and returns it. */
  private String next(Shape in, Shape out) {
    floats = Math.max(floats, in.size() + out.size());
    values = values.equals("ram") ? "ram + SIZE - " + out.size() : "ram";
    return values;
  }

  private void call(String function, Object... arguments) {
    calls.append(
        Stream.of(arguments)
            .map(String::valueOf)
            .collect(joining(", ", "  " + function + "(", ");\n")));
  }

  /** Adds a constant, and returns its name. */
  private String array(String type, int bytes, int count, IntFunction<Object> element) {
    String name = "cp_" + ++arrays;
    constantBytes += (long) bytes * count;
    constants.append("static const " + type + " " + name + "[] = {");
    IntStream.range(0, count)
        .forEach(
            i -> constants.append(i % 16 == 0 ? "\n  " : "").append(element.apply(i)).append(','));
    constants.append("\n};\n");
    return name;
  }

  private static String group(Shape shape) {
    return group(shape.channels(), shape.height(), shape.width());
  }

  private static String group(Axis axis) {
    return group(axis.size(), axis.stride(), axis.before(), axis.dilation());
  }

  private static String group(Object... fields) {
    return Stream.of(fields).map(String::valueOf).collect(joining(", ", "{", "}"));
  }

  private static String bound(double value) {
    return real(Math.clamp(value, -Float.MAX_VALUE, Float.MAX_VALUE));
  }

  private static String real(double value) {
    checkArgument(
        Float.isFinite((float) value), "The model has a parameter that is %s.", (float) value);
    return (float) value + "f";
  }

  /** Names come from anybody. Escaped like this, they can end neither a string nor a comment. */
  private static String quoted(String text) {
    StringBuilder quoted = new StringBuilder("\"");
    for (byte b : text.getBytes(UTF_8)) {
      boolean plain = b >= ' ' && b <= '~' && "\"\\*?".indexOf(b) < 0;
      quoted.append(plain ? String.valueOf((char) b) : "\\%03o".formatted(b & 0xff));
    }
    return quoted + "\"";
  }
}
