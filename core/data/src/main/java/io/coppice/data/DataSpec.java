package io.coppice.data;

import static io.coppice.common.Preconditions.checkArgument;

import com.fasterxml.jackson.annotation.JsonInclude;
import com.fasterxml.jackson.annotation.JsonProperty;
import com.fasterxml.jackson.core.JsonProcessingException;
import com.fasterxml.jackson.databind.JsonMappingException;
import com.fasterxml.jackson.databind.JsonNode;
import com.fasterxml.jackson.databind.MapperFeature;
import com.fasterxml.jackson.databind.ObjectMapper;
import com.fasterxml.jackson.databind.cfg.EnumFeature;
import com.fasterxml.jackson.databind.exc.InvalidTypeIdException;
import com.fasterxml.jackson.databind.exc.MismatchedInputException;
import com.fasterxml.jackson.databind.exc.UnrecognizedPropertyException;
import com.fasterxml.jackson.databind.json.JsonMapper;
import com.fasterxml.jackson.databind.node.ObjectNode;
import com.fasterxml.jackson.datatype.jdk8.Jdk8Module;
import java.util.Arrays;
import java.util.Collection;
import java.util.HashSet;
import java.util.List;
import java.util.Locale;
import java.util.Objects;
import java.util.Optional;
import java.util.function.Consumer;
import java.util.function.Function;
import java.util.stream.Collectors;
import java.util.stream.IntStream;

/**
 * The preprocessing that all agents (training clients) of a federated run share: class indices, the
 * table's columns in input order, and their scaling. It is part of the run's definition, because
 * agents would each derive a different one from their own data. {@link Preprocessing} applies it.
 *
 * <p>Its JSON is the group {@code data} in a run's file, and the metadata of a model's file.
 *
 * @param label the name of the label column; empty if each agent detects it
 * @param classes the class names, in the order of the network's outputs; empty for regression
 * @param shares how frequent each class is; empty if unknown
 * @param columns the feature columns of a table; empty for images and arrays
 * @param ignored columns that no agent uses; for information only
 * @param means the mean of each channel of images and arrays; empty if nothing is scaled
 * @param deviations standard deviations, as many as {@code means}, not 0
 * @param leftOut the largest share of unusable samples with which an agent still takes part; null
 *     for the default
 * @param pictures size, colours and aspect ratio of images; empty for the defaults
 * @param target the regression target; empty for classification
 * @param labelGaps the codes that mean a missing label; rows with one are skipped
 * @param interval the time between two rows of a window: seconds for dates and Unix times, else in
 *     the unit of the time column. Empty if it is unknown or irregular
 */
