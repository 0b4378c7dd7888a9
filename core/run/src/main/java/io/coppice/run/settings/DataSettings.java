package io.coppice.run.settings;

import io.coppice.data.DataSpec;
import io.coppice.data.Feature;
import io.coppice.run.LogData;
import io.coppice.run.Setting;
import io.coppice.run.SettingType;
import io.coppice.schemas.DataDefinition;
import io.coppice.schemas.PictureColours;
import io.coppice.schemas.TrainingRun;
import java.util.Collections;
import java.util.List;
import java.util.Optional;

/**
 * The settings {@code data.*}: how all agents prepare their data. 'coppice data check' writes them,
 * and {@link DataSpec} reads them. The model's input and classes follow from them, so they come
 * first.
 */
public final class DataSettings {

  private static final double UNEVEN = 2;
  private static final DataDefinition NONE = LogData.write(DataSpec.ofClasses(List.of()));

  public static final Setting<String> LABEL =
      of(
          "data.label",
          "the name of a column",
          "found by each agent",
          "Column of a table with the classes");
  public static final Setting<String> LABEL_GAPS =
      of("data.label-gaps", "a list of codes", "none", "Labels that mean a missing value");
  public static final Setting<String> CLASS_NAMES =
      of(
          "data.classes",
          "a list of at least 2 names",
          "numbers from 0",
          "Names of the classes, in the order in which the model numbers them");
  public static final Setting<String> SHARES =
      of(
          "data.shares",
          "a list of numbers",
          "unknown",
          "How frequent each class is, for training.class-weights");
  public static final Setting<String> COLUMNS =
      of(
          "data.columns",
          "a list of columns (docs/data-yaml.md)",
          "none",
          "Columns of a table that the model gets, and how their cells become inputs");
  public static final Setting<String> IGNORED =
      of(
          "data.ignored",
          "a list of names",
          "none",
          "Lists the columns that no agent uses, for information only. To leave a column out, use ignore in data.yaml");
  public static final Setting<String> INTERVAL =
      of("data.interval", "a number above 0", "unknown", "Time between a window's rows");
  public static final Setting<String> LEFT_OUT =
      of(
              "data.left-out",
              "a number from 0 to below 1",
              String.valueOf(DataSpec.DEFAULT_LEFT_OUT),
              "Largest share of unusable samples with which an agent still takes part. In a private run, a lower value than the default has no effect, and a higher one turns the check off")
          .otherwise(run -> String.valueOf(DataSpec.DEFAULT_LEFT_OUT));
  public static final Setting<String> PICTURE_SIZE =
      of(
              "data.pictures.size",
              "height and width, such as [64, 64]",
              "that of model.input",
              "Size that agents give all images")
          .in("data.pictureSize");
  public static final Setting<String> PICTURE_COLOURS =
      of("data.pictures.colours", "rgb or grey", "rgb", "Colours of images with that size")
          .in("data.pictureColours")
          .otherwise(run -> "rgb");
  public static final Setting<String> PICTURE_FIT =
      of(
              "data.pictures.fit",
              "one of crop, pad, stretch",
              "crop",
              "What agents do with images of other proportions: cut them, add bars, or distort"
                  + " them")
          .in("data.pictureFit")
          .otherwise(run -> "crop");
  public static final Setting<String> MEANS =
      of(
              "data.means",
              "a list of numbers",
              "0 for each channel",
              "Subtracted from each channel of arrays and images")
          .otherwise(run -> everyChannel(run, 0));
  public static final Setting<String> DEVIATIONS =
      of(
              "data.deviations",
              "a list of numbers",
              "1 for each channel",
              "Each channel is then divided by this")
          .otherwise(run -> everyChannel(run, 1));
  public static final Setting<String> TARGET_MEAN =
      of(
              "data.target.mean",
              "a number",
              "none",
              "Predicts a number instead of a class: its mean, which the model learns as 0")
          .in("data.targetMean");
  public static final Setting<String> TARGET_DEVIATION =
      of(
              "data.target.deviation",
              "a number above 0",
              "none",
              "Its standard deviation, which the model learns as 1")
          .in("data.targetDeviation");
  public static final Setting<String> TARGET_UNIT =
      of("data.target.unit", "a word", "none", "Its unit, such as EUR").in("data.targetUnit");