@JsonInclude(JsonInclude.Include.NON_EMPTY)
public record DataSpec(
    Optional<String> label,
    List<String> classes,
    List<Double> shares,
    List<Feature> columns,
    List<String> ignored,
    List<Double> means,
    List<Double> deviations,
    @JsonProperty("left-out") Double leftOut,
    Optional<ImageFormat> pictures,
    Optional<Target> target,
    @JsonProperty("label-gaps") List<String> labelGaps,
    Optional<Double> interval) {

  /** Default limit for the share of unusable samples. */
  public static final double DEFAULT_LEFT_OUT = 0.05;

  /** The longest allowed name of a class, column or unit. */
  public static final int MAX_NAME_CHARS = 200;

  private static final ObjectMapper JSON =
      JsonMapper.builder()
          .addModule(new Jdk8Module())
          .enable(MapperFeature.ACCEPT_CASE_INSENSITIVE_ENUMS)
          .enable(EnumFeature.WRITE_ENUMS_TO_LOWERCASE)
          .build();

  /**
   * Validates the components. Null stands for a field that the JSON omits, and is allowed for all
   * but the label.
   *
   * @throws IllegalArgumentException if a name occurs twice, or the lists do not match
   */
  public DataSpec {
    classes = copy(classes);
    labelGaps = copy(labelGaps);
    shares = copy(shares);
    columns = copy(columns);
    ignored = copy(ignored);
    means = copy(means);
    deviations = copy(deviations);
    pictures = Objects.requireNonNullElse(pictures, Optional.empty());
    target = Objects.requireNonNullElse(target, Optional.empty());
    interval = Objects.requireNonNullElse(interval, Optional.empty());
    checkArgument(
        interval.stream().allMatch(time -> time > 0 && Double.isFinite(time)),
        "The interval must be a number above 0.");
    leftOut = leftOut == null ? DEFAULT_LEFT_OUT : leftOut;
    checkNames("class", classes);
    checkNames("column", columns.stream().map(Feature::name).toList());
    checkArgument(
        shares.isEmpty() || classes.isEmpty() || shares.size() == classes.size(),
        "There are %d shares for %d classes.",
        shares.size(),
        classes.size());
    checkArgument(
        shares.stream().allMatch(share -> share > 0 && share <= 1),
        "The shares are %s; each must be above 0 and at most 1.",
        shares);
    checkArgument(
        leftOut >= 0 && leftOut < 1, "The share left out is %s, not from 0 to below 1.", leftOut);
    checkArgument(
        target.isEmpty() || classes.isEmpty(), "Data has either classes or a number to predict.");
    checkArgument(
        means.size() == deviations.size(),
        "There are %d means, but %d deviations.",
        means.size(),
        deviations.size());
    checkArgument(
        means.stream().allMatch(Double::isFinite)
            && deviations.stream().allMatch(value -> Double.isFinite(value) && value != 0),
        "The means are %s and the deviations %s; all must be finite, and no deviation 0.",
        means,
        deviations);
  }

  private static <T> List<T> copy(List<T> list) {
    return list == null ? List.of() : List.copyOf(list);
  }

  private static void checkNames(String what, List<String> names) {
    HashSet<String> seen = new HashSet<>();
    for (String name : names) {
      checkArgument(
          name.length() <= MAX_NAME_CHARS,
          "The name of a %s has %d characters; it may have at most %d.",
          what,
          name.length(),
          MAX_NAME_CHARS);
      checkArgument(
          !name.isBlank() && !name.contains("\n"),
          "The %s '%s' is not a valid name; each needs its own name.",
          what,
          name);
      checkArgument(
          seen.add(name), "The %s '%s' occurs twice; each needs its own name.", what, name);
    }
  }

  /** Creates the preprocessing for images or arrays whose values are not scaled. */
  public static DataSpec ofClasses(List<String> classes) {
    return ofTable(Optional.empty(), classes, List.of());
  }

  /** Creates the preprocessing for unscaled data whose classes are numbered from 0. */
  public static DataSpec numbered(int classes) {
    return ofClasses(IntStream.range(0, classes).mapToObj(String::valueOf).toList());
  }

  /** Creates the preprocessing for a table, still without classes or a regression target. */
  public static DataSpec ofColumns(
      Optional<String> label, List<Feature> columns, List<String> ignored) {
    return new DataSpec(
        label, null, null, columns, ignored, null, null, null, null, null, null, null);
  }

  public static DataSpec ofTable(
      Optional<String> label, List<String> classes, List<Feature> columns) {
    return new DataSpec(
        label, classes, null, columns, null, null, null, null, null, null, null, null);
  }

  /**
   * Reads JSON. Numbers may be text, as in YAML.
   *
   * @throws IllegalArgumentException if a value is wrong; the message names it
   */
  public static DataSpec read(JsonNode json) {
    checkArgument(json.isObject(), "The description of the data must be a group.");
    try {
      return JSON.treeToValue(json, DataSpec.class);
    } catch (JsonMappingException e) {
      throw new IllegalArgumentException(problem(e), e);
    } catch (JsonProcessingException e) {
      throw new IllegalArgumentException("The description of the data cannot be read.", e);
    }
  }

  private static String problem(JsonMappingException e) {
    if (e.getCause() instanceof IllegalArgumentException refusal) {
      return refusal.getMessage();
    }
    String place =
        e.getPath().stream()
            .map(
                step ->
                    step.getFieldName() == null
                        ? "[" + (step.getIndex() + 1) + "]"
                        : "." + step.getFieldName())
            .collect(Collectors.joining());
    return switch (e) {
      case UnrecognizedPropertyException unknown ->
          String.format(
              "There is no %s; choose from %s.",
              place.substring(1),
              unknown.getKnownPropertyIds().stream()
                  .map(String::valueOf)
                  .sorted()
                  .collect(Collectors.joining(", ")));
      case InvalidTypeIdException _ ->
          place.substring(1) + " must have the kind number or category.";
      case MismatchedInputException wrong ->
          place.substring(1) + " must be " + allowed(wrong.getTargetType()) + ".";
      default -> place.substring(1) + " is too large, or of another kind than it must be.";
    };
  }

  private static String allowed(Class<?> type) {
    if (type.isEnum()) {
      return "one of "
          + Arrays.stream(type.getEnumConstants())
              .map(value -> value.toString().toLowerCase(Locale.ROOT))
              .collect(Collectors.joining(", "));
    }
    if (Collection.class.isAssignableFrom(type)) {
      return "a list such as [a, b]";
    }
    return type == String.class ? "a text" : type.isRecord() ? "a group" : "a number";
  }

  /** The JSON form, which omits empty fields. */
  public ObjectNode toJson() {
    return JSON.valueToTree(this);
  }

  /** Returns a copy without scaling, for a network that scales its input itself. */
  public DataSpec unscaled() {
    List<Feature> raw = columns.stream().map(Feature::unscaled).toList();
    return withColumns(raw).scaledBy(new PixelScaling(List.of(), List.of()));
  }

  /** Returns a copy without piecewise-linear encoding, so that each numeric column is one input. */
  public DataSpec withoutRamps() {
    return withRamps(_ -> Optional.empty());
  }

  /**
   * Returns a copy that clips standardised columns at three standard deviations from their mean.
   * Columns with a piecewise-linear encoding are bounded already.
   */
  public DataSpec bounded() {
    return withRamps(
        n ->
            n.ramps().isEmpty() && n.isScaled()
                ? PiecewiseLinearEncoding.around(n.mean(), n.deviation())
                : n.ramps());
  }

  /**
   * Returns a copy in which, for regression, each piecewise-linear column also has its standardised
   * value as an input.
   */
  public DataSpec withLinearInputs() {
    return withRamps(n -> n.ramps().map(ramps -> ramps.withLinear(target.isPresent())));
  }

  private DataSpec withRamps(Function<Feature.Number, Optional<PiecewiseLinearEncoding>> ramps) {
    List<Feature> changed =
        columns.stream()
            .map(c -> c instanceof Feature.Number number ? number.with(ramps.apply(number)) : c)
            .toList();
    return withColumns(changed);
  }

  /** Returns a copy with other codes for a missing label. */
  public DataSpec withLabelGaps(List<String> codes) {
    return edited(copy -> copy.labelGaps = codes);
  }

  /** Returns a copy with another time between the rows of a window. */
  public DataSpec withInterval(Optional<Double> time) {
    return edited(copy -> copy.interval = time);
  }

  public DataSpec withColumns(List<Feature> other) {
    return edited(copy -> copy.columns = other);
  }

  /** Returns a copy with this scaling for images or arrays. */
  public DataSpec scaledBy(PixelScaling scaling) {
    return edited(copy -> copy.scaling = scaling);
  }

  /** Returns a copy with other classes, and the share of each. */
  public DataSpec with(List<String> names, List<Double> known) {
    return edited(
        copy -> {
          copy.classes = names;
          copy.shares = known;
        });
  }

  /** Returns a copy for regression instead of classification. */
  public DataSpec predicting(Target number) {
    return with(List.of(), List.of()).edited(copy -> copy.target = Optional.of(number));
  }

  /** Returns a copy for images in this format. */
  public DataSpec with(ImageFormat format) {
    return edited(copy -> copy.pictures = Optional.of(format));
  }

  /** A mutable builder for modified copies. */
  private final class Copy {
    List<String> classes = classes();
    List<Double> shares = shares();
    List<Feature> columns = columns();
    PixelScaling scaling = scaling();
    Optional<ImageFormat> pictures = pictures();
    Optional<Target> target = target();
    List<String> labelGaps = labelGaps();
    Optional<Double> interval = interval();
  }

  private DataSpec edited(Consumer<Copy> edit) {
    Copy copy = new Copy();
    edit.accept(copy);
    return new DataSpec(
        label,
        copy.classes,
        copy.shares,
        copy.columns,
        ignored,
        copy.scaling.means(),
        copy.scaling.deviations(),
        leftOut,
        copy.pictures,
        copy.target,
        copy.labelGaps,
        copy.interval);
  }

  /** Whether the classes are numbers from 0, which need no names. */
  public boolean areNumbered() {
    return target.isEmpty() && classes.equals(numbered(classes.size()).classes());
  }

  /** How images are resized if their aspect ratio differs from the network's input. */
  public ImageFit imageFit() {
    return pictures.map(ImageFormat::fit).orElse(ImageFit.CROP);
  }

  /** Number of the network's outputs. */
  public int outputs() {
    return target.isPresent() ? 1 : classes.size();
  }

  /** Number of inputs for a row of a table; 0 if there are no columns. */
  public int inputs() {
    return columns.stream().mapToInt(Feature::inputs).sum();
  }

  /** The scaling of each channel of an image or an array; empty if nothing is scaled. */
  public PixelScaling scaling() {
    return new PixelScaling(means, deviations);
  }

  /** Joins names for a message, and shortens a long list. */
  public static String listed(List<String> names) {
    return names.size() <= 12
        ? String.join(", ", names)
        : String.join(", ", names.subList(0, 10)) + " and " + (names.size() - 10) + " more";
  }
}