  static final List<Setting<?>> ALL =
      List.of(
          LABEL,
          LABEL_GAPS,
          CLASS_NAMES,
          SHARES,
          COLUMNS,
          IGNORED,
          INTERVAL,
          LEFT_OUT,
          PICTURE_SIZE,
          PICTURE_COLOURS,
          PICTURE_FIT,
          MEANS,
          DEVIATIONS,
          TARGET_MEAN,
          TARGET_DEVIATION,
          TARGET_UNIT);

  private DataSettings() {}

  private static Setting<String> of(String key, String words, String byDefault, String about) {
    SettingType<String> type =
        SettingType.text(words)
            .storedAs(
                (text, run) -> {
                  throw new IllegalStateException("DataSpec reads " + key + ".");
                },
                DataSettings::text);
    return Setting.optional(key, type, byDefault, about);
  }

  private static String text(Object value) {
    return switch (value) {
      case List<?> names when names.getFirst() instanceof String ->
          String.join(", ", names.stream().map(String::valueOf).toList());
      case List<?> few when few.size() <= 3 && few.getFirst() instanceof Number -> few.toString();
      case List<?> many -> many.size() + " values";
      case Enum<?> choice -> SettingType.word(choice);
      default -> String.valueOf(value).replaceFirst("\\.0$", "");
    };
  }

  /**
   * Repeats a default for each image channel, as the setting's text. A run's summary compares that
   * text with the actual one, to list only the settings that the user has changed.
   */
  private static String everyChannel(TrainingRun run, double value) {
    return text(Collections.nCopies(run.getArchitecture().getInputShape().getFirst(), value));
  }

  /** The data settings, or empty ones if the definition has none. */
  private static DataDefinition data(TrainingRun run) {
    return run.getData() == null ? NONE : run.getData();
  }

  /** Whether the run predicts a number. Its model and its training need other defaults. */
  public static boolean hasTarget(TrainingRun run) {
    return data(run).getTargetMean() != null;
  }

  /**
   * Whether any numeric column has a piecewise-linear encoding ("ramps"). Such inputs are bounded,
   * so training can take larger steps.
   */
  static boolean haveRamps(TrainingRun run) {
    return data(run).getColumns().stream().anyMatch(column -> column.getRamps() != null);
  }

  /** Whether a class is so much rarer than another that plain training neglects it. */
  static boolean areUneven(TrainingRun run) {
    List<Double> shares = data(run).getShares();
    return !shares.isEmpty() && Collections.max(shares) >= UNEVEN * Collections.min(shares);
  }

  /**
   * The model's input shape (channels, height, width) for columns or images; empty if the
   * definition describes neither.
   */
  static Optional<List<Integer>> input(TrainingRun run) {
    List<Integer> size = data(run).getPictureSize();
    int channels = data(run).getPictureColours() == PictureColours.GREY ? 1 : 3;
    return size.isEmpty() ? rows(run) : Optional.of(List.of(channels, size.get(0), size.get(1)));
  }

  /** The model's input shape for the columns of a table; empty if there are none. */
  static Optional<List<Integer>> rows(TrainingRun run) {
    int inputs = data(run).getColumns().stream().map(LogData::read).mapToInt(Feature::inputs).sum();
    return inputs == 0 ? Optional.empty() : Optional.of(List.of(inputs, 1, 1));
  }

  /**
   * The number of outputs: one per class, or 1 for regression. Empty if the definition names no
   * classes.
   */
  static Optional<Integer> classes(TrainingRun run) {
    int classes = hasTarget(run) ? 1 : data(run).getClasses().size();
    return classes == 0 ? Optional.empty() : Optional.of(classes);
  }

  /**
   * Gives unscaled arrays and images explicit means of 0 and deviations of 1, so that every
   * definition states its scaling.
   */
  public static void completeScaling(TrainingRun run) {
    DataDefinition data = run.getData();
    int channels = run.getArchitecture().getInputShape().getFirst();
    if (data.getMeans().isEmpty() && data.getColumns().isEmpty()) {
      data.setMeans(Collections.nCopies(channels, 0.0));
      data.setDeviations(Collections.nCopies(channels, 1.0));
    }
  }
}
